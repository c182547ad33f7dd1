import assert from "node:assert/strict";
import {
  isDeniedByWebhook,
  mustAwaitMember,
  refusingPdbs,
  type Removal,
} from "../../../../provider/disruption/force-drain";
import type { PdbFacts } from "../../../../provider/ports";
import { buildPdbFacts, buildPodFacts } from "../run/pods";
import type { PodFacts } from "../../../../provider/workloads/pod";
import { withoutNode } from "../../../support/pods";

describe("refusingPdbs", () => {
  const byPdb = "Cannot evict pod as it would violate the pod's disruption budget.";
  const byWebhook = 'admission webhook "example.org" denied the request: later';
  const pod = buildPodFacts();
  const open = buildPdbFacts({ disruptionsAllowed: 1 });

  // prettier-ignore
  const cases: readonly (readonly [string, PodFacts, string, readonly PdbFacts[], number])[] = [
    ["a PDB that allows no disruption", pod, byPdb, [buildPdbFacts()], 1],
    ["a PDB that allows one", pod, "too many requests", [open], 0],
    ["a PDB of other pods", pod, byPdb, [open, buildPdbFacts({ pods: ["other"] })], 0],
    ["a PDB that lets unready pods go", { ...pod, ready: false }, byPdb, [buildPdbFacts({ evictsUnreadyPods: true })], 0],
    ["two PDBs, whatever they allow", pod, "more than one", [open, { ...open, name: "all" }], 2],
    ["a webhook, although the PDB allows no disruption", pod, byWebhook, [buildPdbFacts()], 0],
  ];
  for (const [title, pod, refusal, pdbs, count] of cases)
    it(`finds ${count}: ${title}`, () => {
      assert.equal(refusingPdbs(pod, refusal, pdbs).length, count);
    });

  it("blames no webhook without a refusal", () => {
    assert.equal(isDeniedByWebhook(undefined), false);
  });
});

describe("mustAwaitMember", () => {
  const first = buildPodFacts();
  const second = buildPodFacts({ name: "web-2", uid: "uid-web-2" });
  const controller = { kind: "StatefulSet", name: "other" };
  const before = buildPdbFacts();
  const removal: Removal = { pod: first, pdbs: [before] };
  const starting = buildPodFacts({ ready: false });
  const stalled = { ...starting, ...withoutNode };
  const reduced = (...unreadyPods: PodFacts[]) => buildPdbFacts({ currentHealthy: 1, unreadyPods });
  const unrelated = buildPdbFacts({ name: "other", pods: [], currentHealthy: 0 });

  // The next pod, the earlier removal, whether its pod is still there, the PDB now, and the result.
  // prettier-ignore
  const cases: readonly (readonly [string, PodFacts, Removal, boolean, PdbFacts, boolean])[] = [
    ["a terminating pod of the same workload", second, { pod: first, pdbs: [] }, true, before, true],
    ["a terminating pod of the same PDB", { ...second, controller }, { pod: first, pdbs: [unrelated, before] }, true, before, true],
    ["a terminating pod of another set", { ...second, name: "other", controller }, removal, true, reduced(), false],
    ["a replacement that does not exist yet", second, { pod: first, pdbs: [unrelated, before] }, false, reduced(), true],
    ["a replacement that is starting", second, removal, false, reduced(starting), true],
    ["a replacement that is ready", second, removal, false, before, false],
    ["a replacement that cannot be scheduled", second, removal, false, reduced(stalled), false],
    ["a starting replacement, next to a pod that was stalled before", second, { pod: first, pdbs: [{ ...before, unreadyPods: [stalled] }] }, false, reduced(stalled, starting), true],
    ["a bare pod, which has no replacement", second, { ...removal, pod: { ...first, controller: undefined } }, false, reduced(), false],
  ];
  for (const [title, pod, removal, isThere, pdb, expected] of cases)
    it(`${expected ? "waits" : "does not wait"} for ${title}`, () => {
      const pods = isThere ? [first, pod] : [pod];
      assert.equal(mustAwaitMember(pod, removal, { pods, pdbs: [unrelated, pdb] }), expected);
    });
});
