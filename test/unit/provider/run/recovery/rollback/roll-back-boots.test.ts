import assert from "node:assert/strict";
import { applyRemedies } from "../../../../../../provider/run/recovery/rollback/roll-back-boots";
import { simulate } from "../../../../../simulation/simulate";
import { concludeRegression } from "../../../../../../provider/run/job/regressions";

describe("applyRemedies", () => {
  it("does not contain a broken node without a backup", async () => {
    const { sim, start, settle } = simulate({ request: { rollbackOnFailure: false } });
    const run = await start().begin();
    const node = run.snapshot.nodes.find(({ role }) => role === "worker") ?? assert.fail();
    const { name, talosVersion, systemUuid } = node;
    const before = { at: 0, bootId: "earlier" };
    const entry = {
      node: name,
      isControlPlane: false,
      from: "1.11.0",
      image: `ghcr.io/siderolabs/installer:v${talosVersion}`,
      systemUuid,
      before,
    };
    run.hopRecord.replace({
      kind: "talos",
      to: talosVersion,
      isUpgrade: true,
      isRepair: false,
      goal: {},
      tolerated: [],
      nodes: [entry],
    } as never);
    run.progress.upgraded.noteBoot(name, { to: talosVersion, previousBootId: before.bootId });
    const evidence = { withChange: "keeps-failing", withoutChange: "works" } as const;
    const regression = {
      signal: "pod-network",
      subject: name,
      nodes: [name],
      symptom: "cut off",
      impact: "node",
      evidence,
    } as const;
    concludeRegression(run, regression);
    assert.deepEqual(run.regressions.judgedNodes("contained"), [name]);

    assert.deepEqual(await settle(applyRemedies(run, { code: "CHANGE_BREAKS_NODE" })), []);
    assert.deepEqual(
      sim.log.filter(({ action }) => action === "cordon"),
      [],
    );
  });
});
