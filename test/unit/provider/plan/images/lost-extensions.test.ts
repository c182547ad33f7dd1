import assert from "node:assert/strict";
import { render } from "../../../../../provider/errors/render";
import { vanillaSchematic } from "../../../../../provider/model/images";
import {
  imageExtensions,
  imageOf,
  imageReader,
  checkExtensions,
  lostExtensions,
  readImage,
} from "../../../../../provider/plan/images/lost-extensions";
import { buildNode } from "../../../../support/snapshot-builder";
import { allowing } from "../../../../support/request-builder";
import { readAllowEntry } from "../../../../../provider/inputs/allow";
import { extensionEntry } from "../../../../../provider/model/allow";

describe("lost extensions", () => {
  const own = "ab".repeat(32);
  const given = "cd".repeat(32);
  const node = buildNode(
    { role: "worker", number: 1 },
    {
      schematic: { id: own, factory: "factory.local" },
      extensions: [{ name: "gvisor", version: "1" }],
    },
  );
  const schematic = { id: given, canonicalYaml: "", extensions: ["siderolabs/zfs"] };

  describe("imageExtensions", () => {
    const cases: readonly [string, readonly string[] | undefined][] = [
      [`factory.local/metal-installer/${own}:v1.13.0`, ["gvisor"]],
      [`factory.local/metal-installer/${given}:v1.13.0`, ["siderolabs/zfs"]],
      [`factory.local/metal-installer/${vanillaSchematic}:v1.13.0`, []],
      ["ghcr.io/siderolabs/installer:v1.13.0", []],
      [`factory.local/metal-installer/${"ef".repeat(32)}:v1.13.0`, undefined],
      ["registry.local/own:v1.13.0", undefined],
    ];
    for (const [image, held] of cases) {
      it(`are ${JSON.stringify(held)} in ${image}`, () => {
        assert.deepEqual(imageExtensions(node, image, { schematic }), held);
      });
    }
  });

  describe("an image that loses an extension", () => {
    const image = `factory.local/metal-installer/${given}:v1.13.0`;

    it("is refused with the hazard that overrides the refusal", () => {
      assert.deepEqual(lostExtensions(node, image, { schematic }), ["gvisor"]);
      const refusal = checkExtensions(node, image, { schematic, allow: [] });
      assert.ok(typeof refusal !== "string");
      assert.equal(refusal.hazard, "generic-image");
      assert.match(render(refusal.message), /runs: gvisor\. .* contains: siderolabs\/zfs\./);
    });

    it("can be allowed for an extension with any name", () => {
      const odd = { ...node, extensions: [{ name: "My Driver (v2)", version: "1" }] };
      const entry = readAllowEntry(extensionEntry("My Driver (v2)"));
      assert.ok(typeof entry !== "string");
      assert.equal(checkExtensions(odd, image, { schematic, allow: [entry] }), image);
    });

    it("is used if the hazard is allowed", () => {
      assert.equal(
        checkExtensions(node, image, { schematic, allow: allowing("generic-image:gvisor") }),
        image,
      );
    });
  });
});

describe("installed image", () => {
  const schematic = "ab".repeat(32);
  const worker = { role: "worker", number: 1 } as const;

  describe("readImage", () => {
    const table: readonly [string, ReturnType<typeof readImage>][] = [
      [
        `factory.talos.dev/metal-installer/${schematic}:v1.13.0`,
        { registry: "factory.talos.dev", family: "factory.talos.dev/metal-installer", schematic },
      ],
      [
        "ghcr.io/siderolabs/installer:v1.13.0",
        { registry: "ghcr.io", family: "ghcr.io/siderolabs/installer", schematic: undefined },
      ],
      [
        `registry.local:5000/mirror/installer/${schematic}:v1.13.0`,
        {
          registry: "registry.local:5000",
          family: "registry.local:5000/mirror/installer",
          schematic,
        },
      ],
      [
        "siderolabs/installer",
        { registry: undefined, family: "siderolabs/installer", schematic: undefined },
      ],
      ["NO image", { registry: undefined, family: undefined, schematic: undefined }],
    ];
    for (const [reference, image] of table) {
      it(`reads ${reference}`, () => {
        assert.deepEqual(readImage(reference), image);
        const read = imageReader();
        assert.deepEqual([read(reference), read(reference)], [image, image]);
      });
    }
  });

  describe("imageOf", () => {
    it("has a family only if the configured image has the running schematic", () => {
      const install = { extraKernelArgs: [], grubUseUkiCmdline: false };
      const image = `mirror.local/metal-installer/${schematic}:v1.12.0`;
      const own = buildNode(worker, {
        schematic: { id: schematic, factory: undefined },
        install: { ...install, image },
      });
      assert.equal(imageOf(own).family, "mirror.local/metal-installer");
      const other = { ...own, schematic: { id: "cd".repeat(32), factory: undefined } };
      assert.deepEqual(imageOf(other), {
        registry: undefined,
        family: undefined,
        schematic: "cd".repeat(32),
      });
      const plain = buildNode(worker, {
        schematic: undefined,
        install: { ...install, image: "ghcr.io/siderolabs/installer:v1.12.0" },
      });
      assert.equal(imageOf(plain).family, "ghcr.io/siderolabs/installer");
    });
  });
});
