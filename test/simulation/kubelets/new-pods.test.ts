import assert from "node:assert/strict";
import { isPodReady } from "../../../simulator/cluster/kubernetes/read-objects";
import { hourMs, type KubeletStack, kubeletStack, old, patch } from "./kubelet-stack";
import { addPodPolicy } from "../../../simulator/cluster/kubernetes/pod-policies";

const upgrade = { kubernetesVersion: patch };

/** A pod counts from when it is first ready: any restart of a kubelet resets the readiness of its pods for a moment. */
function watchFewestReady({ sim, pods }: KubeletStack) {
  const started = new Set<unknown>();
  const seen = { fewest: Infinity };
  sim.kubernetes.watch(() => {
    for (const { metadata } of pods().filter(isPodReady)) started.add(metadata.uid);
    const serving = pods().filter(
      ({ metadata }) => started.has(metadata.uid) && !metadata.deletionTimestamp,
    );
    seen.fewest = Math.min(seen.fewest, serving.length);
  });
  return seen;
}

describe("a Kubernetes patch without drains", () => {
  for (const [kind, replicas, workers, fewest] of [
    ["Deployment", 1, 3, 1],
    ["Deployment", 3, 3, 3],
    ["Deployment", 3, 0, 3],
    ["StatefulSet", 3, 3, 2],
  ] as const) {
    const shape = `a ${kind} of ${replicas} on 3+${workers} nodes`;

    it(`is rolled back if its kubelet cannot start the pods of ${shape}`, async () => {
      const stack = await kubeletStack({ kind, replicas, workers });
      const seen = watchFewestReady(stack);
      stack.breakPods({ pods: "new" });
      const { code, text } = await stack.up(upgrade);
      assert.equal(code, "ROLLED_BACK", text);
      assert.ok(stack.applied("kubelet", patch).length <= 2);
      await stack.wait(600_000);
      assert.deepEqual(stack.kubelets(), [old]);
      assert.ok(seen.fewest >= Math.min(fewest, 2), String(seen.fewest));
      stack.assertInService();
    });

    it(`keeps ${fewest} ready of ${shape}, if it is healthy`, async () => {
      const stack = await kubeletStack({ kind, replicas, workers });
      const seen = watchFewestReady(stack);
      assert.equal((await stack.up(upgrade)).code, "done");
      assert.deepEqual([seen.fewest, stack.logged("cordon")], [fewest, []]);
      stack.assertInService();
    });
  }

  for (const [title, shape, drain] of [
    ["a single member", { kind: "StatefulSet", replicas: 1 }, {}],
    ["a single replica without a surge", { replicas: 1 }, { surge: false }],
    ["every pod with drain.kubelets: never", {}, { kubelets: "never" }],
  ] as const)
    it(`leaves ${title} alone`, async () => {
      const stack = await kubeletStack(shape);
      const uids = () => stack.pods().map(({ metadata }) => metadata.uid);
      const before = uids();
      assert.equal((await stack.up({ ...upgrade, drain })).code, "done");
      assert.deepEqual(uids(), before);
      assert.doesNotMatch(stack.lines.join("\n"), /testing the kubelet/);
    });

  for (const kind of ["Deployment", "StatefulSet"] as const)
    it(`leaves a ${kind} alone whose new pods admission would deny`, async () => {
      const stack = await kubeletStack({ kind });
      const policy = { name: "policy.example", namespace: "default", operation: "CREATE" } as const;
      addPodPolicy(stack.sim, { ...policy, validate: () => "the image is not signed" });
      assert.equal((await stack.up(upgrade)).code, "done");
      assert.ok(stack.logged("evict").every(({ detail }) => !detail.startsWith("default/")));
      stack.assertInService();
    });

  it("leaves no additional pod after a kill during its test", async () => {
    const stack = await kubeletStack({ replicas: 1 });
    stack.sim.listeners.add(function killAtSurge() {
      if (stack.pods().length === 1) return;
      stack.sim.listeners.delete(killAtSurge);
      stack.kill();
    });
    assert.equal((await stack.up(upgrade)).code, "killed");
    await stack.wait(hourMs);
    assert.equal((await stack.up(upgrade)).code, "done");
    await stack.wait(60_000);
    stack.assertInService();
  });
});
