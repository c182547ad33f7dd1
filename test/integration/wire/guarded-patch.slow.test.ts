import assert from "node:assert/strict";
import { findTalosctl } from "../../../scripts/find-tools";
import { withDocuments } from "../../../simulator/cluster/defects/configuration-defects";
import { setConfigurationValue } from "../../../simulator/cluster/machine-configuration/set-value";
import { waitUntil } from "./wait-until";
import { openWireRoll, type WireRoll } from "./wire-roll";

const firewall = "apiVersion: v1alpha1\nkind: NetworkDefaultActionConfig\ningress: accept\n";
const deletion = '{"apiVersion":"v1alpha1","kind":"NetworkDefaultActionConfig","$patch":"delete"}';

describe("a real talosctl whose patch also deletes a document", () => {
  let roll: WireRoll | undefined;
  afterEach(async () => roll?.close());

  it("has the configuration restored, while the values that it only encodes differently pass", async () => {
    const talosVersion = "1.13.0";
    roll = await openWireRoll({
      sim: {
        talosVersion,
        kubernetesVersion: "1.35.1",
        controlPlanes: 1,
        workers: 0,
        workloads: [],
      },
      talosctl: await findTalosctl(talosVersion),
      wrapper: `[ "$1" != patch ] || set -- "$@" --patch '${deletion}'; exec "$talosctl" "$@"`,
      request: { talosVersion, kubernetesVersion: "1.35.4" },
    });
    const [node = assert.fail()] = roll.simulator.sim.nodes.values();
    setConfigurationValue(node, ["machine", "sysctls"], { "vm.swappiness": 1 });
    setConfigurationValue(node, ["cluster", "adminKubeconfig", "certLifetime"], "48h");
    const original = withDocuments(node.machineConfig, [firewall]);
    node.machineConfig = original;

    const failed = await roll.up();
    assert.ok(failed.kind === "failed");
    assert.equal(failed.code, "CONFIGURATION_DAMAGED", failed.message);
    assert.doesNotMatch(failed.message, /sysctls|adminKubeconfig/);
    assert.equal(node.machineConfig, original);

    // The patch and its restoration both restart the only API server.
    await waitUntil("the control plane runs the restored configuration", () =>
      [...node.staticPods].every(
        ([name, pod]) => pod.isReady && pod.configVersion === node.componentVersions[name],
      ),
    );
    assert.deepEqual(await roll.up(), { kind: "done" });
    assert.match(node.machineConfig, /48h0m0s[^]*NetworkDefaultActionConfig/);
  });
});
