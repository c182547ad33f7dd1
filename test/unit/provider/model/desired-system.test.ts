import assert from "node:assert/strict";
import {
  conflictsOn,
  customSchematics,
  desiredSystem,
  desiredVersions,
  requestedSchematic,
  withNodesAtStart,
} from "../../../../provider/model/desired-system";
import { buildOverride, buildRequest } from "../../../support/request-builder";

const gpu = { name: "gpu-1", address: "10.0.0.7", labels: { gpu: "true" } };
const plain = { name: "w-1", address: "10.0.0.8", labels: {} };
const byLabel = { nodeSelector: { matchLabels: { gpu: "true" } } };
const [a, b] = ["a".repeat(64), "b".repeat(64)];

describe("desiredSystem", () => {
  for (const selection of [byLabel, { nodes: ["gpu-1"] }, { nodes: ["10.0.0.7"] }]) {
    it(`applies an override only to the nodes of ${JSON.stringify(selection)}`, () => {
      const overrides = [buildOverride({ ...selection, talosVersion: "1.13.4" })];
      const request = buildRequest({ overrides });
      assert.equal(desiredSystem(gpu, request).talosVersion, "1.13.4");
      assert.equal(desiredSystem(plain, request).talosVersion, "1.13.0");
      assert.deepEqual(desiredVersions([plain], request), ["1.13.0"]);
      assert.deepEqual(desiredVersions([plain, gpu], request), ["1.13.0", "1.13.4"]);
    });
  }

  it("combines overrides of different settings, and replaces all image arguments together", () => {
    const overrides = [
      buildOverride({ ...byLabel, schematicId: a }),
      buildOverride({ nodes: ["w-1"], talosVersion: "1.12.0" }),
      buildOverride({ nodes: ["gpu-1"], talosVersion: "1.13.4", rebootMode: "powercycle" }),
    ];
    const request = buildRequest({ installerImage: "example.org/installer", overrides });
    assert.deepEqual(desiredSystem(gpu, request), {
      talosVersion: "1.13.4",
      schematic: undefined,
      schematicId: a,
      installerImage: undefined,
      installerVersion: "1.13.4",
      rebootMode: "powercycle",
      from: { image: 0, talosVersion: 2, rebootMode: 2 },
      overrides: [0, 2],
    });
    assert.deepEqual(conflictsOn(gpu, request), []);
    // The tag of the shared image belongs to the top-level version.
    assert.equal(desiredSystem(plain, request).installerVersion, "1.13.0");
  });

  it("requests no version if the upgrade type leaves Talos alone", () => {
    const overrides = [buildOverride({ ...byLabel, talosVersion: "1.13.4" })];
    const request = buildRequest({ talosVersion: undefined, overrides });
    assert.equal(desiredSystem(gpu, request).talosVersion, undefined);
  });

  it("keeps matching a node that loses its label and address during a run", () => {
    const overrides = [
      buildOverride({ ...byLabel, talosVersion: "1.12.0" }),
      buildOverride({ nodes: [gpu.address], schematicId: a }),
    ];
    const request = buildRequest({ overrides });
    const rebooted = { ...gpu, address: "10.0.0.99", labels: {} };
    assert.deepEqual(desiredSystem(rebooted, request).overrides, []);
    assert.deepEqual(desiredSystem(rebooted, withNodesAtStart(request, [gpu])).overrides, [0, 1]);
  });
});

describe("conflictsOn", () => {
  for (const [first, second, settings] of [
    [{ talosVersion: "1.13.4" }, { talosVersion: "1.13.5" }, ["talosVersion"]],
    [{ talosVersion: "1.13.4" }, { talosVersion: "1.13.4" }, []],
    [{ schematicId: a }, { installerImage: "example.org/installer" }, ["image"]],
    [{ rebootMode: "default" }, { rebootMode: "powercycle", schematicId: a }, ["rebootMode"]],
  ] as const) {
    it(`finds [${settings.join()}] between ${JSON.stringify([first, second])}`, () => {
      const overrides = [first, second].map((each) => buildOverride({ ...byLabel, ...each }));
      const request = buildRequest({ overrides });
      assert.deepEqual(
        conflictsOn(gpu, request),
        settings.map((setting) => ({ setting, first: 0, second: 1 })),
      );
      assert.deepEqual(conflictsOn(plain, request), []);
    });
  }
});

describe("customSchematics", () => {
  it("lists each schematic of the request and its overrides once", () => {
    const schematic = (id: string) => ({ id, canonicalYaml: "", extensions: [] });
    const overrides = [a, b].map((id) => buildOverride({ schematic: schematic(id) }));
    const found = customSchematics({ schematic: schematic(a), overrides });
    assert.deepEqual(found, [schematic(a), schematic(b)]);
  });
});

describe("requestedSchematic", () => {
  it("comes from schematicId or from the image", () => {
    const of = (schematicId?: string, installerImage?: string) =>
      requestedSchematic({ schematicId, installerImage });
    assert.equal(of(a), a);
    assert.equal(of(undefined, `factory.local/metal-installer/${a}:v1.13.0`), a);
    assert.equal(of(undefined, "registry.local/installer"), undefined);
    assert.equal(of(), undefined);
  });
});
