import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { taintedNodes } from "../../../simulator/invariants/conduct";
import { existingStack, type Stack } from "../cases/existing-stack";
import { badVersion, cordonedNodes } from "./breakages";
import { type Arrange, changedNodes, guiltyChanges, workingPods } from "./late-faults";
import {
  addAgent,
  addApplication,
  breakNetwork,
  denyIngress,
  guiltyLosses,
  innocentLosses,
} from "./node-losses";
import { operations } from "../../../simulator/cluster/operations";
import { armFault } from "../../../simulator/cluster/faults";
import { terminatePod } from "../../../simulator/cluster/kubernetes/pods";

const hourMs = 3_600_000;
const workers = ["demo-worker-1", "demo-worker-2", "demo-worker-3"] as const;
const withAgent = guiltyLosses["the pod network is down, and a DaemonSet shows it"];
const withMovedPods =
  guiltyLosses["the pod network is down, and only pods that move there show it"];

/** By default only the workers are upgraded, and a failure stays. The timeouts are the defaults. */
async function arrange(change: Arrange, more: Properties = {}, controlPlanes = 1) {
  const stack = await existingStack({ controlPlanes, workers: 3 });
  const allow = ["control-plane-downtime"];
  const request = {
    talosVersion: badVersion,
    nodes: workers,
    allow,
    rollbackOnFailure: false,
    ...change(stack),
    ...more,
  };
  await stack.wait(120_000);
  return { stack, request };
}

async function assertEnds(stack: Stack, request: Properties, expected: string): Promise<string> {
  const { code, text } = await stack.up(request);
  assert.equal(code, expected, text);
  return text;
}

function moveCoreDnsToControlPlane({ sim, clock }: Stack): undefined {
  for (const node of workers)
    clock.after(60_000, injectDefect(sim, { kind: "human-cordon", node }));
  for (const pod of sim.kubernetes.list("Pod"))
    if (pod.metadata.name.startsWith("coredns")) terminatePod(sim, pod);
}

function assertUndone(stack: Stack): void {
  assert.deepEqual(
    [...changedNodes(stack), ...cordonedNodes(stack), ...taintedNodes(stack.sim)],
    [],
  );
  assert.deepEqual(stack.boots().filter(Boolean), [2]);
}

describe("a release that takes something from a node whose pods stay ready", () => {
  for (const [title, change] of Object.entries(guiltyLosses))
    it(`is rolled back before a second node reboots: ${title}`, async () => {
      const { stack, request } = await arrange(change, { rollbackOnFailure: true });
      // A signal of the node has found it: a workload would get `lose-workload`.
      assert.doesNotMatch(await assertEnds(stack, request, "ROLLED_BACK"), /config set allow/);
      await assertEnds(stack, request, "NODE_FELL_BACK_BEFORE");
      assertUndone(stack);
    });

  for (const controlPlanes of [1, 3])
    it(`is found on the first of ${controlPlanes} control-plane nodes, which has no pod to probe`, async () => {
      const more = { rollbackOnFailure: true, nodes: undefined };
      const { stack, request } = await arrange(withMovedPods, more, controlPlanes);
      await assertEnds(stack, request, "ROLLED_BACK");
      assertUndone(stack);
    });

  for (const [code, outcomes] of [
    ["done", [false, true]],
    ["ROLLED_BACK", [false]],
  ] as const)
    it(`is reported to webhooks as cleared only if it ends without a rollback: ${code}`, async () => {
      const hooks = { afterRun: [{ webhook: "https://chat.example/hook" }] };
      const { stack, request } = await arrange(addAgent, { rollbackOnFailure: true, hooks });
      const repair = breakNetwork(stack);
      const regressions = () => stack.posts.filter((post) => post.includes('"regression"'));
      const poll = () => (regressions().length > 0 ? repair() : stack.clock.after(5_000, poll));
      if (code === "done") poll();
      await assertEnds(stack, request, code);
      assert.deepEqual(
        regressions().map((post) => post.includes('"cleared"')),
        outcomes,
      );
    });

  it("is not excused by a new NetworkPolicy that selects other pods", async () => {
    const more = { rollbackOnFailure: true, nodes: undefined };
    const { stack, request } = await arrange(withMovedPods, more);
    const others = { matchLabels: { app: "other" } };
    stack.at("down", 1, () => stack.clock.after(1, () => denyIngress(stack, others)));
    await assertEnds(stack, request, "ROLLED_BACK");
    assertUndone(stack);
  });

  it("is rolled back on a parallel worker that was still rebooting at the verdict", async () => {
    const more = { rollbackOnFailure: true, workers: { parallel: 2 } };
    const { stack, request } = await arrange(addAgent, more);
    injectDefect(stack.sim, {
      kind: "pod-network-down",
      talosVersion: badVersion,
      node: workers[1],
    });
    armFault(stack.sim, { kind: "boot-slow", node: workers[2], ms: 240_000 });
    await assertEnds(stack, request, "ROLLED_BACK");
    assert.deepEqual(stack.boots(), [0, 1, 2, 2]);
  });

  it("rolls the only control-plane node back, if all pods to probe ran there before its drain", async () => {
    const more = { rollbackOnFailure: true, nodes: undefined };
    const { stack, request } = await arrange(moveCoreDnsToControlPlane, more);
    breakNetwork(stack);
    await assertEnds(stack, request, "ROLLED_BACK");
    assert.deepEqual(stack.boots(), [2, 0, 0, 0]);
  });

  it("moves the pods away, and holds the empty node and the hop until the loss is accepted", async () => {
    const { stack, request } = await arrange(withMovedPods);
    const text = await assertEnds(stack, request, "CHANGE_BREAKS_NODE");
    assert.match(text, /demo-worker-1.*1\.13\.0.*1\.13\.4.*pod \S+\/\S+ on demo-worker-1/s);
    await stack.wait(hourMs);
    await assertEnds(stack, request, "CHANGE_BREAKS_NODE");
    assert.deepEqual(workingPods(stack), [true, true, true, true]);
    assert.deepEqual([changedNodes(stack), cordonedNodes(stack)], [[workers[0]], [workers[0]]]);
    const others = ["accept-loss:pod-network@1.13.3", `accept-loss:link@${badVersion}`];
    await assertEnds(stack, { ...request, allow: others }, "CHANGE_BREAKS_NODE");
    await assertEnds(stack, { ...request, allow: [`overrule:pod-network@${badVersion}`] }, "done");
  });

  it("refuses an acceptance that lacks a known signal or a version", async () => {
    const { stack, request } = await arrange(addAgent);
    for (const entry of ["accept-loss:link", `accept-loss:network@${badVersion}`])
      assert.match(
        (await stack.up({ ...request, allow: [entry] })).text,
        /allow.*accept-loss:link@/,
      );
    assert.deepEqual(changedNodes(stack), []);
  });

  it("continues once the network works again", async () => {
    const { stack, request } = await arrange(addAgent);
    const repair = breakNetwork(stack);
    await assertEnds(stack, request, "CHANGE_BREAKS_NODE");
    repair();
    await assertEnds(stack, request, "done");
    assert.deepEqual([changedNodes(stack), cordonedNodes(stack)], [workers, []]);
  });

  for (const [isFixed, code] of [
    [true, "done"],
    [false, "CHANGE_BREAKS_NODE"],
  ] as const)
    it(`ends with ${code} on the next release, which is ${isFixed ? "fixed" : "broken too"}`, async () => {
      const { stack, request } = await arrange(withAgent);
      await assertEnds(stack, request, "CHANGE_BREAKS_NODE");
      if (!isFixed) injectDefect(stack.sim, { kind: "pod-network-down", talosVersion: "1.13.5" });
      await assertEnds(stack, { ...request, talosVersion: "1.13.5" }, code);
      assert.deepEqual(stack.boots(), isFixed ? [0, 2, 1, 1] : [0, 2, 0, 0]);
    });

  it("stops the next release too, if only pods that move show that it is broken", async () => {
    const { stack, request } = await arrange(withMovedPods);
    await assertEnds(stack, request, "CHANGE_BREAKS_NODE");
    injectDefect(stack.sim, { kind: "pod-network-down", talosVersion: "1.13.5" });
    await assertEnds(stack, { ...request, talosVersion: "1.13.5" }, "CHANGE_BREAKS_NODE");
    assert.deepEqual(stack.boots(), [0, 2, 0, 0]);
  });

  it("takes a new pod as evidence that an emptied node has recovered", async () => {
    const { stack, request } = await arrange(addApplication);
    const repair = breakNetwork(stack);
    await assertEnds(stack, request, "CHANGE_BREAKS_NODE");
    repair();
    addAgent(stack);
    await assertEnds(stack, request, "done");
  });

  for (const nodes of [undefined, workers])
    it(`rolls ${nodes ? "a worker" : "a control-plane node"} back if the API servers are behind a load balancer`, async () => {
      const { stack, request } = await arrange(withAgent, { nodes, rollbackOnFailure: true }, 3);
      injectDefect(stack.sim, { kind: "private-api-servers" });
      await assertEnds(stack, request, "ROLLED_BACK");
      assert.deepEqual(
        workers.filter((name) => changedNodes(stack).includes(name)),
        [],
      );
    });

  it("starts no further hop if the first node fails while the others work", async () => {
    const { stack, request } = await arrange(addAgent, {
      nodes: undefined,
      rollbackOnFailure: false,
    });
    const defect = {
      kind: "pod-network-down",
      talosVersion: badVersion,
      node: workers[0],
    } as const;
    stack.at("down", 4, () => injectDefect(stack.sim, defect));
    await assertEnds(stack, request, "CHANGED_NODE_DEGRADED");
    await assertEnds(stack, { ...request, rebootRequest: "now" }, "CHANGED_NODE_DEGRADED");
    assert.deepEqual(stack.boots(), [1, 1, 1, 1]);
  });

  it("is not cleared by probes that cannot be sent", async () => {
    const { stack, request } = await arrange(withAgent);
    await assertEnds(stack, request, "CHANGE_BREAKS_NODE");
    injectDefect(stack.sim, { kind: "missing-permission", verb: "get", resource: "pods/proxy" });
    await assertEnds(stack, request, "CHANGE_BREAKS_NODE");
  });

  it("lets the operator go back", async () => {
    const { stack, request } = await arrange(withMovedPods);
    await assertEnds(stack, request, "CHANGE_BREAKS_NODE");
    await assertEnds(stack, { allow: [`downgrade-from:${badVersion}`] }, "done");
    assertUndone(stack);
  });

  it("says that a rollback has not brought the network back", async () => {
    const { stack, request } = await arrange(withAgent, { rollbackOnFailure: true });
    const defect = { kind: "pod-network-down", talosVersion: "1.13.0", node: workers[0] } as const;
    stack.at("down", 1, () => injectDefect(stack.sim, defect));
    await assertEnds(stack, request, "ROLLBACK_DID_NOT_HELP");
    assert.deepEqual(cordonedNodes(stack), [workers[0]]);
  });

  it("stops every job, and accuses nobody, if a link fails after the node has passed", async () => {
    const defect = {
      kind: "inventory-lost",
      item: "carrier",
      talosVersion: badVersion,
      afterSeconds: 100,
    } as const;
    const { stack, request } = await arrange(({ sim }) => void injectDefect(sim, defect), {
      rollbackOnFailure: true,
    });
    await assertEnds(stack, request, "CHANGED_NODE_DEGRADED");
    const boots = stack.boots();
    await assertEnds(stack, request, "CHANGED_NODE_DEGRADED");
    assert.deepEqual([stack.boots(), stack.logged("rollback")], [boots, []]);
  });
});

describe("a node that a killed run has changed", () => {
  const faults = { withAgent, withMovedPods, withCrashes: guiltyChanges["an application crashes"] };
  for (const [title, change] of Object.entries(faults))
    it(`is rolled back by the next run: ${title}`, async () => {
      const { stack, request } = await arrange(change, { rollbackOnFailure: true });
      stack.at("down", 1, () => stack.kill());
      await stack.up(request);
      await stack.wait(hourMs);
      await assertEnds(stack, request, "ROLLED_BACK");
      assertUndone(stack);
    });
});

describe("a node that an earlier run has changed", () => {
  const reboot = ({ sim, node }: Stack) => operations.reboot(sim, node(workers[0]), "default");
  for (const [title, rollbackOnFailure, act] of [
    ["that run had planned no rollback", false, () => undefined],
    ["it has rebooted since", true, reboot],
  ] as const)
    it(`is contained, but not rolled back, if ${title}`, async () => {
      const { stack, request } = await arrange(addAgent, { rollbackOnFailure });
      stack.at("cordon", 2, () => stack.kill());
      await stack.up(request);
      act(stack);
      await stack.wait(hourMs);
      breakNetwork(stack);
      await assertEnds(stack, { ...request, rollbackOnFailure: true }, "CHANGE_BREAKS_NODE");
      await assertEnds(stack, { ...request, rollbackOnFailure: true }, "CHANGE_BREAKS_NODE");
      assert.deepEqual([stack.logged("rollback"), cordonedNodes(stack)], [[], [workers[0]]]);
    });
});

describe("what only looks like a loss", () => {
  for (const [title, event] of Object.entries(innocentLosses))
    it(`does not stop the upgrade: ${title}`, async () => {
      const { stack, request } = await arrange(event, {
        rollbackOnFailure: true,
        nodes: undefined,
      });
      await assertEnds(stack, request, "done");
    });
});

describe("the line that names what was not compared", () => {
  function forbidProbePods({ sim, at }: Stack): undefined {
    at("down", 1, () =>
      injectDefect(sim, { kind: "missing-permission", verb: "create", resource: "pods" }),
    );
  }

  for (const [change, count] of [
    [addAgent, 0],
    [forbidProbePods, 1],
  ] as const)
    it(`is printed ${count} times: ${change.name}`, async () => {
      const { stack, request } = await arrange(change);
      await assertEnds(stack, request, "done");
      assert.equal(
        stack.lines.filter((line) => /Not checked: the pod network.*demo-worker-3/.test(line))
          .length,
        count,
      );
    });
});
