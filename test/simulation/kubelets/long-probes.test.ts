import assert from "node:assert/strict";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { nodeNameOf } from "../../../simulator/cluster/kubernetes/read-objects";
import type { Stack } from "../cases/existing-stack";
import { ordinaryCluster, timeUpgrade, upgrades } from "../ordinary-cluster";

const { kubernetesVersion } = upgrades.patch;
const shape = { workers: 0, hasLongProbes: true };
const probeMs = 150_000;

function kubeletPatches({ logged }: Stack) {
  return logged("apply-configuration").filter(({ detail }) =>
    detail.includes(`/kubelet:v${kubernetesVersion}`),
  );
}

/** Breaks the pod with the long probe under the kubelet that is changed at this position, and then calls `act`. */
function breakUnderKubelet(stack: Stack, position: number, act?: () => void): void {
  const { sim, clock } = stack;
  const listener = (): void => {
    const node = kubeletPatches(stack)[position - 1]?.node;
    if (node === undefined) return;
    sim.listeners.delete(listener);
    const pod = sim.kubernetes
      .list("Pod")
      .find((each) => nodeNameOf(each) === node && /^single-[012]-/.test(each.metadata.name));
    const app = pod?.metadata.labels?.["app"] ?? assert.fail();
    clock.after(0, () => {
      injectDefect(sim, { kind: "kubelet-breaks-pods", app, kubernetesVersion, pods: "all" });
      act?.();
    });
  };
  sim.listeners.add(listener);
}

describe("kubelets whose pods have long probes", () => {
  for (const rollbackOnFailure of [true, false])
    it(`are observed ${rollbackOnFailure ? "together after the first" : "one at a time without rollbackOnFailure"}`, async () => {
      const stack = await ordinaryCluster(shape);
      await timeUpgrade(stack, { kubernetesVersion, rollbackOnFailure });
      const [first = NaN, second = NaN, third = NaN] = kubeletPatches(stack).map(({ at }) => at);
      const isFull = [second - first, third - second, stack.clock.now() - third].map(
        (ms) => ms > probeMs,
      );
      assert.deepEqual(isFull, [true, !rollbackOnFailure, true]);
    });

  it("are rolled back if a probe fails under the last one", async () => {
    const stack = await ordinaryCluster(shape);
    breakUnderKubelet(stack, 3);
    assert.equal((await stack.up({ kubernetesVersion })).code, "ROLLED_BACK");
  });

  it("are observed to the end before a deadline stops the run", async () => {
    const healthy = await ordinaryCluster(shape);
    const started = healthy.clock.now();
    await timeUpgrade(healthy, { kubernetesVersion });
    const runSeconds = Math.round(((kubeletPatches(healthy)[1]?.at ?? NaN) - started) / 1_000) + 15;

    const stack = await ordinaryCluster(shape);
    breakUnderKubelet(stack, 2);
    assert.equal(
      (await stack.up({ kubernetesVersion, timeouts: { runSeconds } })).code,
      "ROLLED_BACK",
    );
    assert.equal(kubeletPatches(stack).length, 2);
  });

  it("are observed by the next job if the run is cancelled after the last change", async () => {
    const stack = await ordinaryCluster(shape);
    breakUnderKubelet(stack, 3, () => stack.clock.after(50_000, stack.interrupt));
    assert.equal((await stack.up({ kubernetesVersion })).code, "RUN_STOPPED");
    assert.equal((await stack.up({ kubernetesVersion })).code, "ROLLED_BACK");
  });
});
