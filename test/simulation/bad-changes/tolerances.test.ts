import assert from "node:assert/strict";
import { reconcileAfter } from "../../../simulator/cluster/internals";
import type {
  ContainerProgram,
  ContainerStart,
} from "../../../simulator/cluster/kubernetes/container-programs";
import { sample } from "../../support/sample";
import { versions } from "../cases/existing-stack";
import { countReverts } from "../reference-clusters/untidy/run-untidy";
import { withConfigCommands } from "../runner/config-commands";
import {
  type ApplicationStack,
  crash,
  hourMs,
  isNew,
  minuteMs,
  onNewTalos,
  type Shape,
  stackWithApplications,
} from "./applications";
import { cordonedNodes } from "./breakages";
import { byHand } from "./operator";
import { firstRemedy } from "./promises/remedy";

const containers = [
  { name: "app", image: "registry.k8s.io/pause:3.10", readinessProbe: { tcpSocket: { port: 80 } } },
];

function pinnedTo(node: string) {
  return { containers, nodeSelector: { "kubernetes.io/hostname": node } };
}

function scaleTo({ store }: ApplicationStack, replicas: number): void {
  const live = store.get("Deployment", "default", "app") ?? assert.fail();
  store.update({ ...live, spec: { ...(live.spec as object), replicas } });
}

function restartPods(stack: ApplicationStack): void {
  for (const { metadata } of stack.pods())
    byHand(stack, () => stack.sim.kubernetes.delete("Pod", "default", metadata.name));
}

describe("a job that is cancelled after a reboot", () => {
  it("verifies that node, and returns it to service", async () => {
    const stack = await stackWithApplications("3+0");
    stack.at("ready", 1, () => stack.clock.after(1_000, stack.interrupt));
    assert.equal((await stack.nextJob()).code, "RUN_STOPPED");
    assert.deepEqual([stack.changed().length, cordonedNodes(stack)], [1, []]);
  });
});

describe("a pod that fails on the new Talos, ten hours after a job was cancelled", () => {
  /** The job is cancelled once this many nodes have the new Talos. The application is scaled to zero until later. */
  async function afterLateFailure(shape: Shape, nodes: number, { isPinned = false } = {}) {
    const stack = await stackWithApplications(shape);
    stack.add("Deployment", "app", 0, { containers });
    stack.program("app", { behave: onNewTalos(crash) });
    await stack.wait(hourMs);
    // After the last node, a cancelled job would still finish.
    const stop = nodes < stack.names.length ? stack.interrupt : stack.kill;
    stack.at("ready", nodes, () => stack.clock.after(1_000, stop));
    assert.notEqual((await stack.up(stack.request)).code, "done");
    const [changed = ""] = stack.changed();
    if (isPinned) {
      const live = stack.store.get("Deployment", "default", "app") ?? assert.fail();
      const spec = JSON.stringify(live.spec).replace(
        '"containers":',
        `"nodeSelector":{"kubernetes.io/hostname":"${changed}"},"containers":`,
      );
      stack.store.update({ ...live, spec: JSON.parse(spec) as unknown });
    }
    await stack.wait(10 * hourMs);
    scaleTo(stack, 1);
    await stack.wait(hourMs);
    assert.deepEqual([stack.ready(), stack.changed().length], [0, nodes]);
    stack.lines.length = 0;
    return { ...stack, reverts: countReverts(stack.sim) };
  }

  it("is tried on an unchanged node, and the release goes back", async () => {
    const stack = await afterLateFailure("3+0", 2);
    assert.equal((await stack.nextJob()).code, "ROLLED_BACK");
    assert.deepEqual([stack.ready(), stack.changed()], [1, []]);
  });

  it("stops every job without a rollback if it is pinned, until it is fixed", async () => {
    const stack = await afterLateFailure("3+0", 1, { isPinned: true });
    for (const job of [1, 2])
      assert.equal((await stack.nextJob()).code, "CHANGED_NODE_UNHEALTHY", `job ${job}`);
    assert.deepEqual([stack.changed().length, stack.reverts.talos], [1, 0]);
    scaleTo(stack, 0);
    assert.equal((await stack.nextJob()).code, "done");
  });

  it("recovers with the printed way back if it is pinned", async () => {
    const stack = await afterLateFailure("3+0", 1, { isPinned: true });
    const { text } = await stack.nextJob();
    const edited = withConfigCommands(stack.request, firstRemedy(text).join("\n"));
    assert.equal((await stack.nextJob(edited)).code, "done");
    await stack.wait(minuteMs);
    assert.deepEqual([stack.ready(), stack.changed()], [1, []]);
  });

  for (const [shape, nodes] of [
    ["1+0", 1],
    ["3+0", 3],
  ] as const)
    it(`is named in a warning if all nodes of ${shape} have changed`, async () => {
      const stack = await afterLateFailure(shape, nodes);
      assert.equal((await stack.nextJob()).code, "done");
      assert.ok(stack.lines.some((line) => line.includes("Deployment default/app")));
      assert.equal(stack.reverts.talos, 0);
    });
});

describe("a pinned pod that was unsteady three hours before the upgrade", () => {
  type Kind = "crashes" | "is unready";
  type Failure = (fails: (start: ContainerStart) => boolean) => Partial<ContainerProgram>;
  const failures: Record<Kind, Failure> = {
    crashes: (fails) => ({
      behave: (start) => (fails(start) ? crash : {}),
      exitsIn: (running) => fails(running) && 2,
    }),
    "is unready": (fails) => ({ failsProbe: fails }),
  };

  /** It fails for a minute then, and again for `forMs` once its node has the new Talos. */
  async function upgradeAfterBlip(earlier: Kind, now: Kind, forMs: number) {
    const stack = await stackWithApplications("3+0");
    const { clock, sim } = stack;
    const blipAt = clock.now() + hourMs;
    let endsAt: number | undefined;
    const blip = failures[earlier](() => clock.now() >= blipAt && clock.now() < blipAt + minuteMs);
    const fault = failures[now]((start) => {
      if (!isNew(start)) return false;
      if (endsAt === undefined && forMs < Infinity) reconcileAfter(sim, forMs);
      return clock.now() < (endsAt ??= clock.now() + forMs);
    });
    const active = (start: ContainerStart) => (isNew(start) ? fault : blip);
    stack.add("Deployment", "app", 1, pinnedTo(stack.host(0)));
    stack.program("app", {
      behave: (start) => active(start).behave?.(start) ?? {},
      exitsIn: (running) => active(running).exitsIn?.(running) ?? false,
      failsProbe: (running) => active(running).failsProbe?.(running) ?? false,
    });
    for (const ms of [hourMs, hourMs + minuteMs]) reconcileAfter(sim, ms);
    await stack.wait(3 * hourMs);
    const { code } = await stack.nextJob();
    return [code, stack.ready()];
  }

  for (const [earlier, now] of sample(2, [
    ["is unready", "crashes"],
    ["is unready", "is unready"],
    ["crashes", "crashes"],
    ["crashes", "is unready"],
  ] as const))
    it(`is rolled back if it ${earlier} then, and ${now} for good on the new Talos`, async () => {
      assert.deepEqual(await upgradeAfterBlip(earlier, now, Infinity), ["ROLLED_BACK", 1]);
    });

  for (const kind of ["is unready", "crashes"] as const)
    it(`is waited for if it ${kind} again, for 20 minutes`, async () => {
      assert.deepEqual(await upgradeAfterBlip(kind, kind, 20 * minuteMs), ["done", 1]);
    });
});

describe("a kubelet under which a surged application cannot start", () => {
  const kubernetesVersion = "1.35.5";

  for (const host of sample(2, [0, 1, 2]))
    it(`goes back with the printed commands, if the pod runs on node ${host + 1}`, async () => {
      const stack = await stackWithApplications("3+0", { kubernetesVersion });
      // The run takes a node with a last replica late, unless every node has one.
      for (const index of [0, 1, 2])
        stack.addOn(stack.host(index), index === host ? "app" : `other-${index}`);
      stack.program("app", {
        cannotStart: ({ node }) => node.kubelet.image.includes(kubernetesVersion),
      });
      const { text } = await stack.nextJob();
      const edited = withConfigCommands(stack.request, firstRemedy(text).join("\n"));
      assert.equal(edited["kubernetesVersion"], versions.kubernetesVersion, text);
      assert.equal((await stack.nextJob(edited)).code, "done");
      restartPods(stack);
      await stack.wait(15 * minuteMs);
      assert.equal(stack.ready(), 1);
    });
});

describe("a pinned application that cannot restart, whatever its node runs", () => {
  it("can be fixed right after the rollback that has not helped", async () => {
    const stack = await stackWithApplications("1+2");
    let isBroken = false;
    stack.add("Deployment", "app", 1, pinnedTo(stack.host(0)));
    stack.program("app", { behave: () => (isBroken ? crash : {}) });
    await stack.wait(minuteMs);
    isBroken = true;
    assert.equal((await stack.nextJob()).code, "ROLLBACK_DID_NOT_HELP");
    assert.deepEqual(cordonedNodes(stack), []);
    isBroken = false;
    restartPods(stack);
    await stack.wait(minuteMs);
    assert.equal(stack.ready(), 1);
    assert.equal((await stack.nextJob()).code, "done");
  });
});
