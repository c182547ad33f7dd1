import assert from "node:assert/strict";
import { armFault } from "../../../../../../simulator/cluster/faults";
import { storedImage } from "../../../../../../simulator/cluster/node/install";
import { kubeletStack, patch } from "../../../../../simulation/kubelets/kubelet-stack";

const proxy = { namespace: "cri", image: `registry.k8s.io/kube-proxy:v${patch}` } as const;
const worker = "demo-worker-1";

describe("pullingKubeProxy", () => {
  for (const fault of [undefined, "pull-fails", "pull-stalls"] as const)
    it(`pulls before the last control-plane node changes, with ${fault ?? "no fault"} on a worker`, async () => {
      const stack = await kubeletStack({ workers: 1 });
      const { sim, nodes } = stack;
      const kubelet = {
        namespace: "system",
        image: `ghcr.io/siderolabs/kubelet:v${patch}`,
      } as const;
      const armAfterKubeletPull = (): void => {
        if (storedImage(stack.node(worker), kubelet) === undefined)
          sim.clock.after(1_000, armAfterKubeletPull);
        else if (fault !== undefined) armFault(sim, { kind: fault, node: worker });
      };
      armAfterKubeletPull();
      let lacking: readonly string[] | undefined;
      stack.onApplied("kube-apiserver", patch, 3, () => {
        lacking = nodes.filter((node) => !storedImage(node, proxy)).map(({ name }) => name);
      });
      const started = sim.clock.now();
      assert.equal((await stack.up({ kubernetesVersion: patch })).code, "done");
      assert.deepEqual(lacking, fault === undefined ? [] : [worker]);
      assert.ok(sim.clock.now() - started < 900_000);
    });
});
