import assert from "node:assert/strict";
import { findTalosctl } from "../../../scripts/find-tools";
import { imageVersion } from "../../../simulator/cluster/compatibility";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { injectObjects, networkProbe } from "../../../simulator/cluster/defects/workload-defects";
import { openWireRoll, type WireRoll } from "./wire-roll";

describe("the sandbox's cluster, behind its proxy", () => {
  let roll: WireRoll | undefined;
  afterEach(async () => roll?.close());

  it("upgrades Kubernetes, and rolls back a Talos that breaks the pod network after one node", async () => {
    roll = await openWireRoll({
      sim: { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" },
      exposesNodes: true,
      talosctl: await findTalosctl("1.13.0"),
      request: { talosVersion: "1.13.4", kubernetesVersion: "1.35.4" },
    });
    const { sim } = roll.simulator;
    injectObjects(sim, [networkProbe()]);
    injectDefect(sim, { kind: "pod-network-down", talosVersion: "1.13.4" });
    const end = await roll.up();
    assert.equal(end.kind === "failed" && end.code, "ROLLED_BACK", roll.output().join("\n"));
    assert.equal(sim.log.filter(({ action }) => action === "down").length, 2);
    const nodes = [...sim.nodes.values()];
    const staticPods = nodes.flatMap((node) => [...node.staticPods.values()]);
    assert.deepEqual(
      new Set(nodes.map(({ running }) => running.talosVersion)),
      new Set(["1.13.0"]),
    );
    assert.deepEqual(
      new Set(staticPods.map(({ image }) => imageVersion(image))),
      new Set(["1.35.4"]),
    );
    // The other kubelets change with their node's Talos.
    assert.equal(nodes.filter(({ kubelet }) => imageVersion(kubelet.image) === "1.35.4").length, 1);
  });
});
