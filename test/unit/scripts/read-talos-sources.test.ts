import assert from "node:assert/strict";
import { builtInMatrix } from "../../../provider/releases/matrix";
import { findNewNotes, reviewed, withEtcdVersions } from "../../../scripts/read-talos-sources";

const released = ["1.12.0", "1.13.0-rc.0", "1.13.0", "1.13.1", "1.13.2"];

describe("withEtcdVersions", () => {
  const entry = { minor: "1.13", latest: "1.13.2", etcdVersions: { "1.13.0 - 1.13.1": "3.6.9" } };

  it("adds the stable releases that are missing, once", async () => {
    const read = () => Promise.resolve('\tDefaultEtcdVersion = "v3.6.11"\n');
    const first = await withEtcdVersions(entry, released, read);
    assert.deepEqual(first.entry.etcdVersions, { ...entry.etcdVersions, "1.13.2": "v3.6.11" });
    assert.equal(first.changes.length, 1);
    assert.deepEqual((await withEtcdVersions(first.entry, released, read)).changes, []);
  });

  it("fails instead of guessing if the constant is gone", async () => {
    await assert.rejects(withEtcdVersions(entry, released, () => Promise.resolve("package x")));
  });
});

describe("findNewNotes", () => {
  const read = (version: string) =>
    Promise.resolve(
      `[notes.nvidia]\n[notes.pigz]\n${version === "1.13.0" ? "" : "  [notes.unseen]"}`,
    );

  for (const [minor, latest, expected] of [
    ["1.12", "1.12.0", []],
    ["1.13", "1.13.2", ["1.13.1 unseen"]],
    ["1.99", "1.99.0-rc.0", ["nvidia", "pigz", "unseen"].map((key) => `1.99.0-rc.0 ${key}`)],
  ] as const)
    it(`lists [${expected.join()}] for Talos ${minor}`, async () => {
      const tasks = await findNewNotes({ minor, latest }, released, read);
      assert.deepEqual(
        tasks.map((task) => task.replace(/^Talos (\S+).*`(.+)`.*/, "$1 $2")),
        expected,
      );
    });
});

describe("the reviewed release notes", () => {
  it("name only codes of the release data, and each note once", () => {
    const known = [...builtInMatrix.advisories, ...builtInMatrix.badReleases].map(
      ({ code }) => code,
    );
    for (const { advisories, harmless } of Object.values(reviewed)) {
      for (const code of Object.values(advisories).flat()) assert.ok(known.includes(code), code);
      const keys = [...Object.keys(advisories), ...Object.values(harmless).flat()];
      assert.deepEqual(keys, [...new Set(keys)]);
    }
  });

  it("end at the release that the data calls reviewed", () => {
    for (const { minor, reviewedUpTo } of builtInMatrix.talos)
      assert.equal(reviewedUpTo, /\bv(\S+)$/.exec(reviewed[minor]?.read ?? "")?.[1], minor);
  });
});
