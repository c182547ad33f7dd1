import assert from "node:assert/strict";
import { pauseImage } from "../../../simulator/cluster/add-ons/install-objects";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { programContainers } from "../../../simulator/cluster/kubernetes/container-programs";
import { usesHostNetwork } from "../../../simulator/cluster/kubernetes/read-objects";
import { existingStack, type Stack, versions } from "../cases/existing-stack";
import { hourMs, minuteMs, type Shape, stackWithApplications } from "./applications";
import { badVersion, cordonedNodes } from "./breakages";
import { watchSafety } from "./invariants";
import { readImages } from "./promises/images";

// Scenarios that need a step or a setting that the table of promises has no dimension for.

const patch = "1.35.5";
const kubernetes = { ...versions, kubernetesVersion: patch };

function countUpgraded({ sim }: Stack, component: string): number {
  const images = [...readImages(sim).values()].filter(({ name }) => name === component);
  return images.filter(({ version }) => version === patch || version === badVersion).length;
}

/** A command fails while its entry in `fails` returns true. */
async function stackWithChecks(shape: Shape) {
  const fails = new Map<string, () => boolean>();
  const commandFails = (name: string): boolean => fails.get(name)?.() === true;
  const stack = await stackWithApplications(shape, { rollbackOnFailure: true }, 1, {
    commandFails,
  });
  stack.add("Deployment", "app", 3);
  return { ...stack, fails };
}

for (const [component, target] of Object.entries({ Talos: {}, kubelet: kubernetes }))
  describe(`health checks and a new ${component}`, () => {
    it("hold the version after its second try, although a guard failed after the first", async () => {
      const stack = await stackWithChecks("3+0");
      let wasInstalled = false;
      stack.sim.listeners.add(() => (wasInstalled ||= countUpgraded(stack, component) > 0));
      stack.fails.set("smoke", () => countUpgraded(stack, component) > 0);
      stack.fails.set("backup", () => wasInstalled && countUpgraded(stack, component) === 0);
      const healthChecks = [{ command: ["smoke"] }, { command: ["backup"], guardOnly: true }];
      await stack.nextJob({ ...target, healthChecks });
      stack.fails.delete("backup");
      assert.equal((await stack.nextJob({ ...target, healthChecks })).code, "ROLLED_BACK");
      assert.equal(
        (await stack.nextJob({ ...target, healthChecks })).code,
        "NODE_FELL_BACK_BEFORE",
      );
    });

    it("do not blame yesterday's stopped run for today's alert", async () => {
      const stack = await stackWithChecks("3+3");
      const request = {
        ...target,
        drain: { pauseSeconds: 300 },
        healthChecks: [{ command: ["alerts"] }],
      };
      await stack.nextJob({ ...request, timeouts: { runSeconds: 1_500 } });
      const upgraded = countUpgraded(stack, component);
      assert.ok(upgraded > 0 && upgraded < stack.names.length);

      await stack.wait(24 * hourMs);
      const until = stack.clock.now() + hourMs + 15 * minuteMs;
      stack.fails.set("alerts", () => stack.clock.now() < until);
      assert.equal((await stack.nextJob(request)).code, "HEALTH_CHECK_CLOSED");
      assert.equal(countUpgraded(stack, component), upgraded);
      assert.equal((await stack.nextJob(request)).code, "done");
    });
  });

describe("a node that starts no new pod", () => {
  it("is not verified after a rollback, if any reboot has that effect", async () => {
    const stack = await stackWithChecks("3+0");
    programContainers(stack.sim, {
      selects: (pod) => !usesHostNetwork(pod),
      cannotStart: ({ node }) => node.lastDownAt !== undefined,
    });
    const { code, text } = await stack.nextJob();
    assert.notEqual(code, "done");
    const inService = stack.names.filter((name) => !cordonedNodes(stack).includes(name));
    const isAnyBroken = inService.some((name) => stack.node(name).lastDownAt !== undefined);
    assert.ok(code !== "ROLLED_BACK" || !isAnyBroken, text);
  });
});

describe("a Talos that breaks only the last worker's pod network", () => {
  it("is found through a DaemonSet with an HTTP probe", async () => {
    const stack = await stackWithChecks("1+2");
    const readinessProbe = { httpGet: { path: "/", port: 8080 } };
    stack.add("DaemonSet", "target", 0, {
      containers: [{ name: "target", image: pauseImage, readinessProbe }],
    });
    injectDefect(stack.sim, {
      kind: "pod-network-down",
      talosVersion: badVersion,
      node: stack.host(1),
    });
    assert.equal((await stack.nextJob()).code, "ROLLED_BACK");
  });
});

describe("a healthy Kubernetes upgrade", () => {
  for (const kubernetesVersion of [patch, "1.36.3"])
    it(`to ${kubernetesVersion} restarts slow API servers one at a time`, async () => {
      const stack = await existingStack({ workers: 0, durations: { apiServerStart: minuteMs } });
      const checker = watchSafety(stack);
      assert.equal((await stack.up({ kubernetesVersion })).code, "done");
      assert.deepEqual(checker.finish(), []);
    });

  it("finishes although talosctl first applies the old kube-proxy", async () => {
    const stack = await stackWithChecks("1+0");
    injectDefect(stack.sim, { kind: "stale-proxy-manifest" });
    assert.equal((await stack.nextJob(kubernetes)).code, "done");
    assert.equal(countUpgraded(stack, "kube-proxy"), 1);
  });
});
