import assert from "node:assert/strict";
import { releaseNotes } from "../../../../cli/rehearse/release-notes";
import { buildCopy } from "./build-copy";

describe("releaseNotes", () => {
  it("links to every minor version that the upgrade reaches", () => {
    const versions = { talosVersion: "1.14.1", kubernetesVersion: "1.35.4" };
    assert.deepEqual(releaseNotes({ ...buildCopy(), arguments: versions }), [
      "https://github.com/siderolabs/talos/releases/tag/v1.13.0",
      "https://github.com/siderolabs/talos/releases/tag/v1.14.0",
    ]);
  });
});
