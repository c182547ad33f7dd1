import assert from "node:assert/strict";
import { manifestText } from "../../../../../provider/backup/manifest";
import type { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import { withLastBackup } from "../../../../../provider/lifecycle/engine/add-last-backup";
import { memoryFiles } from "../../../../../simulator/in-process/memory-files";
import { buildManifest } from "../../../../support/manifest-builder";
import { unreachable } from "../support/fake-dependencies";
import { sampleError } from "../../../../support/sample-error";

describe("withLastBackup", () => {
  const minute = 60_000;
  const taken = Date.parse("2026-11-23T10:00:00Z");
  const query = { request: { backupDirectory: "/backups" }, clusterUid: "a-cluster" };
  const explain = async (error: UpgradeError, uid: string | undefined, sinceMs: number) => {
    const cluster = { ...buildManifest().cluster, uid: "a-cluster" };
    const text = manifestText(buildManifest({ cluster, takenAt: taken }));
    const files = {
      ...memoryFiles(),
      list: () =>
        Promise.resolve([
          { name: "demo.manifest.json", size: text.length, modified: taken },
          { name: "demo.snapshot", size: 1, modified: taken },
        ]),
      readText: (path: string) =>
        path === "/backups/demo.manifest.json" ? Promise.resolve(text) : assert.fail(path),
    };
    const clock = { now: () => taken + sinceMs, sleep: () => Promise.resolve() };
    return withLastBackup(error, { ...query, clusterUid: uid }, { files, clock });
  };

  it("mentions a backup taken shortly before the cluster became unreachable", async () => {
    const { code, message } = await explain(unreachable(), "a-cluster", 20 * minute);
    assert.equal(code, "CLUSTER_UNREACHABLE");
    assert.match(message, /backed up at 2026-11-23T10:00:00\.000Z/);
  });

  for (const [name, error, uid, sinceMs] of [
    ["if the backup is old", unreachable(), "a-cluster", 180 * minute],
    ["if the backup is of another cluster", unreachable(), "another", minute],
    ["if the state names no cluster", unreachable(), undefined, minute],
    ["if it has another code", sampleError("PLAN_REFUSED"), "a-cluster", minute],
  ] as const) {
    it(`leaves the error unchanged ${name}`, async () => {
      assert.equal(await explain(error, uid, sinceMs), error);
    });
  }

  it("leaves the error unchanged if the directory cannot be read", async () => {
    const error = unreachable();
    const files = { ...memoryFiles(), list: () => Promise.reject(new Error("EACCES")) };
    const clock = { now: () => taken, sleep: () => Promise.resolve() };
    assert.equal(await withLastBackup(error, query, { files, clock }), error);
  });
});
