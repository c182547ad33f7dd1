import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { removeWithPods } from "../../../simulator/cluster/defects/workload-defects";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { assertRuns } from "../assertions";
import { simulatedStack } from "../simulated-stack";
import { existingStack, type Stack, worker } from "./existing-stack";
import { addOn, install, patchAs, ship } from "./shipped-objects";
import { shipAddOns } from "../../../simulator/cluster/kubernetes/shipped-add-ons";
import { programContainers } from "../../../simulator/cluster/kubernetes/container-programs";

const request = { kubernetesVersion: "1.35.4" };

/** The lines of a preview that have this finding. */
async function previewed(
  stack: Stack,
  code: string,
  changes: Properties = request,
): Promise<string> {
  stack.lines.length = 0;
  await stack.plan(changes);
  return stack.lines.filter((line) => line.includes(code)).join("\n");
}

function makeWorkerArm({ sim }: Stack): void {
  const node = sim.kubernetes.get("Node", undefined, worker) ?? assert.fail();
  patchAs(sim, "kubelet", node, { metadata: { labels: { "kubernetes.io/arch": "arm64" } } });
}

function definition(
  annotations: Record<string, string>,
  fields: readonly string[],
): KubernetesObject {
  const schema = {
    openAPIV3Schema: { properties: Object.fromEntries(fields.map((name) => [name, {}])) },
  };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: "routes.example.org", annotations },
    spec: {
      group: "example.org",
      scope: "Namespaced",
      names: { kind: "Route", plural: "routes" },
      versions: [{ name: "v1", served: true, storage: true, schema }],
    },
  };
}

describe("what the bootstrap manifests change", () => {
  it("is previewed with both versions, and only if an image changes", async () => {
    const stack = await existingStack({ controlPlanes: 1 });
    install(stack.sim, [addOn({ image: "quay.io/cilium/cilium:v1.17.5" })]);
    assert.equal(await previewed(stack, "manifest-"), "");
    ship(stack.sim, [addOn({ image: "quay.io/cilium/cilium:v1.19.4" })]);
    assert.match(await previewed(stack, "manifest-changes-workload"), /add-on.*1\.17\.5.*1\.19\.4/);
    assert.equal(await previewed(stack, "manifest-", {}), "");
    assert.equal((await stack.up(request)).code, "done");
    assert.equal((await stack.up(request)).code, "same");
  });

  it("includes a Flannel and a kube-proxy that were deleted, but not disabled", async () => {
    const stack = await existingStack({ controlPlanes: 1 });
    for (const set of stack.sim.kubernetes.list("DaemonSet")) removeWithPods(stack.sim, set);
    assert.match(await previewed(stack, "manifest-changes-workload"), /kube-flannel[^]*kube-proxy/);
  });

  it("includes a CRD that goes back, and refuses it if its version says so", async () => {
    const stack = await existingStack({ controlPlanes: 1 });
    install(stack.sim, [definition({ "example.org/bundle-version": "v1.5.0" }, ["rules", "cors"])]);
    ship(stack.sim, [definition({}, ["rules"])]);
    assert.match(
      await previewed(stack, "manifest-version-changed"),
      /routes\.example\.org.*v1\.cors/,
    );
    ship(stack.sim, [definition({ "example.org/bundle-version": "v1.3.0" }, ["rules"])]);
    const { code, text } = await stack.up(request);
    assert.equal(code, "manifest-downgrade");
    assert.match(text, /1\.5\.0.*1\.3\.0/);
  });

  for (const rollbackOnFailure of [true, false])
    it(`is not previewed while they have a CoreDNS that has failed (rollbackOnFailure: ${rollbackOnFailure})`, async () => {
      const stack = await existingStack({ controlPlanes: 1 });
      const isBad = (object: unknown) => JSON.stringify(object).includes("coredns:v9.0.0");
      shipAddOns(stack.sim, () => ({ coredns: "v9.0.0" }));
      programContainers(stack.sim, { selects: isBad, cannotStart: () => true });
      assert.notEqual((await stack.up({ ...request, rollbackOnFailure })).code, "done");
      const next = { kubernetesVersion: "1.35.6", rollbackOnFailure };
      assert.equal(await previewed(stack, "manifest-changes-workload", next), "");
      assert.match(
        await previewed(stack, "manifests-held", next),
        rollbackOnFailure ? /coredns/ : /9\.0\.0 → .*1\.14\.2/,
      );
      assert.equal((await stack.up(next)).code, "done");
      assert.ok(!stack.sim.kubernetes.list("Deployment").some(isBad));
    });

  it("is unknown before an earlier Talos hop, and is checked before Kubernetes changes", async () => {
    const old = { talosVersion: "1.11.5", kubernetesVersion: "1.34.2" };
    const stack = await existingStack(old, old);
    makeWorkerArm(stack);
    const target = { ...request, talosVersion: "1.12.8" };
    assert.match(await previewed(stack, "manifest-changes-unknown", target), /1\.12\.8/);
    assert.equal((await stack.up(target)).code, "MANIFEST_IMAGE_UNUSABLE");
    assertRuns(stack.sim, { ...old, talosVersion: "1.12.8" });
    assert.equal((await stack.up(target)).code, "manifest-image-unusable");

    const fixed = { ...request, talosVersion: "1.12.9" };
    assert.equal((await stack.up({ ...fixed, upgradeType: "os" })).code, "done");
    assert.match(
      await previewed(stack, "manifest-changes-workload", fixed),
      /coredns.*1\.12\.4.*1\.14\.2/,
    );
    assert.equal((await stack.up(fixed)).code, "done");
  });
});

describe("a Kubernetes hop", () => {
  it("keeps the kubelet repository of each node", async () => {
    const stack = await existingStack({ controlPlanes: 1 });
    const repository = "registry.example.org/kubelet";
    injectDefect(stack.sim, { kind: "overridden-kubelet-image", node: worker, repository });
    assert.equal((await stack.up(request)).code, "done");
    assert.deepEqual(
      stack.names.map((name) => stack.node(name).kubelet.image),
      ["ghcr.io/siderolabs/kubelet:v1.35.4", `${repository}:v1.35.4`],
    );
  });

  for (const talosVersion of ["1.10.9", "1.10.5"])
    it(`waits for a worker on Talos 1.9 if the control plane runs ${talosVersion}`, async () => {
      const nodes = [
        { name: "cp", role: "controlplane", talosVersion },
        { name: "worker", role: "worker", talosVersion: "1.9.6" },
      ] as const;
      const { sim, job } = simulatedStack({
        nodes,
        talosVersion: "1.9.6",
        kubernetesVersion: "1.32.4",
        workloads: [],
      });
      const { code, text } = await job({
        talosVersion: "1.10.9",
        kubernetesVersion: "1.32.9",
        allow: ["control-plane-downtime"],
      });
      assert.equal(code, "done", text);
      const actions = sim.log.map(({ action }) => action);
      assert.ok(actions.lastIndexOf("down") < actions.indexOf("apply-configuration"));
    });
});
