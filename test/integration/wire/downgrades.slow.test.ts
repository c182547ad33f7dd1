import assert from "node:assert/strict";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { watchOneRun } from "../../simulation/assertions";
import { skipBecause } from "../../support/skip-because";
import { mutations, talosctlBinary } from "./wire-cluster";
import { openWireRoll, type WireRoll } from "./wire-roll";

/** Both minors come with etcd 3.6 (v1.12.0 and v1.13.0 pkg/machinery/constants/constants.go, DefaultEtcdVersion). */
const from = { talosVersion: "1.13.0", kubernetesVersion: "1.34.1" };
const request = { talosVersion: "1.12.4", upgradeType: "os" };

describe("a downgrade with talosctl 1.13.0 from Talos 1.13.0", () => {
  let roll: WireRoll | undefined;

  before(async function () {
    const binary = await talosctlBinary("1.13.0");
    if ("reason" in binary) skipBecause(this, binary.reason);
    const sim = { ...from, controlPlanes: 3, workers: 2 };
    roll = await openWireRoll({ sim, talosctl: binary.path, request });
  });

  after(async () => roll?.close());

  const opened = (): WireRoll => {
    assert.ok(roll);
    return roll;
  };

  it("is refused before any change unless it is allowed", async function () {
    const end = await opened().up();
    assert.ok(end.kind === "failed");
    assert.match(end.message, /allow: \["downgrade-from:1\.13\.0"/);
    assert.deepEqual(mutations(opened().simulator.sim), []);
  });

  it("downgrades every node by one minor version if allowed, one control-plane node at a time", async function () {
    const { sim } = opened().simulator;
    const watched = watchOneRun(sim, { talosMayGoBack: true });
    const end = await opened().up({ allow: ["downgrade-from:1.13.0"] });
    watched.finish();
    const output = opened().output().slice(-15).join("\n");
    assert.equal(end.kind, "done", end.kind === "failed" ? `${end.message}\n${output}` : output);
    assert.deepEqual(versionsOf(sim), [request.talosVersion]);
    assert.deepEqual(sim.violations, []);
  });
});

function versionsOf({ nodes }: SimulatedCluster): string[] {
  return [...new Set([...nodes.values()].map(({ running }) => running.talosVersion))];
}
