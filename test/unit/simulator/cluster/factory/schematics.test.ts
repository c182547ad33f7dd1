import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { parseSchematic } from "../../../../../provider/inputs/schematic/canonical-schematic";
import { emptySchematic } from "../../../../../simulator/cluster/factory/registry";
import {
  addFactoryHost,
  builtExtensions,
  canonicalSchematic,
  createSchematic,
  factoryHosts,
  officialExtensions,
  officialName,
  currentExtensionName,
  schematicText,
  storedSchematics,
} from "../../../../../simulator/cluster/factory/schematics";
import { pullImage } from "../../../../../simulator/cluster/node/install";
import { reboot } from "../../../../../simulator/cluster/operations/power";
import { upgradeLifecycle } from "../../../../../simulator/cluster/operations/upgrade";
import { smallCluster, simulatedError } from "../fixtures/small-cluster";

describe("officialExtensions", () => {
  it("depend on the Talos minor and are sorted by name", () => {
    const { sim } = smallCluster();
    const names = (version: string): string[] =>
      officialExtensions(sim, version).map(({ name }) => name);
    assert.ok(names("1.12.0").includes("siderolabs/xdma-driver"));
    assert.ok(!names("1.13.0").includes("siderolabs/xdma-driver"));
    assert.ok(!names("1.10.0").includes("siderolabs/netbird"));
    assert.deepEqual(names("1.13.0"), names("1.13.0").toSorted());
  });

  it("include the initial extensions, but not those of posted schematics", () => {
    const extensions = [{ name: "own-driver", version: "1" }];
    const schematic = { id: "ab".repeat(32), factory: "factory.local", extensions };
    const { sim } = smallCluster({ schematic });
    createSchematic(sim, "customization: {systemExtensions: {officialExtensions: [me/no]}}");
    const found = officialExtensions(sim, "1.13.0");
    assert.ok(found.some(({ name }) => name === "siderolabs/own-driver"));
    assert.ok(!found.some(({ name }) => name === "me/no"));
  });
});

describe("builtExtensions", () => {
  it("have the names that a node reports, in schematic order, with aliases resolved", () => {
    const { sim } = smallCluster();
    assert.deepEqual(builtExtensions(sim, ["siderolabs/zfs", "siderolabs/i915-ucode"], "1.13.0"), [
      { name: "zfs", version: "2.3.3" },
      { name: "i915", version: "20250917" },
    ]);
  });

  it("are undefined if one is missing", () => {
    const { sim } = smallCluster();
    const wanted = ["siderolabs/zfs", "siderolabs/xdma-driver"];
    assert.equal(builtExtensions(sim, wanted, "1.12.0")?.length, 2);
    assert.equal(builtExtensions(sim, wanted, "1.13.0"), undefined);
  });
});

describe("currentExtensionName", () => {
  it("returns the name after a rename, without its owner", () => {
    assert.equal(currentExtensionName("i915-ucode"), "i915");
    assert.equal(currentExtensionName("siderolabs/amdgpu-firmware"), "amdgpu");
    assert.equal(currentExtensionName("me/zfs"), "me/zfs");
  });
});

describe("officialName", () => {
  it("adds the default owner if there is none", () => {
    assert.equal(officialName("zfs"), "siderolabs/zfs");
    assert.equal(officialName("me/zfs"), "me/zfs");
  });
});

const withZfs = "customization: {systemExtensions: {officialExtensions: [siderolabs/zfs]}}";

describe("schematics of the simulated factory", () => {
  it("include the initial ones, whose text hashes to their ID", () => {
    const { sim } = smallCluster();
    for (const id of [emptySchematic, sim.options.schematic?.id ?? ""]) {
      const text = schematicText(sim, id) ?? "";
      assert.equal(createHash("sha256").update(text).digest("hex"), id);
    }
    assert.equal(schematicText(sim, "0".repeat(64)), undefined);
  });

  it("are registered when posted, without changing the cluster", () => {
    const { sim } = smallCluster();
    const { id, yaml } = createSchematic(sim, withZfs);
    assert.equal(schematicText(sim, id), yaml);
    assert.deepEqual(createSchematic(sim, yaml), { id, yaml });
    assert.deepEqual(
      sim.log.map(({ action, isMutation }) => [action, isMutation]),
      [["schematic-created", false]],
    );
  });

  it("run on a node after an upgrade to their image", async () => {
    const { sim, worker, play, rest } = smallCluster({ talosVersion: "1.13.0" });
    const { id } = createSchematic(sim, withZfs);
    const node = worker(1);
    const request = {
      namespace: "system",
      image: `factory.talos.dev/metal-installer/${id}:v1.13.9`,
    } as const;
    const { name } = await play(pullImage(sim, node, request, () => undefined));
    await play(upgradeLifecycle(sim, node, { namespace: "system", image: name }, () => undefined));
    reboot(sim, node, "default");
    rest();
    assert.equal(node.running.schematicId, id);
    assert.deepEqual(node.running.extensions, [{ name: "zfs", version: "2.3.3" }]);
  });
});

describe("canonicalSchematic", () => {
  // Ids of image-factory pkg/schematic/schematic_test.go.
  const golden: readonly [string, string][] = [
    ["{}", "376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba"],
    [
      "customization: {extraKernelArgs: [noapic, nolapic]}",
      "9cba8e32753f91a16c1837ab8abf356af021706ef284aef07380780177d9a06c",
    ],
    [
      "overlay: {name: rpi_generic, image: siderolabs/sbc-raspberrypi}",
      "ee21ef4a5ef808a9b7484cc0dda0f25075021691c8c09a276591eedb638ea1f9",
    ],
    [
      "customization: {meta: [{key: 10, value: foo}]}",
      "d308a2a5ee2277bed5fbaa104fcbc8d59122abfa737df987a95b4ca763459a7f",
    ],
    [
      '{"customization":{"secureboot":{"includeWellKnownCertificates":true}}}',
      "fa8e05f142a851d3ee568eb0a8e5841eaf6b0ebc8df9a63df16ac5ed2c04f3e6",
    ],
  ];
  for (const [text, id] of golden) {
    it(`computes the ID of ${text}`, () => {
      assert.equal(canonicalSchematic(text).id, id);
    });
  }

  it("matches the provider's independent implementation", () => {
    const words = ["a: b", "yes", "10", "", "@x", " a", "- a", "#a", "1:20", "2001-12-14", "a'b"];
    const schematic = {
      overlay: { image: "a", name: "b", options: { x: 1 } },
      customization: {
        extraKernelArgs: words,
        systemExtensions: { officialExtensions: ["siderolabs/zfs"] },
        bootloader: "grub",
      },
    };
    const provider = parseSchematic(schematic);
    assert.ok(typeof provider !== "string");
    const sim = canonicalSchematic(JSON.stringify(schematic));
    assert.equal(sim.yaml, provider.canonicalYaml);
    assert.deepEqual(sim.extensions, ["siderolabs/zfs"]);
  });

  it("rejects invalid schematics", () => {
    for (const [text, message] of [
      ["customization: [", /not valid YAML/],
      ["", /not valid YAML/],
      ["customisation: {}", /field customisation not found/],
      ["customization: 1", /is not a mapping/],
      ["customization: {systemExtensions: {officialExtensions: a}}", /not a list/],
      ["customization: {embeddedMachineConfiguration: |\n  a\n  b\n}", /invalid schematic/],
      ['customization: {embeddedMachineConfiguration: "a\\nb"}', /multi-line/],
    ] as const)
      assert.throws(
        () => canonicalSchematic(text),
        simulatedError("invalid-argument", message),
        text,
      );
  });
});

describe("the simulated factory", () => {
  it("serves the public host, its own host and temporarily added hosts", () => {
    const schematic = { id: "ab".repeat(32), factory: "factory.local", extensions: [] };
    const { sim } = smallCluster({ schematic });
    assert.deepEqual([...factoryHosts(sim)], ["factory.talos.dev", "factory.local"]);
    const forget = addFactoryHost(sim, "127.0.0.1:1");
    assert.ok(factoryHosts(sim).has("127.0.0.1:1"));
    forget();
    assert.ok(!factoryHosts(sim).has("127.0.0.1:1"));
  });

  it("is separate for each cluster", () => {
    const [first, second] = [smallCluster().sim, smallCluster().sim];
    storedSchematics(first).set("x", { yaml: "", extensions: [] });
    assert.equal(storedSchematics(first).size, 1);
    assert.equal(storedSchematics(second).size, 0);
  });
});
