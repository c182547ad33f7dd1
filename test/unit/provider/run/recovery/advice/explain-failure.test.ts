import assert from "node:assert/strict";
import { patchNewer } from "../../../../../../provider/adapters/image-factory/image-findings";
import { render } from "../../../../../../provider/errors/render";
import type { Diagnosis } from "../../../../../../provider/model/diagnosis";
import type { BegunHop } from "../../../../../../provider/model/unresolved";
import { withoutFailedRecommendations } from "../../../../../../provider/plan/failed-versions";
import { buildRequest } from "../../../../../support/request-builder";
import { buildSnapshot } from "../../../../../support/snapshot-builder";
import type { FailureFacts } from "../../../../../../provider/run/recovery/advice/failure-facts";
import { explainFailure } from "../../../../../../provider/run/recovery/advice/explain-failure";

const node = "demo-worker-1";
const snapshot = buildSnapshot();
const running = snapshot.nodes[0]?.talosVersion ?? assert.fail();
const newer = running.replace(/\d+$/, "99");

const changed = { node, isControlPlane: false, from: running, image: "", hasFailed: true } as const;
const upgrade: BegunHop = {
  kind: "talos",
  from: running,
  to: newer,
  isUpgrade: true,
  isRepair: false,
  goal: { talos: newer },
  upgrades: [{ kind: "talos", from: running, to: newer }],
  tolerated: [],
  failure: {},
  nodes: [changed],
};

interface Case {
  readonly hop?: Partial<BegunHop>;
  readonly diagnosis?: Partial<Diagnosis>;
  readonly facts?: Partial<FailureFacts>;
  /** The Talos version that the advice requests. */
  readonly offers: string | undefined;
}

const cases: Readonly<Record<string, Case>> = {
  "a failed upgrade": { offers: running },
  "an upgrade that was rolled back": { diagnosis: { code: "ROLLED_BACK" }, offers: running },
  "a failure that also occurs without the change": {
    diagnosis: { failsWithoutChange: true },
    offers: undefined,
  },
  "a failed hook": { diagnosis: { code: "HOOK_FAILED" }, offers: undefined },
  "a failed hook, if the plan is refused since": {
    diagnosis: { code: "HOOK_FAILED" },
    facts: { isPlanRefused: true },
    offers: running,
  },
  "a fix whose previous version has failed too": { hop: { replaces: running }, offers: undefined },
  "the way back from a failed version": {
    hop: { from: newer, to: running, isUpgrade: false, nodes: [{ ...changed, from: newer }] },
    offers: undefined,
  },
};

describe("explainFailure", () => {
  for (const [title, given] of Object.entries(cases))
    it(`offers ${given.offers ? "the previous" : "no"} version after ${title}`, async () => {
      const hop = { ...upgrade, ...given.hop };
      const request = buildRequest({ talosVersion: hop.to, kubernetesVersion: undefined });
      const diagnosis = { code: "CHECKS_FAILED", cause: "", ...given.diagnosis };
      const facts = { request, snapshot, plan: { hops: [] }, hop, diagnosis, ...given.facts };
      const next = (await explainFailure(facts, { objects: () => assert.fail() })) ?? "";
      assert.equal(/talosVersion'? (\S+)/.exec(render(next))?.[1], given.offers);
    });
});

describe("withoutFailedRecommendations", () => {
  it("drops the note on a newer patch only if that patch has failed", () => {
    const notes = [patchNewer("1.13.0", "1.13.13"), patchNewer("1.13.0", "1.13.14")];
    const kept = withoutFailedRecommendations(notes, [{ component: "talos", version: "1.13.14" }]);
    assert.deepEqual(kept, notes.slice(0, 1));
  });
});
