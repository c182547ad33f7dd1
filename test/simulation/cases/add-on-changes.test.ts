import assert from "node:assert/strict";
import { hourMs, crash } from "../bad-changes/applications";
import { existingStack, member, type Stack } from "./existing-stack";
import { isPodReady, imagesOf } from "../../../simulator/cluster/kubernetes/read-objects";
import { templateOf, mountedConfigMaps } from "../../../provider/workloads/templates";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { programContainers } from "../../../simulator/cluster/kubernetes/container-programs";
import { patchAs } from "./shipped-objects";
import { internalsOf } from "../../../simulator/cluster/internals";
import { shipAddOns } from "../../../simulator/cluster/kubernetes/shipped-add-ons";
import { documentKinds } from "../../../simulator/cluster/machine-configuration/layout";

const running = { talosVersion: "1.13.14", kubernetesVersion: "1.36.7" };
const onNewTalos = {
  ...running,
  talosVersion: "1.14.7",
  allow: ["control-plane-downtime", "etcd-minor-crossing"],
};
const patch = { ...onNewTalos, kubernetesVersion: "1.36.8", rollbackOnFailure: true };

/** Two nodes on Talos 1.14, whose add-ons are still those of 1.13. */
async function afterTalosMinor(): Promise<Stack> {
  const stack = await existingStack({ controlPlanes: 1, ...running }, running);
  assert.equal((await stack.up(onNewTalos)).code, "done");
  await stack.wait(hourMs);
  return stack;
}

function read({ sim }: Stack, kind: string, name: string): KubernetesObject {
  return sim.kubernetes.get(kind, "kube-system", name) ?? assert.fail(name);
}

/** Pods crash if the text of their images and ConfigMaps matches at their start. */
function crashWith(stack: Stack, pattern: RegExp): void {
  programContainers(stack.sim, {
    selects: ({ metadata }) => metadata.labels?.["tier"] === "node",
    behave: ({ pod }) => {
      const settings = mountedConfigMaps(pod).map((name) => read(stack, "ConfigMap", name).data);
      return pattern.test(JSON.stringify([imagesOf(pod), settings])) ? crash : {};
    },
  });
}

async function assertFlannelRestored(stack: Stack): Promise<void> {
  await stack.wait(hourMs);
  assert.doesNotMatch(
    JSON.stringify(read(stack, "ConfigMap", "kube-flannel-cfg").data),
    /NFTables/,
  );
  const pods = stack.sim.kubernetes
    .list("Pod")
    .filter(({ metadata }) => metadata.name.startsWith("kube-flannel"));
  assert.deepEqual(pods.map(isPodReady), [true, true]);
}

describe("an empty list of search domains", () => {
  for (const domains of ["[]", "[example.org]"])
    it(`is ${domains === "[]" ? "" : "not "}reported before a Kubernetes upgrade with ${domains}`, async () => {
      const stack = await existingStack({ controlPlanes: 1, ...running }, running);
      stack.node(member).machineConfig +=
        `---\napiVersion: v1alpha1\nkind: ResolverConfig\nsearchDomains:\n    domains: ${domains}\n`;
      await stack.plan({ ...running, kubernetesVersion: "1.36.8", __run: { isPreview: true } });
      assert.equal(stack.lines.join().includes("empty-search-domains-dropped"), domains === "[]");
    });
});

describe("the add-ons of Talos 1.14", () => {
  it("are previewed, and kube-proxy restarts once, with the user's fields and none of ours", async () => {
    const stack = await afterTalosMinor();
    const containers = [{ name: "kube-proxy", env: [{ name: "OWN", value: "1" }] }];
    patchAs(stack.sim, "kubectl-edit", read(stack, "DaemonSet", "kube-proxy"), {
      spec: { template: { spec: { containers } } },
    });
    await stack.wait(hourMs);
    await stack.plan({ ...patch, __run: { isPreview: true } });
    assert.match(stack.lines.join("\n"), /kube-proxy \(resources, affinity\).*kube-flannel-cfg/);
    const pods = new Set();
    internalsOf(stack.sim).store.onChange((kind, { object }) => {
      if (kind === "Pod" && imagesOf(object).join().endsWith("kube-proxy:v1.36.8"))
        pods.add(object.metadata.uid);
    });
    assert.equal((await stack.up(patch)).code, "done");
    assert.equal(pods.size, 2);
    const daemonSet = read(stack, "DaemonSet", "kube-proxy");
    assert.match(JSON.stringify(templateOf(daemonSet)), /"OWN".*"100m"/);
    assert.doesNotMatch(JSON.stringify(daemonSet), /OnDelete|pulumi/);
    assert.doesNotMatch(
      JSON.stringify(read(stack, "Lease", "pulumi-talos-upgrade").metadata.annotations),
      /manifest-edits/,
    );
  });

  it("get their previous ConfigMap from the job of a reverted commit", async () => {
    const stack = await afterTalosMinor();
    crashWith(stack, /NFTables/);
    assert.equal((await stack.up({ ...patch, rollbackOnFailure: false })).code, "ROLLOUT_FAILED");
    await stack.wait(hourMs);
    assert.equal((await stack.up(onNewTalos)).code, "done");
    await assertFlannelRestored(stack);
  });

  it("are rolled back if only their ConfigMap has changed", async () => {
    const stack = await afterTalosMinor();
    shipAddOns(stack.sim, () => ({ flannel: "0.28.8" }));
    crashWith(stack, /NFTables/);
    assert.equal((await stack.up(patch)).code, "ROLLED_BACK");
    await assertFlannelRestored(stack);
  });

  it("get their previous ConfigMap from the job after kubectl rollout undo", async () => {
    const stack = await afterTalosMinor();
    const template = { ...templateOf(read(stack, "DaemonSet", "kube-flannel")), $patch: "replace" };
    crashWith(stack, /NFTables/);
    const minor = { ...onNewTalos, kubernetesVersion: "1.37.3", rollbackOnFailure: false };
    assert.equal((await stack.up(minor)).code, "ROLLOUT_FAILED");
    patchAs(stack.sim, "kubectl", read(stack, "DaemonSet", "kube-flannel"), { spec: { template } });
    await stack.wait(hourMs);
    const { code, text } = await stack.up(minor);
    assert.equal(code, "done", text);
    await assertFlannelRestored(stack);
  });

  it("try a new kube-proxy with its new settings", async () => {
    const fresh = { ...running, talosVersion: "1.14.7" };
    const documents = { controlplane: documentKinds, worker: documentKinds };
    const stack = await existingStack({ controlPlanes: 1, documents, ...fresh }, fresh);
    const node = stack.node(member);
    node.machineConfig = node.machineConfig.replace(
      "kind: KubeProxyConfig\n",
      "$&config:\n    syncPeriod: 10s\n",
    );
    crashWith(stack, /kube-proxy:v1\.36\.8(?!.*syncPeriod)/);
    const { code, text } = await stack.up(patch);
    assert.equal(code, "done", text);
  });
});
