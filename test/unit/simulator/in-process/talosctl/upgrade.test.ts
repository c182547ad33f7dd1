import assert from "node:assert/strict";
import { armFault } from "../../../../../simulator/cluster/faults";
import type { NodeFaultKind } from "../../../../../simulator/cluster/fault";
import { trackReboot } from "../../../../../simulator/in-process/talosctl/upgrade";
import { reboot } from "../../../../../simulator/cluster/operations/power";
import { type StartedCluster, startCluster, upgradeWorker } from "../start-cluster";
import { runIn } from "./start-command";

function actionsOf({ sim }: StartedCluster): readonly string[] {
  return sim.log.filter(({ isMutation }) => isMutation).map(({ action }) => action);
}

describe("simulated talosctl upgrade", () => {
  it("falls back to the legacy API for a node below 1.13", async () => {
    const started = startCluster({ talosVersion: "1.12.0" });
    const result = await upgradeWorker(started, "1.13.0");
    assert.equal(result.exitCode, 0);
    assert.match(result.stderr, /falling back to legacy/);
    assert.ok(actionsOf(started).includes("upgrade"));
    assert.equal(started.sim.nodes.get("demo-worker-1")?.running.talosVersion, "1.13.0");
  });

  it("pulls, installs and reboots through the lifecycle API since 1.13", async () => {
    const started = startCluster({ talosVersion: "1.13.0" });
    assert.equal((await upgradeWorker(started)).exitCode, 0);
    const actions = actionsOf(started).filter((action) => !action.startsWith("kubernetes-"));
    assert.deepEqual(actions, ["pull-image", "lifecycle-upgrade", "reboot"]);
  });

  it("uses the legacy API with --legacy, and with a client before 1.13", async () => {
    const legacy = startCluster({ talosVersion: "1.13.0" });
    await upgradeWorker(legacy, "1.13.9", { legacy: true });
    assert.ok(actionsOf(legacy).includes("upgrade"));
    const old = startCluster({ talosVersion: "1.13.0" }, { talosctlVersion: "1.12.0" });
    await upgradeWorker(old);
    assert.ok(actionsOf(old).includes("upgrade"));
  });

  it("does not reboot after a failed install", async () => {
    const started = startCluster({ talosVersion: "1.13.0" });
    armFault(started.sim, { kind: "installer-fails", node: "demo-worker-1" });
    const result = await upgradeWorker(started);
    assert.equal(result.exitCode, 1);
    assert.match(result.stderr, /upgrade failed with exit code 1/);
    assert.ok(!actionsOf(started).includes("reboot"));
  });

  // The client compares boot ids and never versions (talosctl v1.9 to v1.14, action/node.go).
  it("exits 0 although the node came back on its old system", async () => {
    const kinds: readonly NodeFaultKind[] = ["boot-fallback", "upgrade-exits-without-doing"];
    for (const kind of kinds) {
      const started = startCluster({ talosVersion: "1.13.0" });
      armFault(started.sim, { kind, node: "demo-worker-1" });
      assert.equal((await upgradeWorker(started)).exitCode, 0);
      assert.equal(started.sim.nodes.get("demo-worker-1")?.running.talosVersion, "1.13.0");
    }
  });

  it("needs an endpoint that is up", async () => {
    const started = startCluster();
    const node = started.sim.nodes.get("demo-control-plane-1");
    assert.ok(node !== undefined);
    node.isUp = false;
    const result = await upgradeWorker(started, "1.13.0", { endpoints: [node.address] });
    assert.match(result.stderr, /code = Unavailable/);
  });
});

function rebootWorker(started: StartedCluster, limitMs = 1_800_000) {
  const node = started.sim.nodes.get("demo-worker-1");
  assert.ok(node !== undefined);
  const { bootId } = node;
  return runIn(started, (command) => {
    const { actorId } = reboot(started.sim, node, "default");
    return trackReboot(command, { node, actorId, bootId, limitMs });
  });
}

describe("trackReboot", () => {
  it("completes once the node is ready with a new boot ID", async () => {
    const started = startCluster();
    const result = await rebootWorker(started);
    assert.equal(result.exitCode, 0);
    assert.match(
      result.stderr,
      /unavailable, retrying[^]*events check condition met[^]*post check passed/,
    );
  });

  it("times out on a node that stays down", async () => {
    const started = startCluster();
    armFault(started.sim, { kind: "node-stays-down", node: "demo-worker-1" });
    const result = await rebootWorker(started, 600_000);
    assert.equal(result.exitCode, 1);
  });
});
