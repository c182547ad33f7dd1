import assert from "node:assert/strict";
import { readView } from "../../../../cli/plan/read-view";
import { verdictOf } from "../../../../cli/plan/view";
import { nodesHeld } from "../../../../provider/plan/held-nodes";
import type { StackExport } from "../../../../provider/ports/stacks";
import { buildRequest } from "../../../support/request-builder";
import { buildResource, buildState } from "../../../support/stack-builder";
import {
  type FakeEnvironment,
  fakeEnvironment,
} from "../../provider/lifecycle/support/fake-dependencies";
import { clusterUid } from "../../../support/snapshot-builder";

describe("readView", () => {
  let sim: FakeEnvironment;

  beforeEach(async () => {
    sim = await fakeEnvironment();
  });

  afterEach(() => {
    sim.remove();
  });

  const rows: readonly (readonly [string, StackExport, string])[] = [
    ["is soaking", { kind: "state", text: buildState([buildResource()]) }, "pending"],
    ["cannot be read", { kind: "unreadable", reason: "no such stack" }, "refused"],
  ];
  for (const [title, canary, verdict] of rows)
    it(`has the verdict ${verdict} if an earlier ring ${title}`, async () => {
      const request = buildRequest({ after: { stacks: ["canary"], soakMs: 365 * 86_400_000 } });
      const dependencies = { ...sim.dependencies, exportStack: () => Promise.resolve(canary) };
      const { view } = await readView(request, { checksBackup: false }, dependencies);
      assert.equal(verdictOf(view), verdict);
    });

  for (const [storedUid, severities] of [
    [clusterUid, ["warning"]],
    ["another", []],
  ] as const)
    it(`warns of a failed version only from the history of this cluster: ${storedUid}`, async () => {
      const request = buildRequest({ talosVersion: "1.13.0" });
      const rejected = [{ component: "talos", version: "1.13.0", reason: "", time: "" } as const];
      const history = { talos: [], kubernetes: [], lastRun: null, rejected };
      const { view } = await readView(
        request,
        { checksBackup: false, storedUid, history },
        sim.dependencies,
      );
      const found = view.findings.filter(({ code }) => code === "version-failed-before");
      assert.deepEqual(
        found.map(({ severity }) => severity),
        severities,
      );
    });

  it("has a finding for held nodes, although nothing is pending", async () => {
    const request = buildRequest({
      kubernetesVersion: "1.34.1",
      nodeSelector: { matchLabels: { a: "b" } },
    });
    const { view } = await readView(request, { checksBackup: false }, sim.dependencies);
    assert.equal(verdictOf(view), "nothing");
    assert.ok(view.findings.some(({ code }) => code === nodesHeld));
  });
});
