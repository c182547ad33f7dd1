import assert from "node:assert/strict";
import type { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import { withLastBackup } from "../../../../../provider/lifecycle/engine/add-last-backup";
import { unreachable } from "../support/fake-dependencies";
import { sampleError } from "../../../../support/sample-error";
import { backupDir, disk, put } from "../../backup/stored-backups";
import { buildRequest } from "../../../../support/request-builder";

describe("withLastBackup", () => {
  const minute = 60_000;
  const taken = Date.parse("2026-11-23T10:00:00Z");
  const query = { request: buildRequest({ backupDirectory: backupDir }), clusterUid: "a-cluster" };
  const explain = async (error: UpgradeError, uid: string | undefined, sinceMs: number) => {
    const ports = disk(taken + sinceMs);
    await put(ports.files, "demo", { cluster: { name: "demo", uid: "a-cluster" }, takenAt: taken });
    return withLastBackup(error, { ...query, clusterUid: uid }, ports);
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
    const ports = disk(taken);
    Object.assign(ports.files, { list: () => Promise.reject(new Error("EACCES")) });
    assert.equal(await withLastBackup(error, query, ports), error);
  });
});
