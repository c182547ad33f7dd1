import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { pdbObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import { crashingPlugin } from "../../../simulator/cluster/defects/passive-defects";
import {
  daemonSet,
  deployment,
  injectObjects,
} from "../../../simulator/cluster/defects/workload-defects";
import { taintedNodes } from "../../../simulator/invariants/conduct";
import { existingStack } from "../cases/existing-stack";
import { badVersion, cordonedNodes } from "./breakages";
import { removeWorker } from "./operator";
import { runLateFaultSeed } from "./run-late-fault-seed";
import {
  app,
  type Arrange,
  changedNodes,
  guiltyChanges,
  innocentEvents,
  workingPods,
} from "./late-faults";
import { runDrawnSeed } from "./run-drawn-seed";

const hourMs = 3_600_000;
const workers = ["demo-worker-1", "demo-worker-2", "demo-worker-3"] as const;

/** Three workers are upgraded, with the default timeouts. A failure stays, unless `more` has it rolled back. */
async function arrange(change: Arrange, more: Properties = {}) {
  const stack = await existingStack({ controlPlanes: 1, workers: 3 });
  const request = {
    talosVersion: badVersion,
    nodes: workers,
    rollbackOnFailure: false,
    ...change(stack),
    ...more,
  };
  await stack.wait(120_000);
  return { stack, request };
}

describe("a fault that shows after a node has passed", () => {
  for (const [title, change] of Object.entries(guiltyChanges))
    it(`is rolled back on every changed node: ${title}`, async () => {
      const { stack, request } = await arrange(change, { rollbackOnFailure: true });
      const { code, text } = await stack.up(request);
      assert.equal(code, "ROLLED_BACK", text);
      assert.match(text, /^(?:Talos \S+|A new machine configuration) broke /);
      assert.deepEqual(
        [...changedNodes(stack), ...cordonedNodes(stack), ...taintedNodes(stack.sim)],
        [],
      );
      assert.ok(workingPods(stack).length >= 3 && workingPods(stack).every(Boolean));
      const boots = stack.boots();
      await stack.wait(hourMs);
      assert.notEqual((await stack.up(request)).code, "done");
      assert.deepEqual(stack.boots(), boots);
    });

  for (const [title, more] of [
    ["a PDB", {}],
    ["a surge", { drain: { surge: true } }],
  ] as const)
    it(`tests a pod that never starts, and so holds up ${title}`, async () => {
      const stack = await existingStack({ controlPlanes: 1, workers: 2 });
      stack.sim.defects.add({ kind: "plugin-crashes", talosVersion: badVersion });
      const selector = { matchLabels: { app: crashingPlugin } };
      const pdb = pdbObject({ namespace: "default", name: "all" }, { maxUnavailable: 1, selector });
      injectObjects(stack.sim, [deployment({ name: crashingPlugin, replicas: 2 }), pdb]);
      await stack.wait(120_000);
      const request = {
        talosVersion: badVersion,
        nodes: workers.slice(0, 2),
        rollbackOnFailure: true,
      };
      const { code, text } = await stack.up({ ...request, ...more });
      assert.equal(code, "ROLLED_BACK", text);
      assert.deepEqual(stack.boots(), [0, 2, 0]);
    });

  it("stops with the application serving, and later jobs evict nothing until the loss is accepted", async () => {
    const { stack, request } = await arrange(guiltyChanges["an application crashes"]);
    const { code, text } = await stack.up(request);
    assert.equal(code, "CHANGE_BREAKS_PODS", text);
    assert.match(text, /default\/shop.*demo-worker-1.*1\.13\.4.*shop-.*1\.13\.0/s);
    assert.deepEqual(stack.boots(), [0, 1, 0, 0]);
    assert.deepEqual([cordonedNodes(stack), taintedNodes(stack.sim)], [[], [workers[0]]]);
    await stack.wait(hourMs);
    assert.deepEqual(workingPods(stack), [true, true, true]);

    const evictions = stack.logged("evict").length;
    assert.equal((await stack.up(request)).code, "CHANGE_BREAKS_PODS");
    assert.equal(stack.logged("evict").length, evictions);
    assert.deepEqual(taintedNodes(stack.sim), [workers[0]]);

    const [entry = ""] = /lose[\w-]*:default\/shop/.exec(text) ?? [];
    const accepted = await stack.up({ ...request, allow: [entry] });
    assert.equal(accepted.code, "done", accepted.text);
  });

  it("holds the change after an autoscaler has removed the node that its pods have left", async () => {
    const { stack, request } = await arrange(guiltyChanges["an application crashes"]);
    await stack.up(request);
    removeWorker(stack, workers[0]);
    await stack.wait(hourMs);
    const remaining = { ...request, nodes: workers.slice(1) };
    assert.equal((await stack.up(remaining)).code, "NODE_FELL_BACK_BEFORE");
    const allow = [`retry-fallback:${workers[0]}`];
    assert.equal((await stack.up({ ...remaining, allow })).code, "CHANGE_BREAKS_PODS");
    assert.deepEqual(changedNodes(stack), []);
  });

  it("has the application back within three minutes of its first crash", async () => {
    const { stack, request } = await arrange(guiltyChanges["an application crashes"]);
    let [brokenAt, repairedAt] = [Infinity, 0];
    stack.sim.listeners.add(() => {
      if (stack.logged("uncordon").length === 0 || workingPods(stack).every(Boolean)) return;
      [brokenAt, repairedAt] = [Math.min(brokenAt, stack.clock.now()), stack.clock.now()];
    });
    await stack.up(request);
    assert.ok(
      repairedAt > brokenAt && repairedAt - brokenAt < 180_000,
      `${repairedAt - brokenAt} ms`,
    );
  });

  it("keeps later jobs from spreading a DaemonSet's crash loop, unless brokenPods selects it", async () => {
    const { stack, request } = await arrange(
      guiltyChanges["a network agent is killed 40 s after each start"],
    );
    assert.equal((await stack.up(request)).code, "CHANGED_NODE_UNHEALTHY");
    const boots = stack.boots();
    await stack.wait(hourMs);
    assert.notEqual((await stack.up(request)).code, "done");
    assert.deepEqual(stack.boots(), boots);
    const exempt = await stack.up({ ...request, brokenPods: `app=${app}` });
    assert.equal(exempt.code, "done", exempt.text);
  });
});

describe("a fault that appears on all changed nodes at once", () => {
  /** A DaemonSet starts to crash on the new Talos while the last worker reboots. */
  async function arrangeCrash(more?: Properties) {
    const { stack, request } = await arrange(
      ({ sim }) => void injectObjects(sim, [daemonSet(crashingPlugin)]),
      more,
    );
    const defect = { kind: "plugin-crashes", talosVersion: badVersion } as const;
    stack.at("down", 3, () => stack.sim.defects.add(defect));
    return { stack, request, repair: () => stack.sim.defects.delete(defect) };
  }

  it("keeps only the latest of them out of service", async () => {
    const { stack, request } = await arrangeCrash();
    assert.equal((await stack.up(request)).code, "NODE_HAS_LESS");
    assert.deepEqual(cordonedNodes(stack), [workers[2]]);
  });

  it("is rolled back on all of them in the same job", async () => {
    const { stack, request } = await arrangeCrash({ rollbackOnFailure: true });
    const { code, text } = await stack.up(request);
    assert.equal(code, "ROLLED_BACK", text);
    assert.deepEqual([...changedNodes(stack), ...cordonedNodes(stack)], []);
  });

  it("is rolled back on only one, and not held, if it ends everywhere during that rollback", async () => {
    const { stack, request, repair } = await arrangeCrash({ rollbackOnFailure: true });
    stack.at("rollback", 1, repair);
    assert.equal((await stack.up(request)).code, "ROLLED_BACK");
    const { code, text } = await stack.up(request);
    assert.equal(code, "done", text);
    assert.equal(stack.logged("rollback").length, 1);
  });

  it("is rolled back on all of them, although another DaemonSet recovers after its backoff", async () => {
    const { stack, request } = await arrangeCrash({ rollbackOnFailure: true });
    injectObjects(stack.sim, [daemonSet("agent")]);
    await stack.wait(120_000);
    const defect = { kind: "pods-crash", app: "agent", talosVersion: badVersion } as const;
    stack.at("down", 3, () => stack.sim.defects.add(defect));
    stack.at("uncordon", 3, () =>
      stack.sim.clock.after(45_000, () => stack.sim.defects.delete(defect)),
    );
    const { code, text } = await stack.up(request);
    assert.equal(code, "ROLLED_BACK", text);
    assert.deepEqual([...changedNodes(stack), ...cordonedNodes(stack)], []);
  });
});

describe("a failure that the change has not caused", () => {
  const firstCodes: Record<keyof typeof innocentEvents, string> = {
    "an application crashes until its database is back": "done",
    "an application starts to crash on every node": "LAST_REPLICA_NOT_BACK",
    "an application was crashing before": "done",
    "the user rolls out an application that crashes": "done",
    "an application's image can no longer be pulled": "NODE_HAS_LESS",
    "an application takes 100 s to start": "done",
    "an application has no room on another node": "done",
    "a backup starts": "HEALTH_CHECK_CLOSED",
    "a check that only guards fails": "HEALTH_CHECK_CLOSED",
    "etcd raises an alarm": "CHECKS_FAILED",
    "the Kubernetes API is down for a quarter of an hour": "done",
    "an unchanged worker stops being Ready": "CHECKS_FAILED",
  };
  for (const [title, event] of Object.entries(innocentEvents))
    it(`rolls nothing back: ${title}`, async () => {
      const { stack, request } = await arrange(event, { rollbackOnFailure: true });
      const { code, text } = await stack.up(request);
      assert.equal(code, firstCodes[title as keyof typeof innocentEvents], text);
      await stack.wait(hourMs);
      await stack.up(request);
      assert.deepEqual(stack.logged("rollback"), []);
    });
});

describe("an application that is rolled out between two jobs, and crashes on every node", () => {
  it("does not stop the resumed hop", async () => {
    const { stack, request } = await arrange(() => ({ rollbackOnFailure: true }));
    stack.at("cordon", 2, () => stack.kill());
    await stack.up(request);
    stack.sim.defects.add({ kind: "pods-crash", app });
    injectObjects(stack.sim, [deployment({ name: app })]);
    await stack.wait(hourMs);
    const { code, text } = await stack.up(request);
    assert.equal(code, "done", text);
  });
});

describe("seeded upgrades with a late fault or an innocent event", () => {
  // In 367, a run is killed after it has moved every replica to a changed node.
  for (const seed of [1, 2, 3, 4, 367]) it(`seed ${seed}`, () => runLateFaultSeed(seed));
  for (const seed of [1, 2, 3]) it(`drawn seed ${seed}`, () => runDrawnSeed(seed));
});
