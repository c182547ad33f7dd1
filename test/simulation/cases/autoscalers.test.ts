import assert from "node:assert/strict";
import { installKarpenter } from "../../../simulator/cluster/add-ons/autoscalers";
import { armFault } from "../../../simulator/cluster/faults";
import { internalsOf } from "../../../simulator/cluster/internals";
import { joinWorker } from "../../../simulator/cluster/node/join-and-leave";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { runInVirtualTime } from "../../../simulator/in-process";
import { sample } from "../../support/sample";
import { kubeletStack, old, patch } from "../kubelets/kubelet-stack";
import { simulate } from "../simulate";
import { caseCluster } from "./case-cluster";
import { existingStack } from "./existing-stack";

const optOuts = [
  "cluster-autoscaler.kubernetes.io/scale-down-disabled",
  "karpenter.sh/do-not-disrupt",
];
const request = { upgradeType: "os" } as const;

function annotationsOf({ kubernetes }: SimulatedCluster) {
  return kubernetes.list("Node").map(({ metadata }) => ({ ...metadata.annotations }));
}

function optOutsIn(sim: SimulatedCluster): readonly string[] {
  return annotationsOf(sim).flatMap((all) => optOuts.filter((key) => key in all));
}

/** Calls `act` with the worker two seconds after each such log entry. */
function after(sim: SimulatedCluster, action: string, act: (node: string) => void): void {
  sim.listeners.add((change) => {
    if (change.kind !== "log" || change.entry.action !== action) return;
    const { node = "" } = change.entry;
    if (node.includes("worker")) sim.clock.after(2_000, () => void act(node));
  });
}

/** Starts a run, and kills it at this log entry. Fails if the run ends without it. */
async function runUntilKilled(
  { sim, clock, start }: Pick<ReturnType<typeof simulate>, "sim" | "clock" | "start">,
  action: string,
  node: string,
): Promise<void> {
  const run = start();
  const killed = new Promise<"killed">((resolve) => {
    sim.listeners.add((change) => {
      if (change.kind !== "log" || change.entry.action !== action || change.entry.node !== node)
        return;
      run.ports.kill();
      resolve("killed");
    });
  });
  assert.equal(await runInVirtualTime({ clock }, Promise.race([killed, run.start()])), "killed");
}

describe("an autoscaler", () => {
  it("removes no worker before the next drain has filled it, so the plan does not keep growing", async () => {
    const { sim, up } = caseCluster({ workers: 4 });
    installKarpenter(sim, { maxWorkers: 8 });
    assert.equal((await up(request)).kind, "done");
    const removed = sim.log.filter(({ action }) => action === "left");
    assert.ok(removed.length <= 1, removed.map(({ node }) => node).join());
  });

  it("cannot keep jobs of one node each from finishing, by replacing every upgraded worker", async () => {
    const { sim, up } = await existingStack({ workers: 4 }, {}, { isCut: true });
    installKarpenter(sim, { maxWorkers: 8 });
    assert.equal((await up({ talosVersion: "1.13.4" })).code, "done");
    assert.ok(sim.log.some(({ action }) => action === "left"));
    assert.deepEqual(optOutsIn(sim), []);
  });

  for (const [title, hasJoined, end, expected] of [
    [
      "stays away from an upgraded worker after a stop, if a worker has joined with the old version",
      true,
      "endJob",
      optOuts,
    ],
    ["gets its annotations back after a stop, if no worker has joined", false, "endJob", []],
    ["gets its annotations back after Ctrl-C, even if a worker has joined", true, "interrupt", []],
  ] as const)
    it(title, async () => {
      const stack = await existingStack({ workers: 3 });
      const request = { talosVersion: "1.13.4" };
      if (hasJoined)
        stack.at("uncordon", 1, () =>
          joinWorker(stack.sim, "demo-new", stack.node("demo-worker-3")),
        );
      stack.at("uncordon", 4, stack[end]);
      assert.equal((await stack.up(request)).code, "RUN_STOPPED");
      assert.deepEqual(optOutsIn(stack.sim), expected);

      assert.equal((await stack.up(request)).code, "done");
      assert.deepEqual(optOutsIn(stack.sim), []);
    });

  it("gets its annotations back if it removes the last pending worker during the next job, before any drain", async () => {
    const stack = await existingStack({ workers: 1 });
    const request = { talosVersion: "1.13.4" };
    stack.at("uncordon", 1, () => joinWorker(stack.sim, "demo-new", stack.node("demo-worker-1")));
    stack.at("uncordon", 4, stack.endJob);
    assert.equal((await stack.up(request)).code, "RUN_STOPPED");
    assert.deepEqual(optOutsIn(stack.sim), optOuts);

    const cordons = stack.logged("cordon").length;
    // The new worker was upgraded first.
    stack.at("etcd-snapshot", 2, () =>
      armFault(stack.sim, { kind: "operator-removes-worker", node: "demo-worker-1" }),
    );
    assert.equal((await stack.up(request)).code, "done");
    assert.equal(stack.logged("cordon").length, cordons);
    assert.deepEqual(optOutsIn(stack.sim), []);
  });

  for (const [action, node] of [
    ["down", "demo-worker-1"],
    ["uncordon", "demo-worker-1"],
    ["cordon", "demo-worker-2"],
  ] as const)
    it(`finds its annotations as they were, after a run that was killed at ${action} of ${node}`, async () => {
      const { sim, clock, start } = simulate({
        sim: { workers: 3 },
        request: { upgradeType: "os", kubernetesVersion: undefined },
      });
      const { store } = internalsOf(sim);
      for (const [name, value] of [
        ["demo-worker-1", "false"],
        ["demo-worker-2", "true"],
      ] as const) {
        const found = store.get("Node", undefined, name) ?? assert.fail();
        const annotations = { ...found.metadata.annotations, [optOuts[0] ?? ""]: value };
        store.write({ ...found, metadata: { ...found.metadata, annotations } });
      }
      const before = annotationsOf(sim);
      await runUntilKilled({ sim, clock, start }, action, node);
      clock.advance(600_000);
      const held = sim.kubernetes.get("Node", undefined, node)?.metadata.annotations;
      assert.deepEqual(
        optOuts.map((key) => held?.[key]),
        ["true", "true"],
      );
      assert.equal((await start().run()).kind, "done");
      assert.deepEqual(annotationsOf(sim), before);
    });

  it("gets its annotations back after a kill, even if no worker is left to upgrade", async () => {
    const { sim, clock, start } = simulate({
      sim: { workers: 2 },
      request: { upgradeType: "os", kubernetesVersion: undefined },
    });
    await runUntilKilled({ sim, clock, start }, "uncordon", "demo-worker-1");
    armFault(sim, { kind: "operator-removes-worker", node: "demo-worker-2" });
    clock.advance(600_000);
    assert.deepEqual(optOutsIn(sim), optOuts);
    assert.equal((await start().run()).kind, "done");
    assert.deepEqual(optOutsIn(sim), []);
  });

  it("gets its annotations back after a kill, even if the next job rolls back", async () => {
    const stack = await kubeletStack({ controlPlanes: 1, workers: 3 });
    const { sim } = stack;
    const upgrade = {
      kubernetesVersion: patch,
      rollbackOnFailure: true,
      drain: { kubelets: "always" },
      allow: ["control-plane-downtime"],
    };
    stack.at("uncordon", 1, () => stack.kill());
    await stack.up(upgrade);
    assert.deepEqual(optOutsIn(sim), optOuts);
    const node = stack.logged("uncordon")[0]?.node ?? assert.fail();
    stack.onApplied("kubelet", old, 1, armFault(sim, { kind: "kubelet-not-ready", node }));
    await stack.wait(900_000);
    assert.equal((await stack.up(upgrade)).code, "ROLLED_BACK");
    assert.deepEqual(optOutsIn(sim), []);
  });

  for (const action of sample(3, ["cordon", "down", "uncordon", "evict", "up", "ready"]))
    it(`that deletes a worker anyway, after its ${action}, delays the next one by seconds`, async () => {
      const { sim, up, clock } = caseCluster({ workers: 3 });
      let removedAt = NaN;
      after(sim, action, (node) => {
        if (!Number.isNaN(removedAt)) return;
        removedAt = clock.now();
        armFault(sim, { kind: "operator-removes-worker", node });
      });
      assert.equal((await up(request)).kind, "done");
      const cordons = sim.log.filter((entry) => entry.action === "cordon");
      const [, next] = cordons.filter(({ node }) => node?.includes("worker"));
      assert.ok((next?.at ?? NaN) - removedAt < 45_000, `${(next?.at ?? NaN) - removedAt} ms`);
    });

  it("that deletes every worker that reboots costs two of them at most", async () => {
    const { sim, up } = caseCluster({ workers: 5 });
    after(sim, "down", (node) => armFault(sim, { kind: "operator-removes-worker", node }));
    const outcome = await up(request);
    assert.ok(outcome.kind === "failed");
    assert.deepEqual(
      outcome.reasons.map(({ code }) => code),
      ["NODE_LEFT_KUBERNETES"],
    );
    assert.equal(sim.log.filter(({ action }) => action === "left").length, 2);
  });
});
