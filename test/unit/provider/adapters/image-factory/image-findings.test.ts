import assert from "node:assert/strict";
import { render } from "../../../../../provider/errors/render";
import {
  droppedDigests,
  extensionMissing,
  imageMissing,
  imagesUnknown,
  kubernetesMissing,
  listed,
  onlyName,
  overlayLost,
  schematicNew,
  schematicUnknown,
  shortId,
  versionMissing,
} from "../../../../../provider/adapters/image-factory/image-findings";
import { plannedImages } from "../../../../../provider/adapters/image-factory/planned-images";
import { buildNode } from "../../../../support/snapshot-builder";
import { releaseQuery } from "./release-query";

const id = "ab".repeat(32);
const image = {
  image: `f.local/metal-installer/${id}:v1.13.0`,
  version: "1.13.0",
  nodes: [buildNode({ role: "worker", number: 1 })],
  built: { schematic: id, factory: "f.local" },
};

describe("image findings", () => {
  const findings = [
    imageMissing(image),
    versionMissing("f.local", "1.13.7", ["1.12.9", "1.13.1", "1.13.0"]),
    versionMissing("f.local", "1.99.0", ["1.13.0"]),
    schematicUnknown("f.local", id),
    schematicNew("f.local", id),
    extensionMissing(image, ["siderolabs/zfs"]),
    overlayLost({ nodes: ["a", "b"], runs: "rpi_generic", target: id, next: undefined }),
    kubernetesMissing("1.99.0", ["a"]),
    imagesUnknown("f.local cannot be reached", ["a", "b"]),
  ];

  it("name the node if exactly one is affected", () => {
    assert.deepEqual(
      findings.filter(({ node }) => node === "demo-worker-1").map(({ code }) => code),
      ["image-missing", "extension-missing"],
    );
  });

  it("suggest the latest patch release of the same minor", () => {
    assert.match(render(findings[1]?.remedy ?? ""), /talosVersion: "1\.13\.1"/);
    assert.match(render(findings[2]?.remedy ?? ""), /https:\/\/f\.local\/versions/);
    assert.equal(shortId(id), "abababab…");
  });
});

const digest = `sha256:${"ab".repeat(32)}`;

function findings(written: string | undefined, image: string) {
  const install = { image: written, extraKernelArgs: [], grubUseUkiCmdline: false };
  const talos = [{ to: "1.13.0", image }];
  return droppedDigests(plannedImages(releaseQuery({ talos, eachNode: { install } })));
}

describe("droppedDigests", () => {
  it("lists the nodes that lose their pinned digest in one note", () => {
    const [finding, ...more] = findings(`a.local/i:v1.12.0@${digest}`, "a.local/i:v1.13.0");
    assert.deepEqual(more, []);
    assert.match(
      finding?.message ?? "",
      /^The machine configuration of demo-control-plane-1, .* pins/,
    );
  });

  it("reports nothing if no image was pinned or the new image is pinned too", () => {
    assert.deepEqual(findings("a.local/i:v1.12.0", "a.local/i:v1.13.0"), []);
    assert.deepEqual(findings(undefined, "a.local/i:v1.13.0"), []);
    assert.deepEqual(findings(`a.local/i@${digest}`, `a.local/i:v1.13.0@${digest}`), []);
  });
});

describe("listed", () => {
  it("truncates long lists", () => {
    assert.equal(listed(["a", "b", "a"]), "a, b");
    assert.equal(listed(["1", "2", "3", "4", "5"]), "1, 2, 3, 4, 5");
    assert.equal(listed(["1", "2", "3", "4", "5", "6"]), "1, 2, 3, 4 and 2 more");
  });
});

describe("onlyName", () => {
  it("returns the name only if there is exactly one", () => {
    assert.equal(onlyName(["a"]), "a");
    assert.equal(onlyName(["a", "b"]), undefined);
    assert.equal(onlyName([]), undefined);
  });
});
