import assert from "node:assert/strict";
import semver from "semver";
import { installLoadBalancer } from "../../../../../../simulator/cluster/add-ons/load-balancer";
import { injectDefect } from "../../../../../../simulator/cluster/defects/inject-defect";
import { internalsOf } from "../../../../../../simulator/cluster/internals";
import { imagesOf, nodeNameOf } from "../../../../../../simulator/cluster/kubernetes/read-objects";
import {
  hourMs,
  kubeletStack,
  type KubeletStack,
  old,
  patch,
} from "../../../../../simulation/kubelets/kubelet-stack";
import type { KubernetesObject } from "../../../../../../simulator/cluster/object-store";
import { shipAddOns } from "../../../../../../simulator/cluster/kubernetes/shipped-add-ons";
import { armFault } from "../../../../../../simulator/cluster/faults";
import { operations } from "../../../../../../simulator/cluster/operations";
import { patchAs } from "../../../../../simulation/cases/shipped-objects";

const request = { kubernetesVersion: patch, rollbackOnFailure: true };
const cannotSync = { kind: "proxy-cannot-sync", kubernetesVersion: patch } as const;
const cannotUpdate = {
  kind: "missing-permission",
  verb: "update",
  resource: "daemonsets",
} as const;

function onNewProxy({ sim }: KubeletStack, listener: (pod: KubernetesObject) => void): void {
  internalsOf(sim).store.onChange((kind, { object }) => {
    if (kind === "Pod" && imagesOf(object).join().endsWith(`kube-proxy:v${patch}`))
      listener(object);
  });
}

/** The nodes that have ever had a pod of the new kube-proxy. */
function trackNewProxies(stack: KubeletStack, onFirst?: () => void): ReadonlySet<unknown> {
  const nodes = new Set();
  onNewProxy(stack, (pod) => {
    if (nodes.size === 0 && onFirst) stack.sim.clock.after(0, onFirst);
    nodes.add(nodeNameOf(pod));
  });
  return nodes;
}

function onRefusedUpdate(stack: KubeletStack, act: () => void): void {
  if (stack.lines.some((line) => line.includes("to be suspended"))) act();
  else stack.sim.clock.after(5_000, () => onRefusedUpdate(stack, act));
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

  // With a slow API, a pod can become steady between two reads of one poll.
  for (const ms of [0, 1_500, 3_000])
    it(`keeps one that opens no health port on one node, if a request takes ${ms} ms`, async () => {
      const stack = await kubeletStack({ workers: 0 });
      injectDefect(stack.sim, { ...cannotSync, kind: "proxy-opens-no-port" });
      const reached = trackNewProxies(stack, () =>
        armFault(stack.sim, { kind: "kubernetes-api-slow", ms }),
      );
      assert.equal((await stack.up(request)).code, "ROLLED_BACK");
      assert.equal(reached.size, 1);
      const { metadata } =
        stack.sim.kubernetes.get("DaemonSet", "kube-system", "kube-proxy") ?? assert.fail();
      assert.doesNotMatch(JSON.stringify(metadata), /"talos","operation":"Update"/);
    });

  it("needs no health port if the old one had none, and survives a stale manifest", async () => {
    const stack = await kubeletStack({ workers: 0 });
    for (const kubernetesVersion of [old, patch])
      injectDefect(stack.sim, { kind: "proxy-opens-no-port", kubernetesVersion });
    injectDefect(stack.sim, { kind: "stale-proxy-manifest" });
    const pods = new Set();
    onNewProxy(stack, ({ metadata }) => pods.add(metadata.uid));
    assert.equal((await stack.up(request)).code, "done");
    assert.equal(pods.size, stack.nodes.length);
  });

  it("stays the only one if its restore fails", async () => {
    const stack = await kubeletStack({ workers: 0 });
    injectDefect(stack.sim, cannotSync);
    const reached = trackNewProxies(stack, () =>
      stack.sim.clock.after(220_000, injectDefect(stack.sim, cannotUpdate)),
    );
    assert.notEqual((await stack.up(request)).code, "done");
    assert.equal(reached.size, 1);
  });

  it("is left by a kill, and restored before a run reboots a node", async () => {
    const stack = await kubeletStack({ workers: 0 });
    const reached = trackNewProxies(stack, stack.kill);
    await stack.up(request);
    await stack.wait(hourMs);
    const { code, text } = await stack.up({
      ...request,
      talosVersion: "1.13.6",
      upgradeType: "os",
    });
    assert.equal(code, "done", text);
    assert.equal(reached.size, 1);
    assertRolledOut(stack, old);
  });

  it("is not rolled back for a worker that is switched off during the rollout", async () => {
    const stack = await kubeletStack({ workers: 2 });
    const worker = stack.nodes.at(-1) ?? assert.fail();
    const switchOff = (): void => {
      armFault(stack.sim, { kind: "node-stays-down", node: worker.name });
      operations.reboot(stack.sim, worker, "default");
    };
    // With a new CoreDNS, the run waits for kube-proxy before it starts talosctl.
    shipAddOns(stack.sim, () => ({ coredns: "v9.0.0" }));
    trackNewProxies(stack, switchOff);
    assert.equal((await stack.up(request)).code, "ROLLOUT_FAILED");
    assert.ok(stack.nodes[0]?.machineConfig.includes(`kube-apiserver:v${patch}`));
  });

  it("only stops the run if another writer restores the DaemonSet", async () => {
    const stack = await kubeletStack({ workers: 0 });
    const before =
      stack.sim.kubernetes.get("DaemonSet", "kube-system", "kube-proxy") ?? assert.fail();
    trackNewProxies(stack, () => patchAs(stack.sim, "flux", before, { spec: before.spec }));
    assert.equal((await stack.up(request)).code, "KUBERNETES_NOT_UPGRADED");
    assert.equal((await stack.up(request)).code, "done");
    assertRolledOut(stack, patch);
  });

  it("is replaced by a fixed release without its previous revision", async () => {
    const stack = await kubeletStack({ workers: 0 });
    injectDefect(stack.sim, cannotSync);
    const { code } = await stack.up({ kubernetesVersion: patch, rollbackOnFailure: false });
    assert.equal(code, "ROLLOUT_FAILED");
    for (const { kind, metadata } of stack.sim.kubernetes.list("ControllerRevision"))
      internalsOf(stack.sim).store.delete(kind, metadata.namespace, metadata.name);
    const fixed = semver.inc(patch, "patch") ?? "";
    assert.equal((await stack.up({ kubernetesVersion: fixed })).code, "done");
    assertRolledOut(stack, fixed);
  });

  it("is left by Ctrl-C, and the error says that the rollout is paused", async () => {
    const stack = await kubeletStack({ workers: 0 });
    trackNewProxies(stack, stack.interrupt);
    const { code, text } = await stack.up(request);
    assert.equal(code, "RUN_STOPPED");
    assert.match(text, /Changed so far:.*OnDelete/);
    assert.equal((await stack.up(request)).code, "done");
    assertRolledOut(stack, patch);
  });

  it("is followed by the other nodes before CoreDNS changes", async () => {
    const stack = await kubeletStack({ workers: 6 });
    shipAddOns(stack.sim, () => ({ coredns: "v9.0.0" }));
    const reached = trackNewProxies(stack);
    let reachedBefore: number | undefined;
    internalsOf(stack.sim).store.onChange((kind, { object }) => {
      if (kind === "Pod" && imagesOf(object).join().endsWith("coredns:v9.0.0"))
        reachedBefore ??= reached.size;
    });
    assert.equal((await stack.up(request)).code, "done");
    assert.equal(reachedBefore, stack.nodes.length);
  });

  it("is replaced if its first sync fails by chance, and the upgrade finishes", async () => {
    const stack = await kubeletStack({ workers: 0 });
    const repair = injectDefect(stack.sim, cannotSync);
    const pods = new Set();
    onNewProxy(stack, ({ metadata }) => {
      if (pods.add(metadata.uid).size === 2) repair();
    });
    assert.equal((await stack.up(request)).code, "done");
    assert.equal(pods.size, stack.nodes.length + 1);
    assertRolledOut(stack, patch);
  });

  it("is tried although the first update of the DaemonSet is refused", async () => {
    const stack = await kubeletStack({ workers: 0 });
    injectDefect(stack.sim, cannotSync);
    const permit = injectDefect(stack.sim, cannotUpdate);
    onRefusedUpdate(stack, permit);
    const reached = trackNewProxies(stack);
    assert.equal((await stack.up(request)).code, "ROLLED_BACK");
    assert.equal(reached.size, 1);
  });

  it("is not prepared after Ctrl-C during a retry", async () => {
    const stack = await kubeletStack({ workers: 0 });
    const permit = injectDefect(stack.sim, cannotUpdate);
    onRefusedUpdate(stack, () => {
      stack.interrupt();
      stack.sim.clock.after(5_000, permit);
    });
    assert.equal((await stack.up(request)).code, "RUN_STOPPED");
    assertRolledOut(stack, old);
  });

  it("is skipped with a warning in an upgrade that may not update DaemonSets", async () => {
    const stack = await kubeletStack({ workers: 0 });
    injectDefect(stack.sim, cannotUpdate);
    assert.equal((await stack.up(request)).code, "done");
    assert.match(stack.lines.join("\n"), /kube-proxy is not tried.*daemonsets/);
    assertRolledOut(stack, patch);
  });
});
