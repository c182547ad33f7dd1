import assert from "node:assert/strict";
import fc from "fast-check";
import {
  maxManifestLength,
  manifestText,
  parseManifest,
} from "../../../../provider/backup/manifest";
import { buildManifest } from "../../../support/manifest-builder";

describe("parseManifest", () => {
  it("reads what manifestText writes", () => {
    const manifest = buildManifest();
    assert.deepEqual(parseManifest(manifestText(manifest)), manifest);
    const uncounted = buildManifest({ etcd: { revision: 5, keys: undefined }, encryption: "age" });
    assert.deepEqual(parseManifest(manifestText(uncounted)), uncounted);
    const encrypted = buildManifest({ encryption: "age", sealedTo: "ab".repeat(32) });
    assert.deepEqual(parseManifest(manifestText(encrypted)), encrypted);
    const highestVersions = { talos: "1.13.0", kubernetes: "1.35.1" };
    const mixed = buildManifest({ highestVersions, upgrade: "resumed" });
    assert.deepEqual(parseManifest(manifestText(mixed)), mixed);
  });

  it("ignores an unknown label from a later release", () => {
    const text = manifestText(buildManifest({ upgrade: "before" })).replace('"before"', '"after"');
    assert.deepEqual(parseManifest(text), buildManifest());
  });

  it("rejects anything else", () => {
    const text = manifestText(buildManifest());
    const json = JSON.parse(text) as Record<string, unknown>;
    const changed = (change: object): string => JSON.stringify({ ...json, ...change });
    const others = [
      "",
      "null",
      "[]",
      "{",
      text.slice(0, -3),
      changed({ kind: "another" }),
      changed({ version: 2 }),
      changed({ takenAt: "yesterday" }),
      changed({ proof: "hope" }),
      changed({ versions: { talos: "v1.12", kubernetes: "1.35.1" } }),
      changed({ snapshot: undefined }),
      `${text}${" ".repeat(maxManifestLength)}`,
    ];
    for (const other of others) assert.equal(parseManifest(other), undefined, other.slice(0, 80));
  });

  it("rejects file names outside the store", () => {
    const json = JSON.parse(manifestText(buildManifest())) as { snapshot: object };
    for (const name of ["../etc/passwd", "/etc/passwd", "a/b", "..", ".hidden", "a\nb", ""]) {
      const text = JSON.stringify({ ...json, snapshot: { ...json.snapshot, name } });
      assert.equal(parseManifest(text), undefined, name);
    }
  });

  it("never throws", () => {
    fc.assert(
      fc.property(fc.oneof(fc.string(), fc.json()), (text) => {
        assert.equal(parseManifest(text), undefined);
      }),
    );
  });
});
