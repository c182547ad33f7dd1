import assert from "node:assert/strict";
import {
  plannedImages,
  schematicFactories,
} from "../../../../../provider/adapters/image-factory/planned-images";
import { builtImage, releaseQuery } from "./release-query";

const id = "ab".repeat(32);

describe("plannedImages", () => {
  it("lists each image once, with its version and nodes", () => {
    const image = builtImage(id, "1.13.0");
    const query = releaseQuery({
      talos: [
        { to: "1.13.0", image },
        { to: "1.14.0", image: builtImage(id, "1.14.0") },
      ],
      kubernetes: ["1.35.1"],
    });
    const [first, second, ...more] = plannedImages(query);
    assert.deepEqual(more, []);
    assert.equal(first?.image, image);
    assert.equal(first.nodes.length, 5);
    assert.equal(second?.version, "1.14.0");
  });

  const cases: readonly [string, string, string | undefined][] = [
    ["the host itself", `factory.local:8443/metal-installer/${id}:v1.13.0`, "factory.local:8443"],
    ["the short name's host", `factory.local/installer-secureboot/${id}:v1.13.0`, "factory.local"],
    [
      "the running image's factory, for a proxy",
      `harbor.local/proxy/metal-installer/${id}:v1.13.0`,
      "origin.local",
    ],
    [
      "the running image's factory, for a mirror's own name",
      `mirror.local/boot/${id}:v1.13.0`,
      "origin.local",
    ],
  ];
  for (const [what, image, factory] of cases) {
    it(`uses as the factory ${what}`, () => {
      const eachNode = { schematic: { id, factory: "origin.local" } };
      const [planned] = plannedImages(releaseQuery({ talos: [{ to: "1.13.0", image }], eachNode }));
      assert.deepEqual(planned?.built, { schematic: id, factory });
    });
  }

  it("has no factory for a plain registry", () => {
    const talos = [{ to: "1.13.0", image: "ghcr.io/siderolabs/installer:v1.13.0" }];
    assert.equal(plannedImages(releaseQuery({ talos }))[0]?.built, undefined);
  });
});

describe("schematicFactories", () => {
  it("lists the factories that need the requested schematic", () => {
    const talos = [{ to: "1.13.0", image: builtImage(id, "1.13.0") }];
    const query = releaseQuery({ talos, request: {} });
    assert.deepEqual(schematicFactories(query, id), ["factory.talos.dev"]);
    assert.deepEqual(schematicFactories(query, "cd".repeat(32)), []);
  });
});
