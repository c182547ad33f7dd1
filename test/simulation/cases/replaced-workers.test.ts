import assert from "node:assert/strict";
import { changeUuidOnUpgrade } from "../../../simulator/cluster/add-ons/boards";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { internalsOf } from "../../../simulator/cluster/internals";
import { joinWorker, leaveCluster } from "../../../simulator/cluster/node/join-and-leave";
import { actAs } from "../../../simulator/cluster/record";
import type { SimulatedCluster, SimulatedNode } from "../../../simulator/cluster/types";
import { stackWithApplications } from "../bad-changes/applications";
import { countReverts } from "../reference-clusters/untidy/run-untidy";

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

function moveAway(sim: SimulatedCluster, node: SimulatedNode): void {
  move(sim, node, "10.5.0.99");
}

function unplug(sim: SimulatedCluster, { name }: SimulatedNode): void {
  injectDefect(sim, { kind: "inventory-lost", item: "carrier", node: name, talosVersion });
}

/** A new worker joins at the node's old address. Returns that worker. */
function displace(sim: SimulatedCluster, node: SimulatedNode): SimulatedNode {
  const { address } = node;
  moveAway(sim, node);
  joinWorker(sim, "demo-worker-9", node);
  const other = sim.nodes.get("demo-worker-9") ?? assert.fail();
  move(sim, other, address);
  return other;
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
  ["gets another address", moveAway],
  [
    "leaves its address to a worker with one cable less",
    (sim, node) => unplug(sim, displace(sim, node)),
  ],
];

/** Acts on the first worker, which has been upgraded, when the second one is cordoned. */
async function upgradeWhile(act: (sim: SimulatedCluster, node: SimulatedNode) => void) {
  let hasActed = false;
  const stack = await stackWithApplications("3+3", { talosVersion }, 1, {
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
  return { job, reverts, sim: stack.sim };
}

describe("an upgraded worker, while the next one is drained", () => {
  for (const [title, act] of rows)
    it(`does not stop the run if it ${title}`, async () => {
      const { job, reverts } = await upgradeWhile(act);
      assert.equal(job.code, "done", job.text);
      assert.equal(reverts.talos, 0);
    });

  for (const [title, act] of [
    ["is unused", moveAway],
    ["belongs to a healthy worker", displace],
  ] as const)
    it(`is still compared with its earlier state if its old address ${title}`, async () => {
      const { job, sim } = await upgradeWhile((sim, node) => {
        act(sim, node);
        unplug(sim, node);
      });
      assert.equal(job.code, "CHANGED_NODE_DEGRADED", job.text);
      assert.notEqual(sim.nodes.get("demo-worker-3")?.running.talosVersion, talosVersion);
    });
});

describe("a board whose UUID changes with its Talos", () => {
  it("is not mistaken for a replacement when it loses a link", async () => {
    const stack = await stackWithApplications("3+3", { talosVersion }, 1);
    const node = stack.sim.nodes.get("demo-worker-1") ?? assert.fail();
    changeUuidOnUpgrade(stack.sim, node);
    unplug(stack.sim, node);
    const job = await stack.nextJob();
    assert.equal(job.code, "ROLLED_BACK", job.text);
  });
});
