import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { installClusterAutoscaler } from "../../../simulator/cluster/add-ons/autoscalers";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import {
  barePod,
  deployment,
  injectObjects,
} from "../../../simulator/cluster/defects/workload-defects";
import { emptySchematic } from "../../../simulator/cluster/factory/registry";
import { armFault } from "../../../simulator/cluster/faults";
import { operations } from "../../../simulator/cluster/operations";
import { existingStack, member, type Stack, worker } from "../cases/existing-stack";
import { badVersion, breakages, cordonedNodes } from "./breakages";
import { byHand, removeWorker, rollBackByHand } from "./operator";

const [minute, hour] = [60_000, 3_600_000];
const workers = [worker, "demo-worker-2", "demo-worker-3"];
const timeouts = { verifySeconds: 300, recoverySeconds: 300, healthSeconds: 60 };
const upgrade = {
  talosVersion: badVersion,
  nodes: workers,
  upgradeType: "os",
  timeouts,
  rollbackOnFailure: false,
};
const withRollback = { ...upgrade, rollbackOnFailure: true };
const featureGates = ["machine", "kubelet", "extraConfig", "featureGates"];

const newStack = (talosVersion = "1.13.0") =>
  existingStack({ workers: 3, talosVersion }, { talosVersion });

/** Returns what removes the defect. */
async function breakDaemonSet(stack: Stack, talosVersion = badVersion): Promise<() => void> {
  const repair = injectDefect(stack.sim, { kind: "plugin-crashes", talosVersion });
  await stack.wait(minute);
  return repair;
}

async function brokenStack(talosVersion?: string): Promise<Stack> {
  const stack = await newStack(talosVersion);
  await breakDaemonSet(stack);
  return stack;
}

async function nextJob(stack: Stack, request: Properties): Promise<string | undefined> {
  await stack.wait(hour);
  return (await stack.up(request)).code;
}

/** A DaemonSet that recovers after a rollback earns the version a second try. */
async function failUntilHeld(stack: Stack, request: Properties): Promise<void> {
  for (const attempt of ["first", "second"])
    assert.equal(await nextJob(stack, request), "ROLLED_BACK", attempt);
}

/** Acts while the run waits for the first node, which has booted its new system by then. */
function duringFirstWait(stack: Stack, act: () => void): void {
  stack.at("down", 1, () => stack.clock.after(4 * minute, act));
}

const versionOf = (stack: Stack, name = worker) => stack.node(name).running.talosVersion;
const ownRollbacks = (stack: Stack) =>
  stack.logged("rollback").filter(({ by }) => by === undefined);

describe("an operator who rolls a node back", () => {
  for (const rollbackOnFailure of [false, true])
    it(`during its turn ends the upgrade, with rollbackOnFailure ${rollbackOnFailure}`, async () => {
      const stack = await brokenStack();
      const request = {
        ...upgrade,
        rollbackOnFailure,
        hooks: { afterNode: [{ command: ["after"] }] },
      };
      duringFirstWait(stack, () => rollBackByHand(stack, worker));

      assert.equal((await stack.up(request)).code, "NODE_FELL_BACK");
      assert.equal(await nextJob(stack, request), "NODE_FELL_BACK_BEFORE");

      assert.deepEqual(stack.outcomes, ["NODE_FELL_BACK"]);
      assert.deepEqual(stack.boots(), [0, 0, 0, 2, 0, 0]);
      assert.deepEqual(cordonedNodes(stack), []);
    });

  it("after it has passed ends the upgrade too", async () => {
    const stack = await newStack();
    const request = { ...upgrade, workers: { soakSeconds: 900 } };
    stack.at("uncordon", 1, () =>
      stack.clock.after(5 * minute, () => rollBackByHand(stack, worker)),
    );

    assert.notEqual((await stack.up(request)).code, "done");
    assert.equal(await nextJob(stack, request), "NODE_FELL_BACK_BEFORE");

    assert.equal(versionOf(stack), "1.13.0");
  });

  it("from a new schematic is not followed by a second rollback into that schematic", async () => {
    const stack = await newStack();
    const { schematicId } = stack.node(worker).running;
    let repair = (): void => undefined;
    stack.at(
      "down",
      1,
      () => (repair = armFault(stack.sim, { kind: "kubelet-not-ready", node: worker })),
    );
    duringFirstWait(stack, () => {
      repair();
      rollBackByHand(stack, worker);
    });

    const image = {
      talosVersion: "1.13.0",
      schematicId: emptySchematic,
      allow: ["generic-image:iscsi-tools", "generic-image:util-linux-tools"],
    };
    assert.equal((await stack.up({ ...withRollback, ...image })).code, "NODE_FELL_BACK");

    assert.equal(stack.node(worker).running.schematicId, schematicId);
    assert.deepEqual(ownRollbacks(stack), []);
  });
});

describe("an operator who changes a failed node", () => {
  it("to another version is not followed by a rollback", async () => {
    const stack = await newStack();
    stack.at("down", 1, () => armFault(stack.sim, { kind: "kubelet-not-ready", node: worker }));
    duringFirstWait(stack, () =>
      armFault(stack.sim, { kind: "operator-upgrades", node: worker, talosVersion: "1.13.6" }),
    );

    const { code } = await stack.up({
      ...withRollback,
      timeouts: { ...timeouts, verifySeconds: 900 },
    });

    assert.equal(code, "CHECKS_FAILED");
    assert.equal(versionOf(stack), "1.13.6");
    assert.deepEqual(ownRollbacks(stack), []);
  });

  it("keeps the correction that they have staged", async () => {
    const stack = await newStack();
    const request = { rollbackOnFailure: true, rebootIfStaged: true, timeouts };
    stack.stage(workers, featureGates, { NoSuchGate: true });
    stack.at("down", 2, stack.kill);
    await stack.up(request);
    await stack.wait(hour);

    stack.stage(workers, featureGates, { GracefulNodeShutdown: true });
    await nextJob(stack, request);

    assert.equal(await nextJob(stack, request), "done");
    for (const name of workers)
      assert.match(stack.node(name).machineConfig, /GracefulNodeShutdown/);
  });
});

describe("a contained node that is healthy again", () => {
  async function recoveredStack(changesUuid = false): Promise<Stack> {
    const stack = await brokenStack();
    stack.node(worker).board.changesUuid = changesUuid;
    assert.equal((await stack.up(upgrade)).code, "NODE_HAS_LESS");
    stack.sim.defects.clear();
    byHand(stack, () => operations.reboot(stack.sim, stack.node(worker), "default"));
    await stack.wait(hour);
    assert.deepEqual(cordonedNodes(stack), [worker]);
    return stack;
  }

  it("is released outside the maintenance window, and no other node goes down", async () => {
    const stack = await recoveredStack();
    const maintenanceWindows = [{ days: ["sun"], start: "00:00", end: "02:00" }];

    assert.equal(
      await nextJob(stack, { ...upgrade, maintenanceWindows, onClosedWindow: "wait" }),
      "done",
    );

    assert.deepEqual(cordonedNodes(stack), []);
    assert.deepEqual(stack.boots(), [0, 0, 0, 2, 0, 0]);
  });

  it("is not taken for a replacement if it has a new UUID and has lost its annotations", async () => {
    const stack = await recoveredStack(true);
    const node = stack.sim.kubernetes.get("Node", undefined, worker) ?? assert.fail();
    const registered = { ...node, spec: {}, metadata: { ...node.metadata, annotations: {} } };
    byHand(stack, () => stack.sim.kubernetes.update(registered));

    assert.equal(await nextJob(stack, upgrade), "done");
  });

  it("is released although a blocker refuses the other nodes", async () => {
    const stack = await recoveredStack();
    injectDefect(stack.sim, { kind: "budget-without-disruptions", node: "demo-worker-2" });

    assert.equal(
      await nextJob(stack, { ...upgrade, drain: { surge: false }, __run: { isPreview: false } }),
      "drain-blocked-by-budget",
    );

    assert.deepEqual(cordonedNodes(stack), []);
    assert.deepEqual(stack.boots(), [0, 0, 0, 2, 0, 0]);
  });
});

describe("a rejected change", () => {
  it("stays rejected after its second try, when Cluster Autoscaler removes the nodes that were rolled back", async () => {
    const stack = await newStack();
    injectObjects(stack.sim, [deployment({ name: "shop", replicas: 4 })]);
    await breakDaemonSet(stack);
    installClusterAutoscaler(stack.sim, { minWorkers: 1 });
    const request = {
      ...withRollback,
      nodes: undefined,
      overrides: [{ nodes: stack.names.slice(0, 3), talosVersion: "1.13.0" }],
    };
    assert.equal((await stack.up(request)).code, "ROLLED_BACK");
    assert.equal(await nextJob(stack, request), "ROLLED_BACK");

    assert.equal(await nextJob(stack, request), "NODE_FELL_BACK_BEFORE");

    const installed = stack.logged("installed").map(({ node = "" }) => stack.sim.nodes.has(node));
    assert.deepEqual(installed, [false, false]);
  });

  it("outlasts a contained node and a successful run, until it is accepted", async () => {
    const stack = await newStack();
    const repair = await breakDaemonSet(stack);
    assert.equal((await stack.up(upgrade)).code, "NODE_HAS_LESS");
    removeWorker(stack, worker);
    const request = { ...upgrade, nodes: workers.slice(1) };

    assert.equal(await nextJob(stack, request), "NODE_FELL_BACK_BEFORE");
    assert.equal(await nextJob(stack, { ...request, talosVersion: "1.13.0" }), "done");
    assert.equal(await nextJob(stack, request), "NODE_FELL_BACK_BEFORE");
    repair();
    assert.equal(await nextJob(stack, { ...request, allow: [`retry-fallback:${worker}`] }), "done");

    assert.equal(versionOf(stack, "demo-worker-3"), badVersion);
  });

  for (const guardOnly of [false, true])
    it(`${guardOnly ? "does not follow from a guard" : "follows from a health check"} that failed after a node that is then removed`, async () => {
      const stack = await newStack();
      const [check] = breakages["a health check fails"].arrange().healthChecks;
      const healthChecks = [{ ...check, guardOnly }];
      assert.equal((await stack.up({ ...upgrade, healthChecks })).code, "HEALTH_CHECK_CLOSED");
      removeWorker(stack, worker);

      const code = await nextJob(stack, { ...upgrade, nodes: workers.slice(1) });

      assert.equal(code, guardOnly ? "done" : "NODE_FELL_BACK_BEFORE");
    });

  it("is refused in another image of the same version", async () => {
    const stack = await brokenStack();
    await failUntilHeld(stack, withRollback);

    const code = await nextJob(stack, {
      ...withRollback,
      schematicId: emptySchematic,
      allow: ["generic-image:iscsi-tools", "generic-image:util-linux-tools"],
    });

    assert.equal(code, "NODE_FELL_BACK_BEFORE");
  });

  it("does not block a reboot, and outlasts it", async () => {
    const stack = await brokenStack();
    await failUntilHeld(stack, withRollback);
    stack.stage(workers);

    assert.equal(await nextJob(stack, { rollbackOnFailure: true, rebootIfStaged: true }), "done");
    assert.equal(await nextJob(stack, withRollback), "NODE_FELL_BACK_BEFORE");
  });

  it("is refused when its configuration is staged again after an idle job", async () => {
    const stack = await newStack();
    const request = { rollbackOnFailure: true, rebootIfStaged: true, timeouts };
    stack.stage([worker], featureGates, { NoSuchGate: true });
    assert.equal((await stack.up(request)).code, "ROLLED_BACK");
    assert.equal(await nextJob(stack, request), "done");

    stack.stage([worker], featureGates, { NoSuchGate: true });

    assert.equal(await nextJob(stack, request), "STAGED_CHANGE_REVERTED");
  });

  it("is not accepted by an entry of allow that is left from an earlier version", async () => {
    const stack = await newStack();
    const repair = await breakDaemonSet(stack);
    await failUntilHeld(stack, withRollback);
    repair();
    const accepted = { ...withRollback, allow: [`retry-fallback:${worker}`] };
    assert.equal(await nextJob(stack, accepted), "done");
    const repairAgain = await breakDaemonSet(stack, "1.13.6");
    const later = { ...accepted, talosVersion: "1.13.6" };

    await failUntilHeld(stack, later);
    const { code, text } = await stack.up(later);
    assert.equal(code, "NODE_FELL_BACK_BEFORE");
    repairAgain();
    assert.equal(
      await nextJob(stack, { ...later, allow: text.match(/retry-fallback:[\w.-]*\w/g) }),
      "done",
    );
  });
});

describe("an update of a cluster whose outage is already recorded", () => {
  for (const [request, expected] of [
    [{ rebootRequest: "1" }, "same"],
    [{ rebootRequest: "2" }, "CLUSTER_UNREACHABLE"],
    [{ rebootIfStaged: true }, "CLUSTER_UNREACHABLE"],
  ] as const)
    it(`ends as ${expected} with ${JSON.stringify(request)}`, async () => {
      const created = { rebootRequest: "1", onUnreachable: "warn" };
      const stack = await existingStack({}, created);
      armFault(stack.sim, { kind: "kubernetes-api-away" });
      assert.equal(await nextJob(stack, created), "done");

      assert.equal(await nextJob(stack, { ...request, onUnreachable: "warn" }), expected);
    });
});

describe("downgrade-from in allow", () => {
  const downgrade = { talosVersion: "1.11.5", kubernetesVersion: "1.34.1" };
  const running = { talosVersion: "1.13.0", kubernetesVersion: "1.34.1" };

  it("lets a downgrade pass through the minor in between", async () => {
    const stack = await existingStack(running, running);

    assert.equal((await stack.up({ ...downgrade, allow: ["downgrade-from:1.13.0"] })).code, "done");
  });

  it("permits nothing on a cluster that does not come from that version", async () => {
    const stack = await existingStack(running, running);

    assert.notEqual(
      (await stack.up({ ...downgrade, allow: ["downgrade-from:1.14.2"] })).code,
      "done",
    );

    assert.deepEqual(stack.logged("down"), []);
  });
});

describe("a rollback", () => {
  /** A second worker loses power while the first one fails. Returns once that worker is back. */
  async function leaveOpen(stack: Stack): Promise<void> {
    const node = "demo-worker-3";
    let powerOn = (): void => undefined;
    duringFirstWait(stack, () => {
      powerOn = armFault(stack.sim, { kind: "node-stays-down", node });
      byHand(stack, () => operations.reboot(stack.sim, stack.node(node), "default"));
    });
    assert.equal((await stack.up(withRollback)).code, "ROLLBACK_UNFINISHED");
    powerOn();
    await stack.wait(hour);
  }

  it("is cancelled once its reason is gone, and the upgrade goes on", async () => {
    const stack = await brokenStack();
    await leaveOpen(stack);
    stack.sim.defects.clear();
    byHand(stack, () => operations.reboot(stack.sim, stack.node(worker), "default"));

    assert.equal(await nextJob(stack, withRollback), "ROLLBACK_CANCELLED");
    assert.deepEqual(cordonedNodes(stack), []);
    assert.equal(await nextJob(stack, withRollback), "done");

    assert.deepEqual(ownRollbacks(stack), []);
  });

  it("leaves a machine that has replaced the node", async () => {
    const stack = await brokenStack();
    await leaveOpen(stack);
    armFault(stack.sim, { kind: "operator-replaces-worker", node: worker });
    await stack.wait(hour);
    const before = stack.logged("cordon").length;

    await stack.up(withRollback);

    assert.ok(
      stack
        .logged("cordon")
        .slice(before)
        .every(({ node }) => node !== worker),
    );
    assert.deepEqual(cordonedNodes(stack), []);
  });

  it("does not return to a Talos that no longer supports the cluster's Kubernetes", async () => {
    const stack = await brokenStack("1.12.6");
    await leaveOpen(stack);
    for (const node of stack.names.filter((name) => name !== worker)) {
      armFault(stack.sim, { kind: "operator-upgrades", node, talosVersion: "1.13.6" });
      await stack.wait(10 * minute);
    }
    for (const node of stack.sim.nodes.values()) {
      const yaml = node.machineConfig.replaceAll("v1.35.1", "v1.36.0");
      byHand(stack, () =>
        operations.applyConfiguration(stack.sim, node, { yaml, mode: "no-reboot", dryRun: false }),
      );
      await stack.wait(5 * minute);
    }

    await stack.up({ ...withRollback, kubernetesVersion: "1.36.0" });

    assert.equal(versionOf(stack), badVersion);
    assert.deepEqual(ownRollbacks(stack), []);
  });

  it("is not blocked by a configuration that was staged during the wait", async () => {
    const stack = await brokenStack();
    duringFirstWait(stack, () => stack.stage(workers));

    assert.equal((await stack.up(withRollback)).code, "ROLLED_BACK");

    assert.equal(versionOf(stack), "1.13.0");
  });

  it("holds back a configuration that it has activated, if the node then stays broken", async () => {
    const stack = await brokenStack();
    duringFirstWait(stack, () => stack.stage(workers, featureGates, { NoSuchGate: true }));
    const { code, text } = await stack.up(withRollback);
    assert.equal(code, "ROLLBACK_DID_NOT_HELP");
    removeWorker(stack, worker);

    assert.equal(
      await nextJob(stack, { rebootIfStaged: true, timeouts }),
      "STAGED_CHANGE_REVERTED",
    );
    assert.match(text, /machine\.kubelet/);
  });

  it("that was killed while etcd is down fails the next job", async () => {
    const request = {
      rebootIfStaged: true,
      rollbackOnFailure: true,
      allow: ["control-plane-downtime"],
      timeouts,
      __run: { isPreview: false },
    };
    const stack = await existingStack({ controlPlanes: 1 }, request);
    stack.stage([member], ["cluster", "etcd", "extraArgs"], { "no-such-flag": "true" });
    stack.at("apply-configuration", stack.logged("apply-configuration").length + 1, stack.kill);
    assert.equal((await stack.up(request)).code, "killed");

    assert.equal(await nextJob(stack, request), "CLUSTER_UNREACHABLE");
    assert.equal(await nextJob(stack, request), "CLUSTER_UNREACHABLE");

    byHand(stack, () => operations.reboot(stack.sim, stack.node(member), "default"));
    assert.equal(await nextJob(stack, request), "done");
    assert.deepEqual(cordonedNodes(stack), []);
  });

  it("does not activate a staged change of the Kubernetes version", async () => {
    const stack = await brokenStack();
    const image = "ghcr.io/siderolabs/kubelet:v1.36.0";
    duringFirstWait(stack, () => stack.stage([worker], ["machine", "kubelet", "image"], image));

    assert.equal((await stack.up(withRollback)).code, "ROLLBACK_UNFINISHED");

    assert.deepEqual(ownRollbacks(stack), []);
    assert.deepEqual(cordonedNodes(stack), [worker]);
  });

  it("evicts no pod that the drain settings protect", async () => {
    const stack = await brokenStack();
    duringFirstWait(stack, () =>
      injectObjects(stack.sim, [barePod("notebook", stack.node(worker))]),
    );

    const { code, text } = await stack.up(withRollback);

    assert.equal(code, "ROLLBACK_UNFINISHED");
    assert.match(text, /notebook/);
    assert.ok(stack.logged("evict").every(({ detail }) => !detail?.includes("notebook")));
    assert.deepEqual(cordonedNodes(stack), [worker]);
  });

  it("that is blocked leaves the broken node contained", async () => {
    const stack = await newStack();
    stack.at("uncordon", 1, () =>
      stack.clock.after(3 * minute, () => {
        for (const node of [worker, "demo-control-plane-1"])
          armFault(stack.sim, { kind: "kubelet-not-ready", node });
      }),
    );

    const { code } = await stack.up({ ...withRollback, workers: { soakSeconds: 900 } });

    assert.equal(code, "ROLLBACK_UNFINISHED");
    assert.deepEqual(cordonedNodes(stack), [worker]);
  });
});
