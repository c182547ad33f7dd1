import assert from "node:assert/strict";
import { recordAnnotation } from "../../../provider/ports/leases";
import { parseRecord } from "../../../provider/state/run-record";
import { imageVersion } from "../../../simulator/cluster/compatibility";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { internalsOf } from "../../../simulator/cluster/internals";
import { programComponents } from "../../../simulator/cluster/node/component-programs";
import { patchImages } from "../../../simulator/in-process/talosctl/patch";
import { watchSafety } from "../bad-changes/invariants";
import { applyRemedy, firstRemedy } from "../bad-changes/promises/remedy";
import { printStatus } from "../cases/commands";
import { hourMs, type KubeletStack, kubeletStack, minor, old, patch } from "./kubelet-stack";

const [oldTalos, newTalos] = ["1.13.4", "1.13.14"];

/** The second worker that reboots. The first has had its kubelet before Talos. */
function laterWorker(stack: KubeletStack): string | undefined {
  return stack.logged("down")[4]?.node;
}

/** Each first shows on the later worker. */
const faults = {
  "Talos crashes a DaemonSet": (stack: KubeletStack) =>
    stack.at("uncordon", stack.logged("uncordon").length + 1, () =>
      injectDefect(stack.sim, { kind: "pods-crash", app: "shop", talosVersion: newTalos }),
    ),
  "the kubelet fails probes": (stack: KubeletStack, kubernetesVersion: string) =>
    stack.breakPods({ kubernetesVersion, node: laterWorker(stack) ?? "" }),
  "the kubelet does not start": (stack: KubeletStack, version: string) =>
    programComponents(stack.sim, ({ component, image, node }) => {
      const isNew = component === "kubelet" && imageVersion(image) === version;
      return isNew && node.name === laterWorker(stack) ? 0 : Infinity;
    }),
};

/** Fails on a node with both changes. Nothing has tested which of them is the cause. */
async function failUpgrade(fault: keyof typeof faults, kubernetesVersion: string) {
  const stack = await kubeletStack({ kind: "DaemonSet" });
  stack.at("down", 5, () => faults[fault](stack, kubernetesVersion));
  const request = { talosVersion: newTalos, kubernetesVersion, rollbackOnFailure: false };
  const { code, text } = await stack.up(request);
  assert.notEqual(code, "done");
  return { stack, request, text };
}

function recordOf({ sim }: KubeletStack) {
  const lease = internalsOf(sim).store.peek("Lease", "kube-system", "pulumi-talos-upgrade");
  return parseRecord(lease?.metadata.annotations?.[recordAnnotation]);
}

function heldParts(stack: KubeletStack): readonly string[] {
  return recordOf(stack)?.rejected?.map(({ part = "Talos" }) => part) ?? [];
}

async function assertReturns(stack: KubeletStack, request: object, kubelet = old): Promise<void> {
  const { code, text } = await stack.up({ ...request });
  assert.equal(code, "done", text);
  const talos = new Set(stack.nodes.map(({ running }) => running.talosVersion));
  assert.deepEqual([[...talos], stack.kubelets(), heldParts(stack)], [[oldTalos], [kubelet], []]);
  await stack.wait(60_000);
  stack.assertInService();
}

describe("the way back if either Talos or the kubelet may be the cause", () => {
  for (const fault of Object.keys(faults) as (keyof typeof faults)[])
    for (const [version, edit] of [
      [patch, { kubernetesVersion: old }],
      [minor, { upgradeType: "os" }],
    ] as const)
      it(`is one request from Kubernetes ${version}, if ${fault}`, async () => {
        const { stack, request, text } = await failUpgrade(fault, version);
        assert.doesNotMatch(text, /patch machineconfig/);
        const edited = await applyRemedy(stack, request, firstRemedy(text));
        assert.deepEqual(edited, { ...request, ...edit, talosVersion: oldTalos }, text);
        const checker = watchSafety(stack);
        await assertReturns(stack, edited);
        assert.deepEqual(checker.finish(), []);
      });

  for (const version of [patch, minor])
    it(`undoes kubelet ${version} if that has failed before its node's Talos`, async () => {
      const stack = await kubeletStack({ kind: "DaemonSet" });
      programComponents(stack.sim, ({ component, image, node }) => {
        const isNew = component === "kubelet" && imageVersion(image) === version;
        return isNew && node.name === stack.applied("kubelet", version)[4]?.node ? 0 : Infinity;
      });
      const request = {
        talosVersion: newTalos,
        kubernetesVersion: version,
        rollbackOnFailure: false,
      };
      const { text } = await stack.up(request);
      await stack.up(await applyRemedy(stack, request, firstRemedy(text)));
      await stack.wait(60_000);
      assert.deepEqual(stack.kubelets(), [old], text);
      stack.assertInService();
    });

  it("is also a reverted commit, although the minor of Kubernetes stays", async () => {
    const { stack, request } = await failUpgrade("the kubelet fails probes", minor);
    await assertReturns(stack, { ...request, talosVersion: oldTalos, kubernetesVersion: old });
  });

  it("removes an upgradeType under which the previous Kubernetes would be ignored", async () => {
    const { stack, request } = await failUpgrade("the kubelet fails probes", patch);
    const status = await printStatus(stack, { ...request, upgradeType: "os" });
    assert.match(status, /config rm upgradeType &&\n.*set kubernetesVersion/);
  });

  it("names the kubelets in the preview", async () => {
    const { stack, request } = await failUpgrade("the kubelet fails probes", minor);
    const edited = { ...request, talosVersion: oldTalos, upgradeType: "os" };
    const status = await printStatus(stack, edited);
    assert.ok(status.includes(`5 kubelets ${minor} → ${old}`), status);
  });

  for (const reverts of [1, 3])
    it(`continues after a kill at the revert of kubelet ${reverts}`, async () => {
      const { stack, request } = await failUpgrade("Talos crashes a DaemonSet", minor);
      const edited = { ...request, talosVersion: oldTalos };
      stack.onApplied("kubelet", old, reverts, stack.kill);
      assert.equal((await stack.up(edited)).code, "killed");
      await stack.wait(hourMs);
      // The stack still requests the new kubelets, so they are tried again on the previous Talos.
      await assertReturns(stack, edited, minor);
    });

  it("holds nothing after a kill between the reverts of kubelets that have not failed", async () => {
    const { stack, request } = await failUpgrade("the kubelet fails probes", minor);
    const edited = { ...request, talosVersion: oldTalos, upgradeType: "os" };
    stack.onApplied("kubelet", old, 3, stack.kill);
    assert.equal((await stack.up(edited)).code, "killed");
    await stack.wait(hourMs);
    await assertReturns(stack, edited);
  });

  it("begins with the failed node, and no longer counts Kubernetes as verified", async () => {
    const stack = await kubeletStack({ kind: "DaemonSet" });
    const node = "demo-control-plane-1";
    stack.at("down", 5, () => stack.breakPods({ kubernetesVersion: minor, node }));
    const request = { talosVersion: newTalos, kubernetesVersion: minor, rollbackOnFailure: false };
    const { text } = await stack.up(request);
    stack.at("down", stack.logged("down").length + 1, stack.kill);
    await stack.up(await applyRemedy(stack, request, firstRemedy(text)));
    assert.equal(stack.applied("kubelet", old)[0]?.node, node);
    const { to, isVerified } = recordOf(stack)?.hop?.kubernetes ?? {};
    assert.deepEqual([to, isVerified], [minor, undefined]);
  });

  it("reverts no further kubelet if the previous one does not start on the new Talos", async () => {
    const { stack, request } = await failUpgrade("the kubelet fails probes", minor);
    programComponents(stack.sim, ({ component, image, node }) => {
      const isOld = component === "kubelet" && imageVersion(image) === old;
      return isOld && node.running.talosVersion === newTalos ? 0 : Infinity;
    });
    const { code, text } = await stack.up({
      ...request,
      talosVersion: oldTalos,
      upgradeType: "os",
    });
    assert.equal(code, "done", text);
    assert.equal(stack.applied("kubelet", old).length, 1);
  });

  for (const version of [patch, minor])
    it(`follows a revert of kubelet ${version} by hand, which is held but has not failed`, async () => {
      const { stack, request } = await failUpgrade("Talos crashes a DaemonSet", version);
      const kubelet = { image: `ghcr.io/siderolabs/kubelet:v${old}` };
      const node = stack.node(laterWorker(stack) ?? "");
      patchImages(stack.sim, node, JSON.stringify({ machine: { kubelet } }));
      await stack.wait(hourMs);
      const patches = stack.applied("kubelet", version).length;
      const { text } = await stack.up(request);
      assert.deepEqual(heldParts(stack), ["kubelet"]);
      assert.equal(stack.applied("kubelet", version).length, patches);
      const status = await printStatus(stack, request);
      assert.match(
        status,
        new RegExp(`Kubernetes ${version} was rolled back|rolled back from Kubernetes`),
      );
      assert.doesNotMatch(status + text, /Kubernetes [\d.]+ has failed/);
      await assertReturns(stack, await applyRemedy(stack, request, firstRemedy(text)));
    });
});
