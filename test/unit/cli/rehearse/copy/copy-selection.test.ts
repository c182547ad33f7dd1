import assert from "node:assert/strict";
import { invalidArgument } from "../../../../../cli/rehearse/copy/copy-request";
import { selectionArguments } from "../../../../../cli/rehearse/copy/copy-selection";
import { buildOverride, buildRequest } from "../../../../support/request-builder";

const nodes = [
  { name: "gpu-1", address: "10.0.0.1", labels: { gpu: "true" } },
  { name: "gpu-2", address: "10.0.0.2", labels: { gpu: "true" } },
  { name: "w-1", address: "10.0.0.3", labels: { gpu: "false" } },
];
const nodeSelector = { matchLabels: { gpu: "true" } };
const id = "a".repeat(64);

describe("selectionArguments", () => {
  const schematic = { id, canonicalYaml: "secret", extensions: [] };
  const overrides = [
    buildOverride({ nodeSelector, schematic, schematicId: id }),
    buildOverride({ nodes: ["10.0.0.2"], talosVersion: "1.13.4" }),
    buildOverride({ nodes: ["gone"], rebootMode: "powercycle" }),
  ];

  it("resolves labels and addresses to names, and keeps only the ID of a schematic", () => {
    assert.deepEqual(selectionArguments(buildRequest({ nodeSelector, overrides }), nodes), {
      nodes: ["gpu-1", "gpu-2"],
      overrides: [
        { nodes: ["gpu-1"], schematicId: id },
        { nodes: ["gpu-2"], talosVersion: "1.13.4", schematicId: id },
      ],
    });
  });

  it("leaves no name or ID in an anonymous copy", () => {
    const rename = { node: () => "node", schematic: () => "0" };
    const copied = selectionArguments(buildRequest({ nodeSelector, overrides }), nodes, rename);
    assert.doesNotMatch(JSON.stringify(copied), /gpu|aaaa/);
  });

  it("keeps an empty selection empty and valid", () => {
    const copied = selectionArguments(buildRequest({ nodeSelector }), nodes.slice(2));
    assert.deepEqual(Object.keys(copied), ["nodeSelector"]);
    const given = { ...copied, upgradeType: "os", talosVersion: "1.13.0" };
    assert.equal(invalidArgument({ arguments: given }), undefined);
  });
});
