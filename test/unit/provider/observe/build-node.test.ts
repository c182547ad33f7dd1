import assert from "node:assert/strict";
import type { Role } from "../../../../provider/model/node";
import {
  buildNode,
  controlPlaneComponents,
  kubeProxyPods,
  readExtensions,
  readSchematic,
} from "../../../../provider/observe/build-node";
import { configurationReader } from "../../../../provider/observe/configuration-reader";
import { readTalosNodeFacts } from "../../../../provider/observe/read-node";
import { buildPod, clusterPorts } from "../../../support/cluster-ports";
import { buildSnapshot } from "../../../support/snapshot-builder";

async function joined(role: Role | undefined, annotations: Record<string, string> = {}) {
  const { talos, kubernetes } = clusterPorts(buildSnapshot());
  const facts = await readTalosNodeFacts(talos, "10.5.1.2", configurationReader(talos));
  const node = (await kubernetes.nodes()).find(({ name }) => name === "demo-worker-1");
  assert.ok(node);
  return buildNode({
    candidate: {
      name: "worker-1.lab",
      address: "10.5.1.2",
      role,
      kubernetes: node,
      problem: undefined,
      isOnlyDiscovered: false,
    },
    facts,
    identity: { nodename: "demo-worker-1", bootId: "boot-2", systemUuid: "uuid-1" },
    kubernetes: { ...node, role: "controlplane", annotations },
    systemPods: await kubernetes.systemPods(),
  });
}

describe("buildNode", () => {
  it("takes the name from Kubernetes and the role from Talos", async () => {
    const node = await joined("worker");
    assert.equal(node.name, "demo-worker-1");
    assert.equal(node.role, "worker");
  });

  it("takes the boot ID and UUID from the identity", async () => {
    const node = await joined("worker");
    assert.deepEqual([node.bootId, node.systemUuid], ["boot-2", "uuid-1"]);
  });

  it("prefers the role in the machine configuration to discovery and labels", async () => {
    assert.equal((await joined(undefined)).role, "worker");
    assert.equal((await joined("controlplane")).role, "worker");
  });

  it("distinguishes our cordon from one by Talos", async () => {
    const ours = await joined("worker", { "talos-upgrade.pulumi.com/cordoned": "false" });
    assert.deepEqual([ours.cordonState, ours.cordonedByTalos], ["false", false]);
    const theirs = await joined("worker", { "talos.dev/cordoned": "true" });
    assert.deepEqual([theirs.cordonState, theirs.cordonedByTalos], [undefined, true]);
    const { cordonedByTalos, cordonedByTalosctl } = await joined("worker", {
      "talos.dev/client-cordoned": "true",
    });
    assert.deepEqual([cordonedByTalos, cordonedByTalosctl], [false, true]);
  });
});

const digest = `sha256:${"ab".repeat(32)}`;

function versionFrom(image: string): string | undefined {
  const pod = buildPod({ component: "kube-apiserver", node: "cp-1", image, ready: true });
  return controlPlaneComponents([pod], "cp-1")[0]?.version;
}

describe("controlPlaneComponents", () => {
  it("reads the tag of images from any registry, pinned or not", () => {
    assert.equal(versionFrom("registry.k8s.io/kube-apiserver:v1.34.1"), "1.34.1");
    assert.equal(versionFrom("registry.local:5000/k8s/kube-apiserver:v1.34.1"), "1.34.1");
    assert.equal(versionFrom(`registry.local:5000/kube-apiserver:v1.34.1@${digest}`), "1.34.1");
    assert.equal(versionFrom("kube-apiserver-arm64:v1.35.0-rc.0"), "1.35.0-rc.0");
  });

  it("omits images without a version", () => {
    assert.equal(versionFrom("registry.local:5000/kube-apiserver"), undefined);
    assert.equal(versionFrom(`registry.k8s.io/kube-apiserver@${digest}`), undefined);
    assert.equal(versionFrom("registry.local/proxy:v9.9.9"), undefined);
  });

  it("takes the component's own image among several", () => {
    const pod = buildPod(
      { component: "kube-apiserver", node: "cp-1", image: "", ready: false },
      {
        images: ["registry.local/audit-forwarder:v2.0.0", "registry.k8s.io/kube-apiserver:v1.34.1"],
      },
    );
    assert.deepEqual(controlPlaneComponents([pod], "cp-1"), [
      { name: "kube-apiserver", version: "1.34.1", ready: false },
    ]);
  });

  it("takes the pods of this node, in a fixed order", () => {
    const pods = ["kube-scheduler", "kube-apiserver", "kube-proxy"].flatMap((component) =>
      ["cp-1", "cp-2"].map((node) =>
        buildPod({ component, node, image: `registry.k8s.io/${component}:v1.34.1`, ready: true }),
      ),
    );
    assert.deepEqual(
      controlPlaneComponents(pods, "cp-2").map(({ name }) => name),
      ["kube-apiserver", "kube-scheduler"],
    );
  });
});

describe("kubeProxyPods", () => {
  const pod = (node: string, version: string, terminating = false) =>
    buildPod(
      {
        component: "kube-proxy",
        node,
        image: `registry.k8s.io/kube-proxy:${version}`,
        ready: true,
      },
      { terminating },
    );

  it("ignores terminating pods", () => {
    assert.deepEqual(
      kubeProxyPods([pod("b", "v1.35.1"), pod("b", "v1.34.1", true), pod("a", "v1.34.1")]).map(
        ({ node, version }) => [node, version],
      ),
      [
        ["a", "1.34.1"],
        ["b", "1.35.1"],
      ],
    );
  });
});

const schematic = {
  name: "schematic",
  version: "ab".repeat(32),
  author: "Image Factory (https://factory.talos.dev)",
};
const tools = { name: "iscsi-tools", version: "v0.2.0", author: "Sidero Labs" };
const agent = { name: "amdgpu", version: "20260101", author: "Sidero Labs" };
// v1.14.0-rc.1 internal/pkg/extensions/kernel_modules.go.
const modules = { name: "modules.dep", version: "6.18.0-talos", author: "Talos Machinery" };

describe("readSchematic", () => {
  it("reads id and factory", () => {
    assert.deepEqual(readSchematic([tools, schematic]), {
      id: "ab".repeat(32),
      factory: "factory.talos.dev",
    });
  });

  it("handles a factory with a port and one without an address", () => {
    const author = "Image Factory Enterprise (http://factory.local:8080/)";
    assert.equal(readSchematic([{ ...schematic, author }])?.factory, "factory.local:8080");
    assert.equal(readSchematic([{ ...schematic, author: "Image Factory" }])?.factory, undefined);
  });

  it("returns undefined for an image that no factory built", () => {
    assert.equal(readSchematic([tools]), undefined);
    assert.equal(readSchematic([{ ...schematic, version: "" }]), undefined);
  });
});

describe("readExtensions", () => {
  it("omits virtual extensions and sorts the rest", () => {
    assert.deepEqual(readExtensions([tools, schematic, modules, agent]), [
      { name: "amdgpu", version: "20260101" },
      { name: "iscsi-tools", version: "v0.2.0" },
    ]);
  });
});
