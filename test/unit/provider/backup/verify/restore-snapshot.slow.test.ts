import assert from "node:assert/strict";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { restoreSnapshot } from "../../../../../provider/backup/verify/restore-snapshot";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import { writeDatabase } from "../../../../../simulator/cluster/etcd/bbolt";
import { etcdBuckets } from "../../../../../simulator/cluster/etcd/snapshot";
import { snapshotEtcd } from "../../../../../simulator/cluster/operations/etcd";
import { findEtcd, findEtcdutl } from "../../../../../scripts/find-tools";
import { brokenLease, withChecksum } from "../../../../support/bbolt-builder";
import { smallSimulated } from "../../../simulator/cluster/fixtures/small-world";
import { withFolder } from "../support";
import { writeProgram } from "./support";

const prefixes = ["/registry/pods/", "/registry/secrets/"];

interface Given {
  readonly etcd?: string;
  readonly etcdutl?: string;
  readonly revision: number;
  readonly deadlineMs?: number;
  readonly signal?: AbortSignal;
}

async function restore(
  folder: string,
  file: Uint8Array,
  { etcd, etcdutl, revision, deadlineMs = 300_000, signal }: Given,
) {
  const folders = { data: join(folder, "data"), sockets: join(folder, "sockets") };
  for (const each of Object.values(folders)) mkdirSync(each);
  const path = join(folder, "demo.snapshot");
  writeFileSync(path, file);
  const programs = { etcd: etcd ?? (await findEtcd()), etcdutl: etcdutl ?? (await findEtcdutl()) };
  const task = { path, etcdVersion: undefined, revision, prefixes, deadlineMs, signal };
  const result = await restoreSnapshot(programs, task, { folders, clock: systemClock });
  return { result, folders };
}

describe("restoreSnapshot", function () {
  const { sim, controlPlane } = smallSimulated();
  const file = snapshotEtcd(sim, controlPlane(1));
  const { revision } = sim.etcd;

  it("lets a real etcd serve what a real etcdutl restored, on socket files alone", async () => {
    await withFolder(async (folder) => {
      const { result, folders } = await restore(folder, file, { revision });
      assert.ok(result.kind === "restored", JSON.stringify(result));
      const { keys, counts, durationMs } = result.content;
      const [pods = 0, secrets] = ["Pod", "Secret"].map((kind) => sim.kubernetes.list(kind).length);
      assert.deepEqual(counts, { "/registry/pods/": pods, "/registry/secrets/": secrets });
      assert.ok(keys > pods && durationMs > 0);
      // The server has ended: its sockets are gone.
      assert.deepEqual(readdirSync(folders.sockets), []);
    });
  });

  it("tells why etcdutl does not restore what is damaged", async () => {
    await withFolder(async (folder) => {
      const damaged = Uint8Array.from(file);
      damaged[9_000] = (damaged[9_000] ?? 0) ^ 1;
      const { result } = await restore(folder, damaged, { revision });
      assert.ok(result.kind === "failed");
      assert.match(result.reason, /^etcdutl does not restore it: .*sha256/);
    });
  });

  it("tells why etcd does not serve it", async () => {
    await withFolder(async (folder) => {
      const etcd = writeProgram(join(folder, "etcd"), "echo 'panic: no' >&2; exit 2");
      const { result } = await restore(folder, file, { revision, etcd });
      const reason = "etcd does not serve what was restored: panic: no";
      assert.deepEqual(result, { kind: "failed", reason });
    });
  });

  it("tells what kept it from trying, which says nothing about the snapshot", async () => {
    const stopped = AbortSignal.abort();
    const cases = [
      ["exec sleep 30", { deadlineMs: 300 }, /it did not end within/],
      ["exec sleep 30", { signal: stopped }, /it was stopped/],
      ["echo 'Error: write db: no space left on device' >&2; exit 1", {}, /no space left/],
    ] as const;
    for (const [script, given, reason] of cases) {
      await withFolder(async (folder) => {
        const etcdutl = writeProgram(join(folder, "etcdutl"), script);
        const { result } = await restore(folder, file, { revision, etcdutl, ...given });
        assert.ok(result.kind === "untried", JSON.stringify(result));
        assert.match(result.reason, reason);
      });
    }
  });

  it("tells what a real etcd does not serve though every checksum is right", async () => {
    await withFolder(async (folder) => {
      const database = writeDatabase([...etcdBuckets(sim), brokenLease]);
      const { result } = await restore(folder, withChecksum(database), { revision });
      assert.ok(result.kind === "failed");
      assert.match(result.reason, /^etcd does not serve what was restored: panic: .*lease/);
    });
  });

  it("tells what etcd says of a revision that it does not have", async () => {
    await withFolder(async (folder) => {
      const { result } = await restore(folder, file, { revision: revision + 5 });
      assert.ok(result.kind === "failed");
      assert.match(result.reason, /future revision/);
    });
  });
});
