import assert from "node:assert/strict";
import { hasChangeOf } from "../../../../../provider/model/changes/has-change";

type Hop = Parameters<typeof hasChangeOf>[0];
type Node = Parameters<typeof hasChangeOf>[1];

const [oldId, newId] = ["a".repeat(64), "b".repeat(64)];
const image = `factory.talos.dev/metal-installer/${newId}:v1.13.4`;
const talos = { kind: "talos", to: "1.13.4", isUpgrade: true, nodes: [{ image }] };
const newImage = { ...talos, isUpgrade: false };
const kubernetes = { kind: "kubernetes", to: "1.35.1", isUpgrade: true, nodes: [] };
const configuration = { ...newImage, kind: "reboot", nodes: [{ image, staged: {} }] };

describe("hasChangeOf", () => {
  // prettier-ignore
  const rows: readonly (readonly [string, hop: object, node: object, boolean])[] = [
    ["runs the new Talos", talos, {}, true],
    ["runs the old Talos", talos, { talosVersion: "1.13.0" }, false],
    ["runs the new image", newImage, { schematic: { id: newId } }, true],
    ["runs the old image of the same version", newImage, { schematic: { id: oldId } }, false],
    ["runs an unknown image", newImage, {}, false],
    ["runs the new kubelet", kubernetes, {}, true],
    ["runs the old kubelet", kubernetes, { kubeletVersion: "1.34.1" }, false],
    ["has activated its configuration", configuration, {}, true],
    ["still has it staged", configuration, { staged: {} }, false],
    ["is only rebooted", { ...newImage, kind: "reboot" }, {}, false],
  ];
  for (const [title, hop, differences, expected] of rows)
    it(`is ${expected} for a node that ${title}`, () => {
      const node = { talosVersion: "1.13.4", kubeletVersion: "1.35.1", ...differences };
      assert.equal(hasChangeOf(hop as Hop, node as Node), expected);
    });
});
