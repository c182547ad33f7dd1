import assert from "node:assert/strict";
import type { Hop, UpgradeNode } from "../../../../../provider/model/plan";
import { extensionChanges, imageChanges } from "../../../../../provider/plan/lines/image-changes";
import { buildRequest } from "../../../../support/request-builder";
import { buildSnapshot, vanillaSchematicId, withNode } from "../../../../support/snapshot-builder";

const other = "ef".repeat(32);
const install = { extraKernelArgs: [], grubUseUkiCmdline: false };

function hop(images: Readonly<Record<string, string>>): Hop {
  const changes = Object.entries(images).map(([node, image]): UpgradeNode => ({
    kind: "upgrade-worker",
    node,
    address: "",
    from: "1.12.0",
    to: "1.13.0",
    image,
    legacy: false,
  }));
  return { kind: "talos", from: "1.12.0", to: "1.13.0", reason: "", hazards: [], changes };
}

const vanilla = (version: string) =>
  `factory.talos.dev/metal-installer/${vanillaSchematicId}:v${version}`;

describe("imageChanges", () => {
  it("reports nothing if only the version changes", () => {
    const found = imageChanges([hop({ "demo-worker-1": vanilla("1.13.0") })], buildSnapshot());
    assert.deepEqual(found, [[]]);
  });

  it("reports a new schematic once, on the hop that installs it", () => {
    const image = (version: string) => `factory.talos.dev/metal-installer/${other}:v${version}`;
    const images = (version: string) =>
      hop({ "demo-worker-1": image(version), "demo-worker-2": image(version) });
    assert.deepEqual(imageChanges([images("1.12.11"), images("1.13.0")], buildSnapshot()), [
      [
        {
          nodes: ["demo-worker-1", "demo-worker-2"],
          text: "schematic 376567988ad3… → efefefefefef…",
        },
      ],
      [],
    ]);
  });

  it("reports a new image family along with the old one", () => {
    const plain = withNode(buildSnapshot(), "demo-worker-1", {
      schematic: undefined,
      install: { ...install, image: "ghcr.io/siderolabs/installer:v1.13.0" },
    });
    assert.deepEqual(imageChanges([hop({ "demo-worker-1": vanilla("1.14.0") })], plain), [
      [
        {
          nodes: ["demo-worker-1"],
          text: "image ghcr.io/siderolabs/installer → factory.talos.dev/metal-installer/376567988ad3…",
        },
      ],
    ]);
  });

  it("compares only schematics if the running family is unknown", () => {
    const unknownFamily = withNode(buildSnapshot(), "demo-worker-1", {
      schematic: { id: other, factory: undefined },
    });
    assert.deepEqual(imageChanges([hop({ "demo-worker-1": vanilla("1.13.0") })], unknownFamily), [
      [{ nodes: ["demo-worker-1"], text: "schematic efefefefefef… → 376567988ad3…" }],
    ]);
    const bare = withNode(buildSnapshot(), "demo-worker-1", { schematic: undefined });
    assert.deepEqual(imageChanges([hop({ "demo-worker-1": vanilla("1.13.0") })], bare), [
      [{ nodes: ["demo-worker-1"], text: "schematic none → 376567988ad3…" }],
    ]);
  });
});

describe("extensionChanges", () => {
  const change: UpgradeNode = {
    kind: "upgrade-worker",
    node: "demo-worker-1",
    address: "",
    from: "1.12.0",
    to: "1.13.0",
    image: "",
    legacy: false,
  };
  const hop: Hop = {
    kind: "talos",
    from: "1.12.0",
    to: "1.13.0",
    reason: "",
    hazards: [],
    changes: [change, { ...change, node: "demo-worker-2" }],
  };
  const schematic = {
    id: "ef".repeat(32),
    canonicalYaml: "",
    extensions: ["siderolabs/iscsi-tools", "siderolabs/gvisor"],
  };
  const tools = [{ name: "iscsi-tools", version: "v0.2.0" }];

  it("reports added and removed extensions on a node's first hop only", () => {
    const base = buildSnapshot({ eachNode: { extensions: tools } });
    const snapshot = withNode(base, "demo-worker-2", {
      extensions: [{ name: "zfs", version: "v2" }],
    });
    assert.deepEqual(extensionChanges([hop, hop], snapshot, buildRequest({ schematic })), [
      [
        { nodes: ["demo-worker-1"], text: "extensions + gvisor" },
        { nodes: ["demo-worker-2"], text: "extensions + gvisor, + iscsi-tools, − zfs" },
      ],
      [],
    ]);
  });

  it("reports nothing for nodes that already run the schematic, or if its contents are unknown", () => {
    const running = buildSnapshot({ eachNode: { schematic: { id: schematic.id, factory: "" } } });
    assert.deepEqual(extensionChanges([hop], running, buildRequest({ schematic })), [[]]);
    const byId = buildRequest({ schematicId: schematic.id });
    assert.deepEqual(extensionChanges([hop], buildSnapshot(), byId), [[]]);
  });
});
