// Faults that take minutes to show, or that only some nodes have.
import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { setPressure } from "../../../simulator/cluster/defects/node-pressure";
import { cutPodNetwork } from "../../../simulator/cluster/kubernetes/pod-network";
import { addOperator } from "../../../simulator/cluster/reconcile";
import { goDown } from "../../../simulator/cluster/sequences/shutdown";
import type { SimulatedNode } from "../../../simulator/cluster/types";
import { pauseImage } from "../../../simulator/cluster/add-ons/install-objects";
import { cordonedNodes } from "../node-objects";
import {
  type ApplicationStack,
  crash,
  everywhere,
  isNew,
  minuteMs,
  type Shape,
  stackWithApplications,
} from "./applications";
import { byHand } from "./operator";
import { countDown } from "./promises/delay-and-extent";

type NodeRule = (node: SimulatedNode) => boolean;

const hasTalos: NodeRule = (node) => isNew({ node });
const hasKubelet: NodeRule = ({ kubelet }) => kubelet.image.endsWith("1.35.5");
const onlyKubernetes = { talosVersion: "1.13.0", kubernetesVersion: "1.35.5" };
const withProbe = {
  containers: [{ name: "app", image: pauseImage, readinessProbe: { httpGet: { port: 80 } } }],
};

async function open(shape: Shape, settings: Properties = {}) {
  const stack = await stackWithApplications(shape, settings);
  const up = async (more: Properties = {}) => {
    await stack.wait(10 * minuteMs);
    stack.lines.length = 0;
    const began = stack.clock.now();
    const { code } = await stack.up({ ...stack.request, ...more });
    return { code, minutes: (stack.clock.now() - began) / minuteMs };
  };
  const codesOf = async (jobs: number): Promise<readonly (string | undefined)[]> => {
    const codes: (string | undefined)[] = [];
    while (codes.length < jobs) codes.push((await up()).code);
    return codes;
  };
  const select = (holds: NodeRule): readonly string[] =>
    stack.names.filter((name) => holds(stack.node(name)));
  return { ...stack, timedJob: up, codesOf, select };
}

function after({ sim }: Pick<ApplicationStack, "sim">, minutes: number, holds: NodeRule): NodeRule {
  const leftMs = countDown(sim, minutes * minuteMs, holds);
  return (node) => leftMs(node) === 0;
}

function crashOn({ program }: Pick<ApplicationStack, "program">, isBad: NodeRule): void {
  program("app", {
    behave: ({ node }) => (isBad(node) ? crash : {}),
    exitsIn: ({ node }) => isBad(node) && crash.exitsAfter,
  });
}

type Stack = Awaited<ReturnType<typeof open>>;

function keepRebooting(stack: Stack, minutes: number, isBad: NodeRule): void {
  const isDue = after(stack, minutes, (node) => node.isUp && isBad(node));
  const panic = (node: SimulatedNode): void => {
    if (isDue(node)) byHand(stack, () => goDown(stack.sim, node, "power"));
  };
  addOperator(stack.sim, () => {
    for (const node of stack.sim.nodes.values())
      if (isDue(node)) stack.clock.after(1, () => panic(node));
  });
}

describe("a fault that only some changed nodes have", () => {
  async function breakingLastWorkers(settings: Properties = {}) {
    const stack = await open("1+5, two at once", { workers: { parallel: 1 }, ...settings });
    const isBad: NodeRule = (node) => hasTalos(node) && node.name === stack.host(2);
    stack.add("Deployment", "app", 10);
    crashOn(stack, isBad);
    return { ...stack, isBad };
  }

  it("is rolled back, although the workload works on more nodes than it fails on", async () => {
    const stack = await breakingLastWorkers();
    assert.deepEqual(await stack.codesOf(2), ["ROLLED_BACK", "NODE_FELL_BACK_BEFORE"]);
    assert.deepEqual(stack.select(stack.isBad), []);
    assert.equal(stack.ready(), 10);
  });

  it("reaches no further node in later jobs without a rollback", async () => {
    const stack = await breakingLastWorkers({ rollbackOnFailure: false });
    assert.equal((await stack.timedJob()).code, "CHANGE_BREAKS_PODS");
    const boots = stack.boots();
    assert.deepEqual(await stack.codesOf(2), ["CHANGE_BREAKS_PODS", "CHANGE_BREAKS_PODS"]);
    assert.deepEqual(stack.boots(), boots);
  });

  it("is not cleared by the pods of a DaemonSet that have always worked on other changed nodes", async () => {
    const stack = await open("3+3");
    const isBad: NodeRule = (node) => hasTalos(node) && node.name === stack.host(0);
    stack.add("DaemonSet", "app", 0, everywhere);
    crashOn(stack, after(stack, 2, isBad));
    assert.deepEqual(await stack.codesOf(3), [
      "ROLLED_BACK",
      "ROLLED_BACK",
      "NODE_FELL_BACK_BEFORE",
    ]);
    assert.deepEqual(stack.select(isBad), []);
  });

  it("is rolled back if only workers keep rebooting", async () => {
    const stack = await open("3+3");
    keepRebooting(stack, 2.5, (node) => hasTalos(node) && node.role === "worker");
    assert.deepEqual(await stack.codesOf(2), ["ROLLED_BACK", "NODE_FELL_BACK_BEFORE"]);
    assert.deepEqual(stack.changed(), []);
  });

  it("is tested by a rollback if the last comparison finds it", async () => {
    const stack = await open("3+3");
    const isBad: NodeRule = (node) => hasTalos(node) && node.name === stack.host(1);
    stack.add("DaemonSet", "app", 0, { ...withProbe, ...everywhere });
    let isCut = false;
    stack.afterHosts("uncordon", 3, () => (isCut = true));
    cutPodNetwork(stack.sim, (node) => isCut && isBad(node));
    assert.deepEqual(await stack.codesOf(2), ["ROLLED_BACK", "NODE_FELL_BACK_BEFORE"]);
    assert.deepEqual(stack.select(isBad), []);
  });
});

describe("a pod network that a node loses minutes after each boot", () => {
  async function loseAfterBoot(isBad: NodeRule) {
    const stack = await open("3+3", { workers: { soakSeconds: 900 } });
    stack.add("DaemonSet", "app", 0, { ...withProbe, ...everywhere });
    const { bootId } = stack.node(stack.host(0));
    const affects: NodeRule = (node) =>
      node.isUp && node.name === stack.host(0) && node.bootId !== bootId && isBad(node);
    cutPodNetwork(stack.sim, after(stack, 8, affects));
    return stack;
  }

  it("holds the release if it stays after the rollback", async () => {
    const stack = await loseAfterBoot(hasTalos);
    assert.deepEqual(await stack.codesOf(2), ["ROLLED_BACK", "NODE_FELL_BACK_BEFORE"]);
  });

  it("is not watched after the rollback if the node's verification has found it", async () => {
    const stack = await open("3+3");
    stack.add("DaemonSet", "app", 0, { ...withProbe, ...everywhere });
    cutPodNetwork(stack.sim, (node) => hasTalos(node) && node.name === stack.host(0));
    assert.equal((await stack.timedJob()).code, "ROLLED_BACK");
    assert.ok(stack.clock.now() - (stack.logged("uncordon").at(-1)?.at ?? NaN) < minuteMs);
  });

  for (const end of ["kill", "interrupt"] as const)
    it(`holds the release after ${end} in the watch that follows the rollback`, async () => {
      const stack = await loseAfterBoot(hasTalos);
      stack.at("rollback", 1, () => stack.clock.after(10 * minuteMs, stack[end]));
      const [first, ...later] = await stack.codesOf(3);
      assert.equal(first, end === "kill" ? "killed" : "ROLLBACK_UNFINISHED");
      assert.deepEqual(later, ["ROLLED_BACK", "NODE_FELL_BACK_BEFORE"]);
      assert.deepEqual([cordonedNodes(stack.sim), stack.logged("rollback").length], [[], 1]);
    });

  it("holds nothing, and keeps the node out of service, if it is lost again after the rollback", async () => {
    let isBroken = true;
    const stack = await loseAfterBoot(() => isBroken);
    assert.equal((await stack.timedJob()).code, "ROLLBACK_DID_NOT_HELP");
    assert.deepEqual(cordonedNodes(stack.sim), [stack.host(0)]);
    assert.notEqual((await stack.timedJob()).code, "done");
    assert.deepEqual(cordonedNodes(stack.sim), [stack.host(0)]);
    isBroken = false;
    assert.equal((await stack.timedJob()).code, "done");
  });
});

describe("members that keep rebooting", () => {
  // The run then fails in a verification, in a wait for quorum, or with a refusal when it plans again.
  for (const seconds of [45, 60, 75, 120, 180])
    it(`go back if they stay up for ${seconds} s`, async () => {
      const stack = await open("3+3");
      keepRebooting(stack, seconds / 60, hasTalos);
      assert.equal((await stack.codesOf(3)).at(-1), "NODE_FELL_BACK_BEFORE");
      assert.deepEqual(stack.changed(), []);
    });
});

describe("a failure that says nothing about health", () => {
  it("is followed by an examination of the changed nodes", async () => {
    let isFailing = false;
    const hooks = { beforeNode: [{ command: ["prepare"] }] };
    const stack = await stackWithApplications("3+3", { hooks }, 1, {
      commandFails: () => {
        if (isFailing) return false;
        isFailing = stack.changed().length === 5;
        if (isFailing)
          for (const name of stack.changed()) setPressure(stack.sim, name, "Disk", "True");
        return isFailing;
      },
    });
    const relieved = new Set<string>();
    addOperator(stack.sim, () => {
      for (const name of stack.names) {
        if (!isFailing || stack.node(name).isUp || relieved.has(name)) continue;
        relieved.add(name);
        setPressure(stack.sim, name, "Disk", "False");
      }
    });
    assert.equal((await stack.up(stack.request)).code, "ROLLED_BACK");
    assert.deepEqual(stack.changed(), []);
  });
});

describe("a single machine with a fault of its own", () => {
  it("goes back alone if it keeps rebooting, and holds nothing once that has ended", async () => {
    const stack = await open("3+3");
    let isBroken = true;
    keepRebooting(stack, 2, (node) => isBroken && hasTalos(node) && node.name === stack.host(0));
    assert.equal((await stack.timedJob()).code, "ROLLED_BACK");
    assert.ok(stack.changed().length >= 3 && !stack.changed().includes(stack.host(0)));
    isBroken = false;
    assert.equal((await stack.timedJob()).code, "done");
  });

  it("holds the release if the reboots return in the second try", async () => {
    const stack = await open("3+3");
    keepRebooting(stack, 2, (node) => hasTalos(node) && node.name === stack.host(0));
    assert.deepEqual(await stack.codesOf(3), [
      "ROLLED_BACK",
      "ROLLED_BACK",
      "NODE_FELL_BACK_BEFORE",
    ]);
  });

  it("holds nothing if it also reboots without the change", async () => {
    const stack = await open("3+3");
    let isBroken = false;
    stack.afterHosts("uncordon", 1, () => (isBroken = true));
    keepRebooting(stack, 3, (node) => isBroken && node.name === stack.host(0));
    assert.equal((await stack.timedJob()).code, "ROLLBACK_DID_NOT_HELP");
    isBroken = false;
    assert.equal((await stack.timedJob()).code, "done");
  });

  it("does not undo the control plane with its full disk", async () => {
    const stack = await open("3+3", onlyKubernetes);
    let full: string | undefined;
    addOperator(stack.sim, () => {
      if (full !== undefined) return;
      [full] = stack.select(hasKubelet);
      if (full !== undefined) setPressure(stack.sim, full, "Disk", "True");
    });
    assert.equal((await stack.timedJob()).code, "ROLLBACK_DID_NOT_HELP");
    const server = stack.node("demo-control-plane-1").staticPods.get("kube-apiserver");
    assert.ok(server?.image.endsWith("1.35.5"));
    setPressure(stack.sim, full ?? "", "Disk", "False");
    assert.equal((await stack.timedJob()).code, "done");
  });
});

describe("a second try", () => {
  async function withDatabase(hasChange: NodeRule, minutes: number, settings: Properties = {}) {
    const stack = await open("3+3", settings);
    const fault = { isPresent: true };
    stack.add("StatefulSet", "app", 1, { ...withProbe, ...stack.volumeOn(stack.host(0)) });
    crashOn(
      stack,
      after(stack, minutes, (node) => fault.isPresent && hasChange(node)),
    );
    assert.equal((await stack.timedJob()).code, "ROLLED_BACK");
    return { ...stack, fault };
  }

  for (const [part, hasChange, minutes, settings] of [
    ["Talos", hasTalos, 4, {}],
    ["a kubelet", hasKubelet, 2, onlyKubernetes],
  ] as const)
    it(`of ${part} waits for a late fault on its node, before it changes another`, async () => {
      const stack = await withDatabase(hasChange, minutes, settings);
      const before = stack.select(hasChange);
      const reached = new Set<string>();
      addOperator(stack.sim, () => {
        for (const name of stack.select(hasChange)) if (!before.includes(name)) reached.add(name);
      });
      assert.deepEqual(await stack.codesOf(2), ["ROLLED_BACK", "NODE_FELL_BACK_BEFORE"]);
      assert.deepEqual([...reached], [stack.host(0)]);
      assert.equal(stack.ready(), 1);
    });

  it("is watched once, for as long as the plan says", async () => {
    const stack = await withDatabase(hasTalos, 4);
    stack.fault.isPresent = false;
    const { code, minutes } = await stack.timedJob();
    const estimate = Number(/~(\d+) min/.exec(stack.lines.join("\n"))?.[1]);
    assert.equal(code, "done");
    assert.ok(minutes > 8 && minutes < 20, `${minutes} minutes`);
    assert.ok(Math.abs(estimate - minutes) < 4, `${estimate} and ${minutes} minutes`);
  });

  it("stops at a deadline, and is resumed by the next job", async () => {
    const stack = await withDatabase(hasTalos, 4);
    const stopped = await stack.timedJob({ timeouts: { runSeconds: 180 } });
    assert.equal(stopped.code, "RUN_STOPPED");
    assert.ok(stopped.minutes < 4, `${stopped.minutes} minutes`);
    assert.ok(stack.changed().includes(stack.host(0)));
    assert.equal((await stack.up(stack.request)).code, "ROLLED_BACK");
    assert.equal((await stack.timedJob()).code, "NODE_FELL_BACK_BEFORE");
  });
});

describe("a workload that first meets a release on the last node", () => {
  async function exitingAfter(shape: Shape, seconds: number, settings: Properties = {}) {
    const stack = await open(shape, settings);
    stack.add("Deployment", "app", 2);
    stack.program("app", { behave: (start) => (isNew(start) ? { exitsAfter: seconds } : {}) });
    return stack;
  }

  for (const [shape, seconds, workers] of [
    ["3+1", 20, {}],
    ["1+0", 90, {}],
    ["3+1", 280, { soakSeconds: 600 }],
  ] as const)
    it(`fails the run on ${shape} nodes if it exits after ${seconds} s, with ${JSON.stringify(workers)}`, async () => {
      const stack = await exitingAfter(shape, seconds, { workers });
      assert.equal((await stack.timedJob()).code, "ROLLED_BACK");
    });

  it("is still watched by the job that follows a stop", async () => {
    const stack = await exitingAfter("3+1", 100);
    stack.afterHosts("uncordon", 1, stack.endJob);
    assert.equal((await stack.timedJob()).code, "RUN_STOPPED");
    assert.equal((await stack.up(stack.request)).code, "ROLLED_BACK");
  });

  /** From the return of the last node to the end of the job. */
  async function lastMinutes(stack: Stack): Promise<number> {
    assert.equal((await stack.timedJob()).code, "done");
    return (stack.clock.now() - (stack.logged("uncordon").at(-1)?.at ?? 0)) / minuteMs;
  }

  it("costs two minutes, however many there are", async () => {
    const stack = await open("3+1");
    for (const name of ["a", "b", "c"]) stack.add("Deployment", name, 1);
    const minutes = await lastMinutes(stack);
    assert.ok(minutes >= 2 && minutes < 3, `${minutes} minutes`);
  });

  it("costs nothing if it may fail", async () => {
    const stack = await open("3+1", { allow: ["lose-workload:default/app@1.13.4"] });
    stack.add("Deployment", "app", 1);
    assert.ok((await lastMinutes(stack)) < 1);
  });

  it("costs nothing if it has moved to a changed node earlier", async () => {
    const stack = await open("3+3");
    stack.add("Deployment", "app", 3);
    assert.ok((await lastMinutes(stack)) < 1);
  });
});
