import assert from "node:assert/strict";
import { parseAllDocuments } from "yaml";
import {
  plantConfiguration,
  withDocuments,
} from "../../../../../simulator/cluster/defects/configuration-defects";
import { plantDefect } from "../../../../../simulator/cluster/defects/plant-defect";
import { configurationOf } from "../../../../../simulator/cluster/machine-configuration/read";
import { smallSimulated } from "../fixtures/small-world";

describe("configuration defects", () => {
  it("run another build of the same kubelet", () => {
    const { sim, worker } = smallSimulated({ kubernetesVersion: "1.34.1" });
    const node = worker(1);
    const before = node.machineConfig;
    const repository = "registry.example.org/kubelet";
    const clear = plantDefect(sim, {
      kind: "overridden-kubelet-image",
      node: node.name,
      repository,
    });
    assert.equal(configurationOf(node).kubeletImage, `${repository}:v1.34.1`);
    assert.equal(node.kubelet.image, `${repository}:v1.34.1`);
    assert.equal(node.kubeletSpecVersion, 2);
    clear();
    assert.equal(node.machineConfig, before);
    assert.equal(configurationOf(worker(2)).kubeletImage, "ghcr.io/siderolabs/kubelet:v1.34.1");
  });

  it("add a field or a document and leave the rest as it is", () => {
    for (const part of ["field", "document"] as const) {
      const { sim, worker } = smallSimulated();
      const node = worker(1);
      const before = configurationOf(node);
      plantDefect(sim, { kind: "rejected-configuration", node: node.name, part });
      const documents = parseAllDocuments(node.machineConfig);
      assert.equal(documents.length, part === "field" ? 1 : 2);
      const after = configurationOf(node);
      assert.equal(after.kubeletImage, before.kubeletImage);
      assert.deepEqual(after.cluster, before.cluster);
      assert.equal(node.machineConfigVersion, 2);
    }
  });

  it("give each node its own configuration back", () => {
    const { sim } = smallSimulated();
    const nodes = [...sim.nodes.values()];
    const before = nodes.map(({ machineConfig }) => machineConfig);
    const clear = plantConfiguration(sim, nodes, (yaml) => withDocuments(yaml, ["kind: X\n"]));
    assert.ok(nodes.every(({ machineConfig }) => machineConfig.endsWith("---\nkind: X\n")));
    clear();
    assert.deepEqual(
      nodes.map(({ machineConfig }) => machineConfig),
      before,
    );
  });
});
