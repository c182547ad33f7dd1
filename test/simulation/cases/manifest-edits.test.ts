import assert from "node:assert/strict";
import { fieldsOf } from "../../../provider/model/fields";
import { inventoryName } from "../../../simulator/cluster/kubernetes/bootstrap-manifests";
import { setConfigurationValue } from "../../../simulator/cluster/machine-configuration/set-value";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { existingStack, member, type Stack } from "./existing-stack";
import { addOn, configMap, install, liveObject, patchAs, ship } from "./shipped-objects";

const request = { kubernetesVersion: "1.35.4" };
const namespace = "kube-system";
const [shipped, edited] = [btoa("the stock zone"), btoa("the zone of the user")];

function objectWith(kind: string, zone: string, manager?: string): KubernetesObject {
  const managedFields = [{ manager, fieldsV1: { "f:data": { "f:zone": {} } } }];
  const metadata = { namespace, name: "dns", ...(manager && { managedFields }) };
  return { apiVersion: "v1", kind, metadata, data: { zone } };
}

async function editedStack(kind = "ConfigMap"): Promise<Stack> {
  const stack = await existingStack({ controlPlanes: 1 });
  const inline = [{ name: "dns", contents: JSON.stringify(objectWith(kind, shipped)) }];
  setConfigurationValue(stack.node(member), ["cluster", "inlineManifests"], inline);
  stack.sim.kubernetes.create(objectWith(kind, edited, "kubectl-edit"));
  return stack;
}

function zoneOf({ sim }: Stack, kind = "ConfigMap"): unknown {
  return fieldsOf(sim.kubernetes.get(kind, namespace, "dns")?.data)["zone"];
}

async function killedAfterReset(): Promise<Stack> {
  const stack = await editedStack();
  stack.sim.listeners.add(function killOnce(): void {
    if (zoneOf(stack) !== shipped) return;
    stack.sim.listeners.delete(killOnce);
    stack.kill();
  });
  assert.equal((await stack.up(request)).code, "killed");
  await stack.wait(3_600_000);
  assert.equal(zoneOf(stack), shipped);
  return stack;
}

const annotation = "talos-upgrade.pulumi.com/manifest-edits";

function leaseWithEdits({ sim }: Stack): KubernetesObject | undefined {
  return sim.kubernetes.list("Lease").find(({ metadata }) => metadata.annotations?.[annotation]);
}

describe("an edited object of Talos' manifests", () => {
  it("has its edit after a Kubernetes upgrade, which prints no value and keeps no copy", async () => {
    const stack = await editedStack();
    assert.equal((await stack.up(request)).code, "done");
    assert.equal(zoneOf(stack), edited);
    assert.equal(leaseWithEdits(stack), undefined);
    assert.ok(!stack.lines.join().includes(edited));
  });

  it("gets its edit back from the run after a kill", async () => {
    const stack = await killedAfterReset();
    assert.ok(!JSON.stringify(leaseWithEdits(stack)).includes(edited));
    assert.equal((await stack.up(request)).code, "done");
    assert.equal(zoneOf(stack), edited);
  });

  it("keeps what an operator has written since the kill", async () => {
    const stack = await killedAfterReset();
    stack.sim.kubernetes.update(objectWith("ConfigMap", "newer", "kubectl-edit"));
    assert.equal((await stack.up(request)).code, "done");
    assert.equal(zoneOf(stack), "newer");
  });

  it("takes no edit that someone else has put on the Lease", async () => {
    const stack = await killedAfterReset();
    const lease = leaseWithEdits(stack) ?? assert.fail();
    const edits = [{ path: ["f:data", "f:zone"], value: "other" }];
    const text = JSON.stringify([
      { apiVersion: "v1", kind: "ConfigMap", namespace, name: "dns", edits },
    ]);
    const annotations = { ...lease.metadata.annotations, [annotation]: text };
    stack.sim.kubernetes.update({ ...lease, metadata: { ...lease.metadata, annotations } });
    assert.equal((await stack.up(request)).code, "done");
    assert.equal(zoneOf(stack), shipped);
  });

  it("stops the run before upgrade-k8s if a Secret is edited after the preflight checks", async () => {
    const stack = await editedStack("Secret");
    const { kubernetes, listeners } = stack.sim;
    kubernetes.update(objectWith("Secret", shipped, "talos"));
    listeners.add(function editOnce(): void {
      if (stack.logged("etcd-snapshot").length === 0) return;
      listeners.delete(editOnce);
      kubernetes.update(objectWith("Secret", edited, "kubectl-edit"));
    });
    assert.equal((await stack.up(request)).code, "MANIFEST_EDITS_AT_RISK");
    assert.equal(zoneOf(stack, "Secret"), edited);
    assert.deepEqual(stack.logged("apply-configuration"), []);
  });

  it("refuses the upgrade if it is a Secret, until it is named", async () => {
    const stack = await editedStack("Secret");
    const entry = "reset-manifest:Secret/kube-system/dns";
    const { code, text } = await stack.up(request);
    assert.equal(code, "manifest-overwritten");
    assert.ok(text.includes(entry) && !text.includes(edited), text);
    assert.deepEqual(stack.logged("apply-configuration"), []);
    assert.equal((await stack.up({ ...request, allow: [entry] })).code, "done");
    assert.equal(zoneOf(stack, "Secret"), shipped);
  });
});

describe("an object that Talos no longer ships, with prune-manifests", () => {
  for (const [manager, isKept] of [
    ["talos", false],
    ["helm-controller", true],
  ] as const)
    it(`is ${isKept ? "kept" : "deleted"} if ${manager} manages it`, async () => {
      const stack = await existingStack({ controlPlanes: 1 });
      const { kubernetes } = stack.sim;
      const inventory = kubernetes.get("ConfigMap", namespace, inventoryName) ?? assert.fail();
      kubernetes.update({ ...inventory, data: { "kube-system_dns__ConfigMap": "" } });
      kubernetes.create(objectWith("ConfigMap", shipped, manager));
      assert.equal((await stack.up({ ...request, allow: ["prune-manifests"] })).code, "done");
      assert.equal(zoneOf(stack) !== undefined, isKept);
    });
});

describe("what others have added to the objects of Talos' manifests", () => {
  const allow = ["control-plane-downtime"];
  const labels = { "pod-security.kubernetes.io/enforce": "privileged", empty: "" };
  const secret = { ...configMap("own", { a: shipped }), kind: "Secret" };

  for (const [from, to] of [
    ["1.12.6", "1.12.6"],
    ["1.12.6", "1.13.0"],
    ["1.13.0", "1.13.0"],
  ] as const)
    it(`survives two Kubernetes hops, from Talos ${from} to ${to}`, async () => {
      const { sim, up } = await existingStack(
        { controlPlanes: 1, talosVersion: from },
        { talosVersion: from },
      );
      const hostAliases = [{ ip: "192.0.2.53", hostnames: ["dns.example"] }];
      const patches = new Map<KubernetesObject, object>([
        [
          { apiVersion: "v1", kind: "Namespace", metadata: { name: "own" } },
          { metadata: { labels } },
        ],
        [secret, { metadata: { labels } }],
        [configMap("own", { a: "a" }), { data: { b: "b" } }],
        [
          addOn({ image: "quay.io/a:1" }),
          { spec: { template: { metadata: { labels }, spec: { hostAliases } } } },
        ],
      ]);
      install(sim, [...patches.keys()]);
      for (const [object, patch] of patches) patchAs(sim, "kubectl-patch", object, patch);
      const contents = () =>
        [...patches.keys()]
          .map((each) => liveObject(sim, each))
          .map(({ metadata, spec, data }) => [metadata.labels, spec, data]);
      const before = contents();
      for (const kubernetesVersion of ["1.35.2", "1.35.4"]) {
        const { code, text } = await up({ talosVersion: to, kubernetesVersion, allow });
        assert.equal(code, "done", text);
        assert.deepEqual(contents(), before);
      }
    });

  it("refuses the hop on Talos 1.12 for a Secret's key, and allows it on 1.13", async () => {
    const old = { talosVersion: "1.12.6" };
    const { sim, up } = await existingStack({ ...old, controlPlanes: 1 }, old);
    install(sim, [secret]);
    patchAs(sim, "kubectl-edit", secret, { data: { b: edited } });
    assert.equal((await up({ ...request, allow })).code, "manifest-overwritten");
    assert.equal((await up({ allow })).code, "done");
    assert.equal((await up(request)).code, "done");
    assert.deepEqual(liveObject(sim, secret).data, { a: shipped, b: edited });
  });
});

describe("an add-on that was upgraded with kubectl apply, and has a newer manifest", () => {
  const release = (version: number) => [
    addOn({ image: `quay.io/add-on:${version}.0.0`, args: [`--of-${version}`] }),
    configMap("add-on", { setting: `of-${version}` }),
  ];

  for (const manager of ["kubectl-client-side-apply", "kubectl"])
    it(`is refused until its edits are given up, while a Corefile of ${manager} is kept`, async () => {
      const { sim, up } = await existingStack({ controlPlanes: 1 });
      const corefile = configMap("coredns", { Corefile: "stock" });
      install(sim, [...release(1), corefile]);
      for (const object of release(2)) patchAs(sim, manager, object);
      patchAs(sim, manager, corefile, { data: { Corefile: "own" } });
      ship(sim, [...release(3), corefile]);
      const allow: string[] = [];
      for (const { kind } of release(3)) {
        assert.equal((await up({ ...request, allow })).code, "manifest-overwritten");
        allow.push(`reset-manifest:${kind}/kube-system/add-on`);
      }
      assert.equal((await up({ ...request, allow })).code, "done");
      for (const object of release(3))
        assert.match(JSON.stringify(liveObject(sim, object)), /of-3/);
      assert.deepEqual(liveObject(sim, corefile).data, { Corefile: "own" });
    });
});
