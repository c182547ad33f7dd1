import assert from "node:assert/strict";
import type { CreateClusterOptions } from "../../../../../simulator/cluster/create-cluster";
import {
  appliesImmediately,
  configurationOf,
  configurationProblems,
  cacheConfiguration,
  parseConfiguration,
  readConfiguration,
} from "../../../../../simulator/cluster/machine-configuration/read";
import { smallCluster, simulatedError } from "../fixtures/small-cluster";

describe("readConfiguration", () => {
  it("reads the fields that the simulator uses", () => {
    const { controlPlane } = smallCluster({
      extraKernelArgs: ["quiet"],
      kubernetesVersion: "1.34.1",
    });
    const configuration = configurationOf(controlPlane(1));
    assert.equal(configuration.type, "controlplane");
    assert.equal(configuration.kubeletImage, "ghcr.io/siderolabs/kubelet:v1.34.1");
    assert.equal(
      configuration.componentImages["kube-scheduler"],
      "registry.k8s.io/kube-scheduler:v1.34.1",
    );
    assert.deepEqual(configuration.extraKernelArgs, ["quiet"]);
    assert.equal(configuration.grubUseUkiCmdline, false);
  });

  it("finds the v1alpha1 document among others, with or without comments", () => {
    const yaml = [
      "apiVersion: v1alpha1",
      "kind: HostnameConfig",
      "---",
      "version: v1alpha1 # the main one",
      "machine: {type: worker}",
    ].join("\n");
    assert.equal(readConfiguration(yaml).type, "worker");
  });

  it("rejects invalid YAML and configurations without v1alpha1", () => {
    assert.throws(() => readConfiguration("a: [1"), simulatedError("invalid-argument", /yaml/));
    for (const yaml of ["", "[]", "kind: HostnameConfig"])
      assert.throws(
        () => readConfiguration(yaml),
        simulatedError("invalid-argument", /doesn't contain v1alpha1/),
      );
  });

  it("uses a cached configuration until it is evicted", () => {
    const yaml = "version: v1alpha1\nmachine: {type: worker}\n";
    cacheConfiguration(yaml, { machine: { type: "noted" }, cluster: {} });
    assert.equal(readConfiguration(yaml).type, "noted");
    assert.equal(parseConfiguration(yaml).type, "worker");
    for (let comment = 0; comment < 64; comment += 1)
      readConfiguration(`${yaml}# ${String(comment)}\n`);
    assert.equal(readConfiguration(yaml).type, "worker");
  });
});

describe("configurationOf", () => {
  it("returns the same for a new node as parsing its configuration", () => {
    const { controlPlane, worker } = smallCluster({ extraKernelArgs: ["quiet"] });
    for (const node of [controlPlane(1), worker(1)])
      assert.deepEqual(configurationOf(node), parseConfiguration(node.machineConfig));
  });
});

const toKubernetes = (version: string) => (yaml: string) =>
  yaml.replaceAll(":v1.31.1", `:v${version}`);

describe("configurationProblems", () => {
  const kubernetesVersion = "1.31.1";
  // v1.12.0 pkg/machinery/config/types/v1alpha1/v1alpha1_validation.go RuntimeValidate.
  const cases: Readonly<
    Record<string, readonly [CreateClusterOptions, (yaml: string) => string, RegExp]>
  > = {
    "are empty for the running configuration": [{ kubernetesVersion }, (yaml) => yaml, /^$/],
    "name every Kubernetes image that the running Talos does not support, since 1.11": [
      { talosVersion: "1.12.0", kubernetesVersion },
      toKubernetes("1.36.0"),
      /^kubelet image is not valid: version of Kubernetes 1\.36\.0 is too new[^\n]*(\n[^\n]+){3}$/,
    ],
    "leave Kubernetes to the installer before 1.11": [
      { talosVersion: "1.10.0", kubernetesVersion },
      toKubernetes("1.36.0"),
      /^$/,
    ],
    "require a tag on every image": [
      { kubernetesVersion },
      (yaml) => yaml.replace("kubelet:v1.31.1", "kubelet"),
      /failed to parse Kubernetes version/,
    ],
    "reject extraKernelArgs together with grubUseUKICmdline": [
      { extraKernelArgs: ["quiet"] },
      (yaml) => yaml.replace("grubUseUKICmdline: false", "grubUseUKICmdline: true"),
      /can't be used together/,
    ],
    "reject unknown machine types": [
      {},
      (yaml) => yaml.replace("type: controlplane", "type: toaster"),
      /^unknown machine type: "toaster"$/,
    ],
  };
  for (const [name, [options, change, expected]] of Object.entries(cases))
    it(name, () => {
      const node = smallCluster(options).controlPlane(1);
      const found = configurationProblems(node, readConfiguration(change(node.machineConfig)));
      assert.match(found.join("\n"), expected);
    });
});

describe("appliesImmediately", () => {
  it("is true for an image change and false for a token change", () => {
    const { controlPlane } = smallCluster({ kubernetesVersion: "1.31.1" });
    const node = controlPlane(1);
    const changed = (change: (yaml: string) => string) =>
      appliesImmediately(node, readConfiguration(change(node.machineConfig)));
    assert.equal(changed(toKubernetes("1.32.0")), true);
    assert.equal(
      changed((yaml) => yaml.replace(/(machine:[\s\S]*?token: )\S+/, "$1another")),
      false,
    );
  });
});
