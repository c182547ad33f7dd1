import assert from "node:assert/strict";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { internalsOf } from "../../../simulator/cluster/internals";
import { joinWorker, leaveCluster } from "../../../simulator/cluster/node/join-and-leave";
import { actAs } from "../../../simulator/cluster/record";
import type { SimulatedCluster, SimulatedNode } from "../../../simulator/cluster/types";
import { stackWithApplications } from "../bad-changes/applications";
import { countReverts, templateSettings } from "../reference-clusters/untidy/run-untidy";

const talosVersion = "1.13.4";

function replace(sim: SimulatedCluster, node: SimulatedNode): SimulatedNode {
  leaveCluster(sim, node);
  joinWorker(sim, node.name, node);
  return sim.nodes.get(node.name) ?? assert.fail();
}

function move(sim: SimulatedCluster, node: SimulatedNode, address: string): void {
  node.address = address;
  internalsOf(sim).reconcile();
}

function unplug(sim: SimulatedCluster, { name }: SimulatedNode): void {
  injectDefect(sim, { kind: "inventory-lost", item: "carrier", node: name, talosVersion });
}

const rows: readonly (readonly [string, (sim: SimulatedCluster, node: SimulatedNode) => void])[] = [
  ["is removed", leaveCluster],
  ["is replaced by a machine at another address", replace],
  [
    "is replaced by a machine at the same address, with one cable less",
    (sim, node) => {
      move(sim, replace(sim, node), node.address);
      unplug(sim, node);
    },
  ],
  ["gets another address", (sim, node) => move(sim, node, "10.5.0.99")],
];

/** Acts on the first worker, which has been upgraded, when the second one is cordoned. */
async function upgradeWhile(act: (sim: SimulatedCluster, node: SimulatedNode) => void) {
  let hasActed = false;
  const stack = await stackWithApplications("3+3", { ...templateSettings, talosVersion }, 1, {
    onLine: ({ text }) => {
      if (hasActed || !text.includes("worker-2: cordoned")) return;
      hasActed = true;
      const node = stack.sim.nodes.get("demo-worker-1") ?? assert.fail();
      assert.equal(node.running.talosVersion, talosVersion);
      stack.clock.after(1, () => actAs(stack.sim, "operator", () => act(stack.sim, node)));
    },
  });
  // A simulated node has a second link only if some version loses it.
  injectDefect(stack.sim, { kind: "inventory-lost", item: "carrier", talosVersion: "1.13.9" });
  const reverts = countReverts(stack.sim);
  const job = await stack.nextJob();
  assert.ok(hasActed);
  return { job, reverts };
}

describe("an upgraded worker, while the next one is drained", () => {
  for (const [title, act] of rows)
    it(`does not stop the run if it ${title}`, async () => {
      const { job, reverts } = await upgradeWhile(act);
      assert.equal(job.code, "done", job.text);
      assert.equal(reverts.talos, 0);
    });

  it("is still compared with its earlier state at a new address", async () => {
    const { job } = await upgradeWhile((sim, node) => {
      move(sim, node, "10.5.0.99");
      unplug(sim, node);
    });
    assert.equal(job.code, "CHANGED_NODE_DEGRADED", job.text);
  });
});
