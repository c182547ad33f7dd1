import assert from "node:assert/strict";
import { describeAbsentBackups } from "../../../../cli/backup/absent-backups";
import type { Listing } from "../../../../provider/backup/archive/read-backups";
import { exampleManifest as manifest } from "./restore/example-recovery";

const here = { base: "demo-2", manifest, size: 1, isComplete: true, snapshotLocation: "/b/here" };
const listings: readonly Listing[] = [{ kind: "listed", place: "/b", backups: [here] }];
const files = {
  size: (path: string) => Promise.resolve(path === "/b/demo.untried.age" ? 1 : undefined),
};

describe("describeAbsentBackups", () => {
  const rows: readonly (readonly [string, boolean])[] = [
    ["/home/alice/demo-1.snapshot.age", true],
    ["demo-1", true],
    ["/home/alice/demo-2.snapshot.age", false],
    ["demo-2", false],
    ["/b/demo.untried.age", false],
    ["s3://bucket/demo-1.snapshot.age", false],
  ];
  for (const [path, isNamed] of rows) {
    it(`${isNamed ? "names" : "does not name"} ${path}`, async () => {
      for (const lastUpgrade of [{ backups: [{ path }], backup: null }, { backup: { path } }]) {
        const lines = await describeAbsentBackups(files, [{ outputs: { lastUpgrade } }], listings);
        assert.deepEqual(
          lines.map((line) => line.includes(path)),
          isNamed ? [true] : [],
        );
      }
    });
  }

  it("names nothing before the first upgrade", async () => {
    assert.deepEqual(await describeAbsentBackups(files, [{ outputs: {} }], listings), []);
  });
});
