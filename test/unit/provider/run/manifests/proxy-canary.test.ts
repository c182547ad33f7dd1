import assert from "node:assert/strict";
import { installLoadBalancer } from "../../../../../simulator/cluster/add-ons/load-balancer";
import { injectDefect } from "../../../../../simulator/cluster/defects/inject-defect";
import { internalsOf } from "../../../../../simulator/cluster/internals";
import { imagesOf, nodeNameOf } from "../../../../../simulator/cluster/kubernetes/read-objects";
import {
  hourMs,
  kubeletStack,
  type KubeletStack,
  old,
  patch,
} from "../../../../simulation/kubelets/kubelet-stack";

const request = { kubernetesVersion: patch, rollbackOnFailure: true };
const cannotSync = { kind: "proxy-cannot-sync", kubernetesVersion: patch } as const;

/** The nodes that have ever had a pod of the new kube-proxy. */
function trackNewProxies({ sim }: KubeletStack, onFirst?: () => void): ReadonlySet<unknown> {
  const nodes = new Set();
  internalsOf(sim).store.onChange((kind, { object }) => {
    if (kind !== "Pod" || !imagesOf(object).join().endsWith(`kube-proxy:v${patch}`)) return;
    if (nodes.size === 0 && onFirst) sim.clock.after(0, onFirst);
    nodes.add(nodeNameOf(object));
  });
  return nodes;
}

function assertRolledOut({ sim }: KubeletStack, version: string): void {
  const daemonSet = JSON.stringify(sim.kubernetes.get("DaemonSet", "kube-system", "kube-proxy"));
  assert.doesNotMatch(daemonSet, /OnDelete|paused-rollout":"true/);
  const images = sim.kubernetes.list("Pod").flatMap(imagesOf).join();
  assert.deepEqual(new Set(images.match(/(?<=kube-proxy:v)[\d.]+/g)), new Set([version]));
}

describe("the first pod of a new kube-proxy", () => {
  for (const replicas of [1, 3])
    it(`keeps one that cannot sync from taking down a Local Service of ${replicas} pods`, async () => {
      const stack = await kubeletStack({ workers: 0, replicas });
      const namespace = stack.pods()[0]?.metadata.namespace ?? "";
      const failedSeconds = installLoadBalancer(stack.sim, {
        namespace,
        name: "shop",
        policy: "Local",
      });
      injectDefect(stack.sim, cannotSync);
      const reached = trackNewProxies(stack);
      assert.equal((await stack.up(request)).code, "ROLLED_BACK");
      assert.deepEqual([failedSeconds(), reached.size], [0, 1]);
      assertRolledOut(stack, old);
    });

  for (const [title, isFaulty, next, code, version] of [
    ["finishes a healthy upgrade", false, request, "done", patch],
    ["finishes it without rollbackOnFailure", false, { kubernetesVersion: patch }, "done", patch],
    ["rolls a faulty one back", true, request, "ROLLED_BACK", old],
    [
      "follows a reverted commit",
      true,
      { kubernetesVersion: old, allow: ["downgrade"] },
      "done",
      old,
    ],
  ] as const)
    it(`is left by a kill, and the next run ${title}`, async () => {
      const stack = await kubeletStack({ workers: 0 });
      if (isFaulty) injectDefect(stack.sim, cannotSync);
      const reached = trackNewProxies(stack, stack.kill);
      assert.equal((await stack.up(request)).code, "killed");
      await stack.wait(hourMs);
      assert.equal(reached.size, 1);
      const result = await stack.up(next);
      assert.equal(result.code, code, result.text);
      assert.equal(reached.size, isFaulty ? 1 : 3);
      assertRolledOut(stack, version);
    });

  it("does not stop an upgrade that may not update DaemonSets", async () => {
    const stack = await kubeletStack({ workers: 0 });
    injectDefect(stack.sim, { kind: "missing-permission", verb: "update", resource: "daemonsets" });
    assert.equal((await stack.up(request)).code, "done");
    assertRolledOut(stack, patch);
  });
});
