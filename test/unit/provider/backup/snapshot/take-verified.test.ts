import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import assert from "node:assert/strict";
import type { Talosctl } from "../../../../../provider/ports";
import { takeVerifiedSnapshot } from "../../../../../provider/backup/snapshot/take-verified";
import { backupSubjectOf } from "../../../../../provider/backup/subject";
import { buildCommandResult } from "../../../../support/command-result-builder";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { buildEtcdDatabase, withChecksum } from "../../../../support/bbolt-builder";
import { withTempDirectory } from "../../../../support/temp-directory";
import { invertBytes, quietPorts } from "../support";

const unexpected = () => Promise.reject(new Error("unexpected call"));

function take(directory: string, saved: Uint8Array) {
  const talosctl: Pick<Talosctl, "etcdSnapshot"> = {
    etcdSnapshot: (_node, path) => {
      writeFileSync(path, saved);
      return Promise.resolve(buildCommandResult({ durationMs: 1 }));
    },
  };
  const talos = {
    persistentConfiguration: () => Promise.resolve(undefined),
    machineConfiguration: unexpected,
  };
  const backupStores = { open: unexpected, openCipher: unexpected };
  return takeVerifiedSnapshot(
    { ...quietPorts, talosctl: talosctl as Talosctl, talos, backupStores },
    {
      subject: backupSubjectOf(buildSnapshot()),
      directory,
      base: join(directory, "demo"),
      deadlineMs: 1_000,
      clearPath: join(directory, "snapshot"),
      encrypt: invertBytes,
      proof: "checksum",
      restorations: { assertReady: unexpected, restore: unexpected },
      countObjects: unexpected,
    },
  );
}

describe("takeVerifiedSnapshot", () => {
  it("leaves a verified working file, or quarantines a corrupt one", async () => {
    await withTempDirectory(async (directory) => {
      const good = withChecksum(buildEtcdDatabase(77));
      assert.equal((await take(directory, good)).etcdRevision, 77);
      assert.deepEqual(readdirSync(directory), ["snapshot"]);
      await assert.rejects(take(directory, good.subarray(0, 4_128)), /demo\.bad\.age: /);
      assert.deepEqual(readdirSync(directory), ["demo.bad.age"]);
    });
  });
});
