import assert from "node:assert/strict";
import {
  checkSchematicChanges,
  ensureSchematic,
  publishSchematic,
  schematicExtensions,
  schematicOverlay,
} from "../../../../../provider/adapters/image-factory/check-schematic-changes";
import { plannedImages } from "../../../../../provider/adapters/image-factory/planned-images";
import { imageQueries } from "../../../../../provider/adapters/image-factory/image-queries";
import type { ImageFactory, ImageRegistry } from "../../../../../provider/ports/images";
import { imageFactory } from "../../../../../provider/adapters/image-factory/image-factory";
import { parseSchematic } from "../../../../../provider/inputs/schematic/canonical-schematic";
import { makePlan } from "../../../../../provider/plan/make-plan";
import { armFault } from "../../../../../simulator/cluster/faults";
import { findImage } from "../../../../../simulator/cluster/factory/registry";
import { buildRequest, allowing } from "../../../../support/request-builder";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { serveCluster } from "../../../simulator/image-factory/serve-cluster";
import { builtImage, type QueryOptions, releaseQuery } from "./release-query";
import { recordingClock, withWeb } from "./fake-web";
import { PortError } from "../../../../../provider/ports";

const id = "ab".repeat(32);
const yaml =
  "customization:\n    systemExtensions:\n        officialExtensions:\n            - siderolabs/gvisor\n";

async function changes(shape: QueryOptions, known: string | undefined = yaml) {
  const query = releaseQuery({
    talos: [{ to: "1.13.0", image: builtImage(id, "1.13.0") }],
    ...shape,
  });
  const factory = { schematic: () => Promise.resolve(known) } as unknown as ImageFactory;
  const queries = imageQueries({ factory, registry: {} as ImageRegistry });
  const images = plannedImages(query);
  return (await checkSchematicChanges(images, query, queries)).findings;
}

describe("checkSchematicChanges", () => {
  it("notes that the extensions stay the same", async () => {
    const extensions = [{ name: "gvisor", version: "1" }];
    const [finding] = await changes({ eachNode: { extensions, schematic: undefined } });
    assert.match(
      finding?.message ?? "",
      /from no schematic to abababab…, with the same extensions\.$/,
    );
    assert.equal(finding?.node, undefined);
  });

  for (const [next, expected] of [
    ["[quiet, a.b=SECRET, other]", undefined],
    ["[quiet, a.b=other]", "a.b=…"],
    ["[]", "quiet, a.b=…"],
  ] as const)
    it(`names ${expected ?? "no"} kernel arguments as dropped if the new ones are ${next}`, async () => {
      const query = releaseQuery({
        talos: [{ to: "1.13.0", image: builtImage(id, "1.13.0") }],
        eachNode: { schematic: { id: "cd".repeat(32), factory: undefined } },
      });
      const schematic = (_host: string, wanted: string) =>
        Promise.resolve(
          `customization: { extraKernelArgs: ${wanted === id ? next : "[quiet, a.b=SECRET]"} }`,
        );
      const factory = { schematic } as unknown as ImageFactory;
      const queries = imageQueries({ factory, registry: {} as ImageRegistry });
      const { findings } = await checkSchematicChanges(plannedImages(query), query, queries);
      const dropped = findings.find(({ code }) => code === "kernel-arguments-dropped");
      assert.equal(/arguments (.+)\.$/.exec(dropped?.message ?? "")?.[1], expected);
      assert.doesNotMatch(JSON.stringify(findings), /SECRET/);
    });

  it("reports no change if the schematic is the same or the new one is unknown", async () => {
    assert.deepEqual(await changes({ eachNode: { schematic: { id, factory: undefined } } }), []);
    const unknown = releaseQuery({ talos: [{ to: "1.13.0", image: builtImage(id, "1.13.0") }] });
    const factory = { schematic: () => Promise.resolve(undefined) } as unknown as ImageFactory;
    const queries = imageQueries({ factory, registry: {} as ImageRegistry });
    const result = await checkSchematicChanges(plannedImages(unknown), unknown, queries);
    assert.deepEqual(
      result.findings.map(({ code }) => code),
      ["schematics-not-compared"],
    );
  });

  for (const [extensions, severity] of [
    [[], "warning"],
    [[{ name: "gvisor", version: "1" }], "blocker"],
  ] as const)
    it(`gives a ${severity} for nodes with ${extensions.length} extensions if the factory does not respond`, async () => {
      const talos = [{ to: "1.13.0", image: builtImage(id, "1.13.0") }];
      const query = releaseQuery({ talos, eachNode: { extensions } });
      const schematic = () =>
        Promise.reject(new PortError({ kind: "unreachable", message: "timeout" }));
      const queries = imageQueries({
        factory: { schematic } as unknown as ImageFactory,
        registry: {} as ImageRegistry,
      });
      const { findings } = await checkSchematicChanges(plannedImages(query), query, queries);
      assert.deepEqual(
        findings.map((each) => each.severity),
        [severity],
      );
    });

  it("does not parse a web page as a schematic without extensions", async () => {
    const page = "<!doctype html>\n<html>\n<head>\n<title>Harbor</title>\n</head>\n</html>\n";
    const extensions = [{ name: "gvisor", version: "1" }];
    const findings = await changes({ eachNode: { extensions, schematic: undefined } }, page);
    assert.deepEqual(
      findings.map(({ code }) => code),
      ["schematics-not-compared"],
    );
  });

  describe("overlays", () => {
    const running = { id: "cd".repeat(32), factory: "factory.local" };
    const overlay = (name: string) => `overlay: {image: siderolabs/sbc, name: ${name}}\n`;
    const lostBy = async (next: string, before = overlay("rpi_generic")) => {
      const schematic = (host: string, requestedId: string) =>
        Promise.resolve(requestedId === running.id && host === running.factory ? before : next);
      const query = releaseQuery({
        talos: [{ to: "1.13.0", image: builtImage(id, "1.13.0") }],
        eachNode: { schematic: running },
        request: { allow: allowing("generic-image:gvisor") },
      });
      const factory = { schematic } as unknown as ImageFactory;
      const queries = imageQueries({ factory, registry: {} as ImageRegistry });
      const result = await checkSchematicChanges(plannedImages(query), query, queries);
      return result.findings.filter(({ code }) => code === "overlay-lost");
    };

    it("blocks a schematic with a missing or different overlay, even with generic-image", async () => {
      const [without] = await lostBy("customization: {}");
      assert.equal(without?.severity, "blocker");
      assert.match(
        without.message,
        /lose overlay rpi_generic and then not boot: schematic abababab… has none\.$/,
      );
      const [other] = await lostBy(overlay("turingrk1"));
      assert.match(
        other?.message ?? "",
        /lose overlay rpi_generic and then not boot: schematic abababab… has turingrk1\.$/,
      );
    });

    it("accepts an unchanged overlay, and nodes without one", async () => {
      assert.deepEqual(await lostBy(overlay("rpi_generic")), []);
      assert.deepEqual(await lostBy("customization: {}", "customization: {}"), []);
    });

    it("checks a schematic given by its content", async () => {
      const canonicalYaml = "customization: {}\n";
      const found = await changes(
        {
          eachNode: { schematic: running },
          request: { schematic: { id, canonicalYaml, extensions: [] }, schematicId: id },
        },
        overlay("rpi_generic"),
      );
      assert.ok(found.some(({ code }) => code === "overlay-lost"));
    });
  });

  it("groups nodes by their running extensions", async () => {
    const query = releaseQuery({
      talos: [{ to: "1.13.0", image: builtImage(id, "1.13.0") }],
    });
    const [image] = plannedImages(query);
    assert.ok(image !== undefined);
    const nodes = image.nodes.map((node, index) =>
      index === 0 ? { ...node, extensions: [{ name: "zfs", version: "1" }] } : node,
    );
    const factory = { schematic: () => Promise.resolve(yaml) } as unknown as ImageFactory;
    const queries = imageQueries({ factory, registry: {} as ImageRegistry });
    const { findings } = await checkSchematicChanges([{ ...image, nodes }], query, queries);
    const alone = findings.filter(({ node }) => node === nodes[0]?.name);
    assert.deepEqual(alone.map(({ code }) => code).sort(), ["extensions-lost", "schematic-change"]);
    assert.equal(findings.length, 3);
  });
});

describe("schematicOverlay", () => {
  it("returns the overlay name, or undefined", () => {
    const yaml = "overlay: {image: siderolabs/sbc-raspberrypi, name: rpi_generic}";
    assert.equal(schematicOverlay(yaml), "rpi_generic");
    for (const text of ["customization: {}", "", "[", "overlay: 1", 'overlay: {name: ""}'])
      assert.equal(schematicOverlay(text), undefined, text);
  });
});

describe("schematicExtensions", () => {
  it("returns the official extensions in order, or an empty list", () => {
    const yaml = "customization: {systemExtensions: {officialExtensions: [b, a]}}";
    assert.deepEqual(schematicExtensions(yaml), ["b", "a"]);
    for (const text of ["customization: {}", "", "[", "customization: {systemExtensions: 1}"])
      assert.deepEqual(schematicExtensions(text), [], text);
  });
});

const factory = imageFactory({ clock: recordingClock() });
const snapshot = buildSnapshot();

describe("publishSchematic", () => {
  it("uploads the request's schematic once to the factory of the planned images", () =>
    serveCluster(async ({ host, sim }) => {
      const schematic = parseSchematic(
        "customization: {systemExtensions: {officialExtensions: [siderolabs/iscsi-tools, siderolabs/util-linux-tools, siderolabs/zfs]}}",
      );
      assert.ok(typeof schematic !== "string");
      const request = buildRequest({ schematic, schematicId: schematic.id, factory: host });
      const query = { plan: makePlan(snapshot, request).plan, request, snapshot };
      await publishSchematic(query, factory);
      await publishSchematic(query, factory);
      assert.equal(await factory.schematic(host, schematic.id), schematic.canonicalYaml);
      const posted = sim.log.filter(({ action }) => action === "schematic-created");
      assert.equal(posted.length, 1);
    }));

  it("sends nothing if the request has no schematic", () =>
    serveCluster(async ({ host, sim }) => {
      const request = buildRequest({ factory: host });
      const query = { plan: makePlan(snapshot, request).plan, request, snapshot };
      await publishSchematic(query, factory);
      assert.deepEqual(sim.log, []);
    }));
});

const parsed = parseSchematic(
  "customization: {systemExtensions: {officialExtensions: [siderolabs/zfs]}}",
);
assert.ok(typeof parsed !== "string");
const schematic = parsed;

describe("ensureSchematic", () => {
  it("uploads an unknown schematic once, which makes its images available", () =>
    serveCluster(async ({ host, sim }) => {
      await ensureSchematic(factory, host, schematic);
      await ensureSchematic(factory, host, schematic);
      assert.equal(sim.log.filter(({ action }) => action === "schematic-created").length, 1);
      const image = findImage(sim, `${host}/metal-installer/${schematic.id}:v1.13.0`);
      assert.ok(image?.kind === "installer");
      assert.deepEqual(image.system.extensions, [{ name: "zfs", version: "2.3.3" }]);
    }));

  it("reports an unreachable factory", () =>
    serveCluster(async ({ host, sim }) => {
      armFault(sim, { kind: "factory-unreachable" });
      await assert.rejects(ensureSchematic(factory, host, schematic), {
        code: "SCHEMATIC_NOT_POSTED",
        message: /cannot be reached/,
      });
    }));

  it("fails if the factory returns a different ID", () =>
    withWeb(
      ({ method }) =>
        method === "POST"
          ? { status: 201, body: JSON.stringify({ id: "ab".repeat(32) }) }
          : { status: 404, body: "schematic not found" },
      async ({ host }) => {
        await assert.rejects(ensureSchematic(factory, host, schematic), {
          code: "SCHEMATIC_ID_DIFFERS",
        });
      },
    ));
});
