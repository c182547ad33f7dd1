import assert from "node:assert/strict";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { armFault } from "../../../simulator/cluster/faults";
import { programContainers } from "../../../simulator/cluster/kubernetes/container-programs";
import { shipAddOns } from "../../../simulator/cluster/kubernetes/shipped-add-ons";
import { assertRuns } from "../assertions";
import {
  hourMs,
  kubeletStack,
  type KubeletStack,
  minor,
  old,
  patch,
} from "../kubelets/kubelet-stack";
import { readImages } from "./promises/images";

const guarded = { kubernetesVersion: patch, rollbackOnFailure: true };
const [talosVersion, nextTalos] = ["1.13.4", "1.13.6"];
const crash = { exitsAfter: 2, readyAfter: Infinity };

/** Runs the next hourly job. */
async function assertEnds(stack: KubeletStack, request: object, expected: string): Promise<string> {
  await stack.wait(hourMs);
  const { code, text } = await stack.up({ ...guarded, ...request });
  assert.equal(code, expected, text);
  return text;
}

function versionsOf({ sim }: KubeletStack, component: string): readonly string[] {
  const images = [...readImages(sim).values()].filter(({ name }) => name === component);
  return [...new Set(images.map(({ version }) => version))];
}

describe("the turns of the control plane", () => {
  it("give a minor to all API servers before any other component", async () => {
    const stack = await kubeletStack({ workers: 0 });
    await assertEnds(stack, { kubernetesVersion: minor }, "done");
    const times = (component: string) => stack.applied(component, minor).map(({ at }) => at);
    assert.equal(new Set(times("kube-apiserver")).size, 3);
    assert.ok(Math.max(...times("kube-apiserver")) < Math.min(...times("kube-scheduler")));
  });

  it("stop at the first node if etcd degrades", async () => {
    const stack = await kubeletStack({ workers: 0 });
    stack.onApplied("kube-apiserver", patch, 1, () =>
      armFault(stack.sim, { kind: "etcd-learner", node: "demo-control-plane-3" }),
    );
    await assertEnds(stack, {}, "QUORUM_AT_RISK");
    assert.equal(stack.applied("kube-apiserver", patch).length, 1);
  });

  for (const [component, apiServer] of [
    ["kube-apiserver", old],
    ["kube-scheduler", minor],
  ] as const)
    it(`leave the API servers on ${apiServer} after a minor's ${component} has failed`, async () => {
      const stack = await kubeletStack({ workers: 0 });
      injectDefect(stack.sim, { kind: "component-crashes", component, kubernetesVersion: minor });
      await assertEnds(stack, { kubernetesVersion: minor }, "ROLLED_BACK");
      assert.deepEqual(versionsOf(stack, component), [old]);
      assert.deepEqual(versionsOf(stack, "kube-apiserver"), [apiServer]);
    });

  it("are counted, not listed, among the changes of a rollback", async () => {
    const stack = await kubeletStack({ workers: 0 });
    injectDefect(stack.sim, { kind: "proxy-cannot-sync", kubernetesVersion: patch });
    const [changes = ""] =
      /Changed so far:.*/.exec(await assertEnds(stack, {}, "ROLLED_BACK")) ?? [];
    assert.match(changes, /3 nodes/);
    assert.doesNotMatch(changes, /demo-control-plane/);
  });

  it("stay, and the run fails, if an operator exits two minutes after each start", async () => {
    const stack = await kubeletStack({ controlPlanes: 1, workers: 0, replicas: 1 });
    const restart = programContainers(stack.sim, {
      selects: ({ metadata }) => metadata.labels?.["app"] === "shop",
      behave: () => (stack.applied("kube-apiserver", old).length === 0 ? { exitsAfter: 120 } : {}),
    });
    stack.onApplied("kubelet", patch, 1, () => restart());
    const { code, text } = await stack.up(guarded);
    assert.equal(code, "ROLLBACK_DID_NOT_HELP", text);
    assert.ok(text.includes(`config set kubernetesVersion ${old}`), text);
    assert.deepEqual(versionsOf(stack, "kube-apiserver"), [patch]);
  });
});

describe("an old kube-proxy that does not terminate", () => {
  it("is named, and keeps every kubelet from changing", async () => {
    const stack = await kubeletStack({ controlPlanes: 1, workers: 1 });
    armFault(stack.sim, { kind: "pod-stuck-terminating", node: "demo-worker-1" });
    const text = await assertEnds(stack, { rollbackOnFailure: false }, "ROLLOUT_FAILED");
    assert.match(text, /terminating on demo-worker-1/);
    assert.deepEqual(stack.applied("kubelet", patch), []);
  });
});

describe("a CoreDNS that crashes", () => {
  async function afterRollback() {
    const stack = await kubeletStack({ workers: 0 });
    const before = versionsOf(stack, "coredns");
    shipAddOns(stack.sim, (talos) => ({ coredns: talos === talosVersion ? "v7.1.0" : "v7.1.1" }));
    const starts: number[] = [];
    programContainers(stack.sim, {
      selects: ({ spec }) => JSON.stringify(spec).includes("coredns:v7.1.0"),
      behave: () => {
        starts.push(stack.clock.now());
        return crash;
      },
    });
    assert.match(await assertEnds(stack, {}, "ROLLED_BACK"), /coredns.*7\.1\.0/);
    assert.deepEqual(versionsOf(stack, "coredns"), before);
    assert.deepEqual(stack.applied("kubelet", patch), []);
    starts.length = 0;
    return { ...stack, starts };
  }

  it("is installed neither by the same request nor with another Kubernetes", async () => {
    const stack = await afterRollback();
    await assertEnds(stack, {}, "NODE_FELL_BACK_BEFORE");
    for (const kubernetesVersion of ["1.34.4", minor]) {
      await assertEnds(stack, { kubernetesVersion }, "done");
      assertRuns(stack.sim, { talosVersion, kubernetesVersion });
      assert.deepEqual(versionsOf(stack, "kube-proxy"), [kubernetesVersion]);
    }
    assert.deepEqual(stack.starts, []);
  });

  it("is replaced in the first Kubernetes hop after a fixed Talos", async () => {
    const stack = await afterRollback();
    await assertEnds(stack, { talosVersion: nextTalos }, "done");
    await assertEnds(stack, { talosVersion: nextTalos, kubernetesVersion: "1.34.4" }, "done");
    assert.deepEqual([versionsOf(stack, "coredns"), stack.starts], [["7.1.1"], []]);
  });

  it("is tried again once allow names the version", async () => {
    await assertEnds(
      await afterRollback(),
      { allow: [`retry-fallback:${patch}`] },
      "ROLLOUT_FAILED",
    );
  });
});

describe("a rollback that does not help", () => {
  it("is no success if it was requested, and the pods keep crashing", async () => {
    const stack = await kubeletStack({ workers: 0 });
    programContainers(stack.sim, {
      selects: ({ metadata }) => metadata.labels?.["app"] === "shop",
      exitsIn: () => stack.applied("kube-apiserver", patch).length > 0 && 60,
    });
    for (const kubernetesVersion of [patch, old])
      await assertEnds(
        stack,
        { rollbackOnFailure: false, kubernetesVersion },
        "CHANGED_NODE_UNHEALTHY",
      );
  });

  it("is not repeated, and holds nothing", async () => {
    const stack = await kubeletStack({ controlPlanes: 1, workers: 0 });
    for (const [job, expected] of ["ROLLBACK_DID_NOT_HELP", "CHANGED_NODE_UNHEALTHY"].entries()) {
      const fixes = [stack.breakPods()];
      stack.onApplied("kubelet", patch, job + 1, () =>
        fixes.push(stack.breakPods({ kubernetesVersion: old })),
      );
      const { code, text } = await stack.up(guarded);
      assert.equal(code, expected, text);
      for (const fix of fixes) fix();
      await stack.wait(hourMs);
    }
    await assertEnds(stack, {}, "done");
  });

  it("continues from Talos to the Kubernetes hop before it if the system fails, and holds only that", async () => {
    const stack = await kubeletStack({ workers: 0 });
    programContainers(stack.sim, {
      selects: ({ metadata }) => metadata.name.startsWith("kube-proxy"),
      behave: ({ node }) =>
        node.lastDownAt !== undefined && versionsOf(stack, "kube-proxy").includes(patch)
          ? crash
          : {},
    });
    assert.match(await assertEnds(stack, { talosVersion: nextTalos }, "ROLLED_BACK"), /kube-proxy/);
    assertRuns(stack.sim, { talosVersion, kubernetesVersion: old });
    stack.assertInService();
    await assertEnds(stack, { talosVersion: nextTalos }, "NODE_FELL_BACK_BEFORE");
    await assertEnds(stack, { talosVersion: nextTalos, kubernetesVersion: old }, "done");
  });
});
