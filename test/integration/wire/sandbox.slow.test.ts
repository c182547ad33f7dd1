import assert from "node:assert/strict";
import { findTalosctl } from "../../../scripts/find-tools";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { injectObjects, networkProbe } from "../../../simulator/cluster/defects/workload-defects";
import { assertRuns } from "../../simulation/assertions";
import { openWireRoll, type WireRoll } from "./wire-roll";

describe("the sandbox's cluster, behind its proxy", () => {
  let roll: WireRoll | undefined;
  afterEach(async () => roll?.close());

  it("upgrades Kubernetes, and rolls back a Talos that breaks the pod network after one node", async () => {
    roll = await openWireRoll({
      sim: { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" },
      exposesNodes: true,
      talosctl: await findTalosctl("1.13.0"),
      request: { talosVersion: "1.13.4", kubernetesVersion: "1.35.4", rollbackOnFailure: true },
    });
    const { sim } = roll.simulator;
    injectObjects(sim, [networkProbe()]);
    injectDefect(sim, { kind: "pod-network-down", talosVersion: "1.13.4" });
    const end = await roll.up();
    assert.equal(end.kind === "failed" && end.code, "ROLLED_BACK", roll.output().join("\n"));
    assert.equal(sim.log.filter(({ action }) => action === "down").length, 2);
    assertRuns(sim, { talosVersion: "1.13.0", kubernetesVersion: "1.35.4" });
  });
});
