import assert from "node:assert/strict";
import { lockAnnotation } from "../../../provider/model/node";
import { injectConfiguration } from "../../../simulator/cluster/defects/configuration-defects";
import { injectChange, injectObjects } from "../../../simulator/cluster/defects/workload-defects";
import { withField } from "../../../simulator/cluster/machine-configuration/layout";
import { persistentConfiguration } from "../../../simulator/cluster/sequences/configuration-work";
import { leaveCluster } from "../../../simulator/cluster/node/join-and-leave";
import { assertRuns } from "../assertions";
import { secret } from "../cases/existing-stack";
import { hourMs, kubeletStack, type KubeletStack, minor, old, patch } from "./kubelet-stack";
import { applyConfiguration } from "../../../simulator/cluster/operations/apply-configuration";

const hooks = { beforeNode: [{ command: ["before"] }], afterNode: [{ command: ["after"] }] };

function uidsOf({ pods }: KubeletStack): readonly unknown[] {
  return pods().map(({ metadata }) => metadata.uid);
}

function gapsBetweenKubelets({ applied }: KubeletStack): readonly number[] {
  const times = applied("kubelet", patch).map(({ at }) => at);
  return times.slice(1).map((at, index) => at - (times[index] ?? NaN));
}

describe("a healthy Kubernetes upgrade", () => {
  for (const [kubelets, kubernetesVersion, isDrained] of [
    [undefined, minor, true],
    [undefined, patch, false],
    ["never", minor, false],
    ["always", patch, true],
  ] as const)
    it(`${isDrained ? "drains and runs" : "neither drains nor runs"} node hooks for ${kubernetesVersion} with drain.kubelets ${kubelets ?? "unset"}`, async () => {
      const stack = await kubeletStack();
      const before = uidsOf(stack);
      const { code, text } = await stack.up({
        kubernetesVersion,
        drain: { kubelets },
        hooks,
      });
      assert.equal(code, "done", text);
      assertRuns(stack.sim, { talosVersion: "1.13.4", kubernetesVersion });
      stack.assertInService();
      assert.equal(uidsOf(stack).filter((uid) => before.includes(uid)).length, isDrained ? 0 : 3);
      assert.equal(stack.commands.length, isDrained ? 12 : 0);
      assert.deepEqual(stack.logged("down"), []);
    });

  it("changes a node's components together for a patch, and all API servers first for a minor", async () => {
    const { up, applied } = await kubeletStack({ workers: 1 });
    await up({ kubernetesVersion: patch });
    assert.equal(applied("kube-apiserver", patch).length, 3);
    assert.deepEqual(applied("kube-scheduler", patch), applied("kube-apiserver", patch));
    await up({ kubernetesVersion: minor });
    const lastServer = applied("kube-apiserver", minor)[2]?.at ?? NaN;
    assert.ok(lastServer < (applied("kube-controller-manager", minor)[0]?.at ?? NaN));
  });

  for (const [controlPlanes, workers] of [
    [1, 0],
    [3, 1],
  ] as const)
    it(`leaves pods that have nowhere to go on ${controlPlanes}+${workers} nodes, despite their PDB`, async () => {
      const stack = await kubeletStack({ controlPlanes, workers });
      const metadata = { name: "shop", namespace: "default" };
      const spec = { minAvailable: 2, selector: { matchLabels: { app: "shop" } } };
      injectObjects(stack.sim, [
        { apiVersion: "policy/v1", kind: "PodDisruptionBudget", metadata, spec },
      ]);
      const before = uidsOf(stack);
      const { code, text } = await stack.up({
        kubernetesVersion: minor,
        drain: { kubelets: "minor", surge: true },
      });
      assert.equal(code, "done", text);
      assert.deepEqual(uidsOf(stack), before);
    });

  it("refuses a drain that a PDB would block, before the control plane changes", async () => {
    const stack = await kubeletStack();
    const metadata = { name: "shop", namespace: "default" };
    const spec = { maxUnavailable: 0, selector: { matchLabels: { app: "shop" } } };
    injectObjects(stack.sim, [
      { apiVersion: "policy/v1", kind: "PodDisruptionBudget", metadata, spec },
    ]);
    const { text } = await stack.up({ kubernetesVersion: minor, drain: { surge: false } });
    assert.match(text, /drain-blocked-by-budget/);
    assert.deepEqual(stack.logged("apply-configuration"), []);
  });

  it("observes the first kubelet for longest, and then changes workers in parallel", async () => {
    const stack = await kubeletStack({ workers: 5, replicas: 5 });
    assert.equal(
      (await stack.up({ kubernetesVersion: patch, workers: { parallel: 3 } })).code,
      "done",
    );
    const [first = 0, ...later] = gapsBetweenKubelets(stack);
    assert.ok(
      first > 60_000 && Math.max(...later) < 45_000 && Math.min(...later) < 2_000,
      [first, later].join(),
    );
  });

  for (const workers of [0, 2])
    it(`soaks once and pauses between kubelets, with ${workers} workers`, async () => {
      const stack = await kubeletStack({ workers });
      await stack.up({
        kubernetesVersion: patch,
        workers: { soakSeconds: 900 },
        drain: { pauseSeconds: 200 },
      });
      const [first = 0, ...later] = gapsBetweenKubelets(stack);
      assert.ok(
        first > 900_000 && later.every((ms) => ms > 200_000 && ms < 900_000),
        [first, later].join(),
      );
    });

  it("does not take outdated machine configurations for a rollback", async () => {
    const stack = await kubeletStack();
    const request = { kubernetesVersion: patch, rollbackOnFailure: true };
    const outdated = new Map(stack.nodes.map((node) => [node, node.machineConfig]));
    stack.onApplied("kubelet", patch, 3, () => {
      for (const [node, yaml] of outdated)
        applyConfiguration(stack.sim, node, { yaml, mode: "auto", dryRun: false });
    });
    assert.equal((await stack.up(request)).code, "VERSIONS_CHANGED");
    await stack.wait(3_600_000);
    const { code, text } = await stack.up(request);
    assert.equal(code, "done", text);
    assert.deepEqual(stack.kubelets(), [patch]);
  });

  it("applies the manifests although the rollout of kube-proxy outlasts talosctl twice", async () => {
    const stack = await kubeletStack({ workers: 9, durations: { podStart: 60_000 } });
    const { code, text } = await stack.up({ kubernetesVersion: patch });
    assert.equal(code, "done", text);
    assert.deepEqual(
      stack.lines.filter((line) => line.includes("--manifests-no-prune")),
      [],
    );
  });

  for (const [component, times, isThatNode] of [
    ["kube-apiserver", 1, false],
    ["kube-proxy", 3, false],
    ["kubelet", 1, false],
    ["kubelet", 1, true],
    ["kubelet", 2, true],
  ] as const)
    it(`continues if an autoscaler removes ${isThatNode ? "that" : "another"} worker at ${component} ${times}`, async () => {
      const stack = await kubeletStack();
      stack.onApplied(component, patch, times, (node) => {
        leaveCluster(stack.sim, stack.node(isThatNode ? node : "demo-worker-3"));
      });
      const { code, text } = await stack.up({ kubernetesVersion: patch, rollbackOnFailure: true });
      assert.equal(code, "done", text);
      assert.equal(stack.sim.nodes.size, 5);
      assertRuns(stack.sim, { talosVersion: "1.13.4", kubernetesVersion: patch });
    });

  it("keeps the kubelet's suffix", async () => {
    const stack = await kubeletStack({ workers: 1 });
    const image = (version: string): string => `ghcr.io/siderolabs/kubelet:v${version}-fat`;
    injectConfiguration(stack.sim, stack.nodes, (yaml) =>
      withField(yaml, ["machine", "kubelet", "image"], image(old)),
    );
    const { code, text } = await stack.up({ kubernetesVersion: patch });
    assert.equal(code, "done", text);
    for (const { kubelet } of stack.nodes) assert.equal(kubelet.image, image(patch));
  });

  it("stops before it would discard a configuration that was staged during the run", async () => {
    const stack = await kubeletStack();
    const node = "demo-control-plane-3";
    stack.onApplied("kubelet", patch, 1, () => stack.stage([node]));
    assert.equal(
      (await stack.up({ kubernetesVersion: patch })).code,
      "STAGED_CONFIGURATION_CHANGED",
    );
    assert.ok(persistentConfiguration(stack.sim, stack.node(node))?.includes(secret));
  });

  it("changes no further kubelet once a node is locked", async () => {
    const stack = await kubeletStack();
    stack.onApplied("kubelet", patch, 1, () =>
      injectChange(
        stack.sim,
        { kind: "Node", name: "demo-control-plane-3" },
        {
          make: ({ metadata }) => (metadata.annotations = { [lockAnnotation]: "debugging" }),
          undo: () => undefined,
        },
      ),
    );
    assert.match((await stack.up({ kubernetesVersion: patch })).text, /NODE_LOCKED/);
    assert.equal(stack.applied("kubelet", patch).length, 1);
  });

  for (const [component, times] of [
    ["kube-apiserver", 2],
    ["kube-proxy", 3],
    ["kubelet", 2],
    ["kubelet", 4],
  ] as const)
    it(`resumes after a kill at ${component} ${times}, and changes nothing twice`, async () => {
      const stack = await kubeletStack({ workers: 1 });
      const request = { kubernetesVersion: patch, rollbackOnFailure: true };
      stack.onApplied(component, patch, times, stack.kill);
      assert.equal((await stack.up(request)).code, "killed");
      await stack.wait(hourMs);
      const { code, text } = await stack.up(request);
      assert.equal(code, "done", text);
      assertRuns(stack.sim, { talosVersion: "1.13.4", kubernetesVersion: patch });
      assert.equal(stack.applied("kubelet", patch).length, 4);
      assert.equal((await stack.up(request)).code, "same");
    });
});
