import assert from "node:assert/strict";
import { patchCache } from "../../../../../provider/lifecycle/connect/patch-cache";
import { memoryFiles } from "../../../../../simulator/in-process/memory-files";

describe("patchCache", () => {
  const key = { clusterUid: "a", talosVersion: "1.14.8", kubernetesVersion: "1.36.8" };
  const choice = { patches: ["1.13.15"], dropped: [] };
  const clock = { now: () => 0, sleep: () => Promise.resolve() };

  it("keeps clusters and requested versions apart", async () => {
    const files = memoryFiles();
    await patchCache("/cache", { files, clock }).write(key, choice);
    const later = patchCache("/cache", { files, clock });
    assert.deepEqual((await later.read(key))?.patches, choice.patches);
    for (const field of Object.keys(key))
      assert.equal(await later.read({ ...key, [field]: "other" }), undefined);
  });

  it("ignores a damaged file", async () => {
    const files = memoryFiles();
    const cache = patchCache("/cache", { files, clock });
    for (const text of ["", "{", "null", '{"previewedAt":0,"patches":["x"],"dropped":[]}']) {
      await files.writeText(cache.pathOf(key), text, 0o600);
      assert.equal(await cache.read(key), undefined);
    }
  });
});
