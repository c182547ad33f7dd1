import assert from "node:assert/strict";
import { documentsOfKind } from "../../../../../simulator/cluster/machine-configuration/documents";
import {
  documentKinds,
  generatedKinds,
  moveToDocuments,
  withField,
} from "../../../../../simulator/cluster/machine-configuration/layout";
import { readConfiguration } from "../../../../../simulator/cluster/machine-configuration/read";
import { applyConfiguration } from "../../../../../simulator/cluster/operations/apply-configuration";
import { simulatedError, smallCluster } from "../fixtures/small-cluster";

describe("the documents of Talos 1.14", () => {
  const clusterOn = (talosVersion: string) =>
    smallCluster({ talosVersion, kubernetesVersion: "1.35.1" });
  const migrated = () =>
    moveToDocuments(clusterOn("1.14.1").controlPlane(1).machineConfig, documentKinds);

  it("hold the same images as the v1alpha1 document", () => {
    const before = readConfiguration(clusterOn("1.14.1").controlPlane(1).machineConfig);
    const after = readConfiguration(migrated());
    assert.deepEqual(after.kinds, documentKinds);
    assert.deepEqual(after.documentProblems, []);
    for (const key of ["kubeletImage", "componentImages", "proxyImage"] as const)
      assert.deepEqual(after[key], before[key]);
  });

  it("are only those of the kubelet and the installer on a worker", () => {
    const yaml = moveToDocuments(clusterOn("1.14.1").worker(1).machineConfig, documentKinds);
    const kinds = ["KubeletConfig", "KubeNodeConfig", "UnattendedInstallConfig"];
    assert.deepEqual(readConfiguration(yaml).kinds, kinds);
  });

  it("receive a field that is given by its v1alpha1 path", () => {
    const yaml = withField(migrated(), ["cluster", "proxy", "disabled"], true);
    assert.equal(documentsOfKind(yaml, "KubeProxyConfig")[0]?.enabled, false);
    assert.deepEqual(readConfiguration(yaml).disabled, ["kube-proxy"]);
  });

  const rejected: Readonly<Record<string, readonly [string, (yaml: string) => string, RegExp]>> = {
    "before Talos 1.14": ["1.13.0", (yaml) => yaml, /not registered/],
    "next to the section that they replace": [
      "1.14.1",
      (yaml) => withField(yaml, ["machine", "kubelet"], {}),
      /\.machine\.kubelet/,
    ],
    "without a disk selector": ["1.14.1", (yaml) => yaml.replace(/match: .*/, "{}"), /match/],
    "without an image": ["1.14.1", (yaml) => yaml.replace(/image: .*kube-proxy.*/, ""), /image/],
  };
  for (const [title, [talosVersion, change, reason]] of Object.entries(rejected))
    it(`are rejected ${title}`, () => {
      const { sim, controlPlane } = clusterOn(talosVersion);
      const request = { yaml: change(migrated()), mode: "auto", dryRun: false } as const;
      assert.throws(
        () => applyConfiguration(sim, controlPlane(1), request),
        simulatedError("invalid-argument", reason),
      );
    });
});

describe("the documents that Talos 1.15 generates", () => {
  const clusterOn = (talosVersion: string) =>
    smallCluster({ talosVersion, kubernetesVersion: "1.37.1" });
  const legacy = () => clusterOn("1.15.0").controlPlane(1).machineConfig;
  const generated = () => moveToDocuments(legacy(), generatedKinds("1.15.0"));

  it("have etcd's CA as plain PEM, and nothing of it in the v1alpha1 document", () => {
    const yaml = generated();
    assert.match(JSON.stringify(documentsOfKind(yaml, "EtcdCAConfig")), /"key":"-----BEGIN /);
    assert.doesNotMatch(yaml, /^ +etcd:/m);
    const { cluster, documentProblems } = readConfiguration(yaml);
    assert.deepEqual(documentProblems, []);
    for (const key of ["etcd", "ca", "id", "controlPlane"])
      assert.deepEqual(cluster[key], readConfiguration(legacy()).cluster[key], key);
  });

  it("are rejected by Talos 1.14", () => {
    const { sim, controlPlane } = clusterOn("1.14.9");
    const request = { yaml: generated(), mode: "auto", dryRun: false } as const;
    assert.throws(
      () => applyConfiguration(sim, controlPlane(1), request),
      simulatedError("invalid-argument", /"EtcdCAConfig".*not registered/),
    );
  });
});
