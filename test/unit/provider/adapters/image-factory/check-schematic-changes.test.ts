import assert from "node:assert/strict";
import {
  checkSchematicChanges,
  ensureSchematic,
  publishSchematic,
  schematicExtensions,
  schematicOverlay,
} from "../../../../../provider/adapters/image-factory/check-schematic-changes";
import { plannedImages } from "../../../../../provider/adapters/image-factory/planned-images";
import { questionsTo } from "../../../../../provider/adapters/image-factory/http";
import type { ImageFactory, ImageRegistry } from "../../../../../provider/ports/images";
import { imageFactory } from "../../../../../provider/adapters/image-factory/image-factory";
import { parseSchematic } from "../../../../../provider/inputs/schematic/canonical-schematic";
import { makePlan } from "../../../../../provider/plan/make-plan";
import { armFault } from "../../../../../simulator/cluster/faults";
import { findImage } from "../../../../../simulator/cluster/factory/registry";
import { buildRequest } from "../../../../support/request-builder";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { serveSimulated } from "../../../simulator/image-factory/serve-world";
import { builtImage, type QuestionShape, releaseQuestion } from "./release-question";
import { notingClock, withWeb } from "./fake-web";

const id = "ab".repeat(32);
const yaml =
  "customization:\n    systemExtensions:\n        officialExtensions:\n            - siderolabs/gvisor\n";

async function changes(shape: QuestionShape, known: string | undefined = yaml) {
  const question = releaseQuestion({
    talos: [{ to: "1.13.0", image: builtImage(id, "1.13.0") }],
    ...shape,
  });
  const factory = { schematic: () => Promise.resolve(known) } as unknown as ImageFactory;
  const questions = questionsTo({ factory, registry: {} as ImageRegistry });
  const images = plannedImages(question);
  return (await checkSchematicChanges(images, question.request, questions)).findings;
}

describe("askSchematicChanges", () => {
  it("says when the extensions stay the same", async () => {
    const extensions = [{ name: "gvisor", version: "1" }];
    const [finding] = await changes({ eachNode: { extensions, schematic: undefined } });
    assert.match(
      finding?.message ?? "",
      /from no schematic to abababab…, with the same extensions\.$/,
    );
    assert.equal(finding?.node, undefined);
  });

  it("says nothing of nodes that keep their schematic, or where the new one is not known", async () => {
    assert.deepEqual(await changes({ eachNode: { schematic: { id, factory: undefined } } }), []);
    const unknown = releaseQuestion({ talos: [{ to: "1.13.0", image: builtImage(id, "1.13.0") }] });
    const factory = { schematic: () => Promise.resolve(undefined) } as unknown as ImageFactory;
    const questions = questionsTo({ factory, registry: {} as ImageRegistry });
    const asked = await checkSchematicChanges(plannedImages(unknown), unknown.request, questions);
    assert.deepEqual(asked.findings, []);
  });

  it("takes no web page for a schematic without extensions", async () => {
    const page = "<!doctype html>\n<html>\n<head>\n<title>Harbor</title>\n</head>\n</html>\n";
    const extensions = [{ name: "gvisor", version: "1" }];
    assert.deepEqual(await changes({ eachNode: { extensions, schematic: undefined } }, page), []);
  });

  describe("of boards", () => {
    const running = { id: "cd".repeat(32), factory: "factory.local" };
    const overlay = (name: string) => `overlay: {image: siderolabs/sbc, name: ${name}}\n`;
    const lostBy = async (next: string, before = overlay("rpi_generic")) => {
      const schematic = (host: string, asked: string) =>
        Promise.resolve(asked === running.id && host === running.factory ? before : next);
      const question = releaseQuestion({
        talos: [{ to: "1.13.0", image: builtImage(id, "1.13.0") }],
        eachNode: { schematic: running },
        request: { allow: ["generic-image"] },
      });
      const factory = { schematic } as unknown as ImageFactory;
      const questions = questionsTo({ factory, registry: {} as ImageRegistry });
      const asked = await checkSchematicChanges(
        plannedImages(question),
        question.request,
        questions,
      );
      return asked.findings.filter(({ code }) => code === "overlay-lost");
    };

    it("refuses a schematic without their overlay or with another one, also with generic-image", async () => {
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

    it("lets pass what keeps it, and machines that have none", async () => {
      assert.deepEqual(await lostBy(overlay("rpi_generic")), []);
      assert.deepEqual(await lostBy("customization: {}", "customization: {}"), []);
    });

    it("reads a schematic that is given by its content", async () => {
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

  it("tells nodes apart that run different extensions", async () => {
    const question = releaseQuestion({
      talos: [{ to: "1.13.0", image: builtImage(id, "1.13.0") }],
    });
    const [image] = plannedImages(question);
    assert.ok(image !== undefined);
    const nodes = image.nodes.map((node, index) =>
      index === 0 ? { ...node, extensions: [{ name: "zfs", version: "1" }] } : node,
    );
    const factory = { schematic: () => Promise.resolve(yaml) } as unknown as ImageFactory;
    const questions = questionsTo({ factory, registry: {} as ImageRegistry });
    const { findings } = await checkSchematicChanges(
      [{ ...image, nodes }],
      question.request,
      questions,
    );
    const alone = findings.filter(({ node }) => node === nodes[0]?.name);
    assert.deepEqual(alone.map(({ code }) => code).sort(), ["extensions-lost", "schematic-change"]);
    assert.equal(findings.length, 3);
  });
});

describe("schematicOverlay", () => {
  it("is the board's by name; undefined where there is none", () => {
    const yaml = "overlay: {image: siderolabs/sbc-raspberrypi, name: rpi_generic}";
    assert.equal(schematicOverlay(yaml), "rpi_generic");
    for (const text of ["customization: {}", "", "[", "overlay: 1", 'overlay: {name: ""}'])
      assert.equal(schematicOverlay(text), undefined, text);
  });
});

describe("schematicExtensions", () => {
  it("are the official ones, in order; none where there are none", () => {
    const yaml = "customization: {systemExtensions: {officialExtensions: [b, a]}}";
    assert.deepEqual(schematicExtensions(yaml), ["b", "a"]);
    for (const text of ["customization: {}", "", "[", "customization: {systemExtensions: 1}"])
      assert.deepEqual(schematicExtensions(text), [], text);
  });
});

const factory = imageFactory({ clock: notingClock() });
const snapshot = buildSnapshot();

describe("publishSchematic", () => {
  it("posts the request's own schematic to the factory of the plan's images, and nothing twice", () =>
    serveSimulated(async ({ host, sim }) => {
      const schematic = parseSchematic(
        "customization: {systemExtensions: {officialExtensions: [siderolabs/iscsi-tools, siderolabs/util-linux-tools, siderolabs/zfs]}}",
      );
      assert.ok(typeof schematic !== "string");
      const request = buildRequest({ schematic, schematicId: schematic.id, factory: host });
      const question = { plan: makePlan(snapshot, request).plan, request, snapshot };
      await publishSchematic(question, factory);
      await publishSchematic(question, factory);
      assert.equal(await factory.schematic(host, schematic.id), schematic.canonicalYaml);
      const posted = sim.log.filter(({ action }) => action === "schematic-created");
      assert.equal(posted.length, 1);
    }));

  it("asks nothing where the request describes none", () =>
    serveSimulated(async ({ host, sim }) => {
      const request = buildRequest({ factory: host });
      const question = { plan: makePlan(snapshot, request).plan, request, snapshot };
      await publishSchematic(question, factory);
      assert.deepEqual(sim.log, []);
    }));
});

const parsed = parseSchematic(
  "customization: {systemExtensions: {officialExtensions: [siderolabs/zfs]}}",
);
assert.ok(typeof parsed !== "string");
const schematic = parsed;

describe("ensureSchematic", () => {
  it("posts it where it is not known, once, so that its images can be had", () =>
    serveSimulated(async ({ host, sim }) => {
      await ensureSchematic(factory, host, schematic);
      await ensureSchematic(factory, host, schematic);
      assert.equal(sim.log.filter(({ action }) => action === "schematic-created").length, 1);
      const image = findImage(sim, `${host}/metal-installer/${schematic.id}:v1.13.0`);
      assert.ok(image?.kind === "installer");
      assert.deepEqual(image.system.extensions, [{ name: "zfs", version: "2.3.3" }]);
    }));

  it("says why it cannot", () =>
    serveSimulated(async ({ host, sim }) => {
      armFault(sim, { kind: "factory-unreachable" });
      await assert.rejects(ensureSchematic(factory, host, schematic), {
        code: "SCHEMATIC_NOT_POSTED",
        message: /cannot be reached/,
      });
    }));

  it("stops where the factory gives another id", () =>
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
