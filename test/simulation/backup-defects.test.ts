import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type VerificationLevel, verificationLevels } from "../../provider/model/backup-settings";
import type { Ports } from "../../provider/ports";
import type { RunResult } from "../../provider/run/job/run-result";
import { runUpgrade } from "../../provider/run/run";
import { watchInvariants } from "../../simulator/invariants";
import { type Bucket, writeDatabase } from "../../simulator/cluster/etcd/bbolt";
import { etcdBuckets } from "../../simulator/cluster/etcd/snapshot";
import { snapshotEtcd } from "../../simulator/cluster/operations/etcd";
import type { SimulatedCluster } from "../../simulator/cluster/types";
import { projectRoot } from "../../scripts/project-root";
import { sample } from "../support/sample";
import { brokenLease } from "../support/bbolt-builder";
import { assertNoViolation } from "./assertions";
import { simulate, type Simulation } from "./simulate";

/** The table in docs/environment.md: which verification level detects which defect. */
const noticedDefects = JSON.parse(
  readFileSync(join(projectRoot(), "test/simulation/noticed-defects.json"), "utf8"),
) as Readonly<Record<string, readonly VerificationLevel[]>>;

/** Damages the snapshot, as if talosctl had written it so. */
type Defect = (snapshot: Uint8Array, sim: SimulatedCluster, number: number) => Uint8Array;

interface Row {
  readonly defect: Defect;
  /** How many variants are tried. */
  readonly times: number;
}

/** By the names in the table of docs/environment.md. */
const rows: Readonly<Record<string, Row>> = {
  "truncated at any point": {
    defect: (snapshot, _sim, number) =>
      snapshot.slice(0, Math.floor((snapshot.length * number) / 10)),
    times: 10,
  },
  // test/unit/provider/backup/verify/read-content.slow.test.ts tries all 10,000.
  "any of 10,000 single bytes changed": {
    defect: (snapshot, _sim, number) => {
      const changed = Uint8Array.from(snapshot);
      const at = Math.floor((snapshot.length * number) / 5);
      changed[at] = (changed[at] ?? 0) ^ (1 + number);
      return changed;
    },
    times: 5,
  },
  "wrong trailing checksum": {
    defect: (snapshot) => Buffer.concat([snapshot.slice(0, -32), Buffer.alloc(32, 7)]),
    times: 1,
  },
  "empty file": { defect: () => new Uint8Array(), times: 1 },
  "snapshot of another cluster": {
    defect: () => snapshotOf(simulate({ sim: { seed: 99 } }).sim),
    times: 1,
  },
  "stale by one write": {
    defect: (_snapshot, sim) => withEntries(sim, (entries) => entries.slice(0, -1)),
    times: 1,
  },
  "missing the latest writes": {
    defect: (_snapshot, sim) => withEntries(sim, (entries) => entries.slice(0, -40)),
    times: 1,
  },
  "corrupt key-value entry with a valid checksum": {
    defect: (_snapshot, sim) =>
      withEntries(sim, ([first, ...others]) =>
        first === undefined ? [] : [{ ...first, value: Buffer.alloc(40, 255) }, ...others],
      ),
    times: 1,
  },
  // test/unit/provider/backup/verify/restore-snapshot.slow.test.ts shows what a real etcd says.
  "corrupt lease entry with a valid checksum": {
    defect: (_snapshot, sim) => withChecksum([...etcdBuckets(sim), brokenLease]),
    times: 1,
  },
};

describe("a corrupt backup", function () {
  it("has a row in the table for each defect", () => {
    assert.deepEqual(Object.keys(noticedDefects), Object.keys(rows));
  });

  for (const level of verificationLevels) {
    it(`${level}: a valid snapshot lets the run continue`, async () => {
      assert.equal(await isDetected(level, (snapshot) => snapshot), false);
    });

    for (const [name, { defect, times }] of Object.entries(rows)) {
      const shouldNotice = noticedDefects[name]?.includes(level) === true;
      const end = shouldNotice ? "stops the run before any change" : "is not detected";
      it(`${level}: ${name} ${end}`, async () => {
        for (const number of sample(2, [...Array(times).keys()])) {
          const found = await isDetected(level, (snapshot, sim) => defect(snapshot, sim, number));
          assert.equal(found, shouldNotice, `${name} ${number}`);
        }
      });
    }
  }
});

/** True if the run stops at the backup without touching the cluster. Otherwise it must succeed. */
async function isDetected(
  backupVerification: VerificationLevel,
  defect: (snapshot: Uint8Array, sim: SimulatedCluster) => Uint8Array,
): Promise<boolean> {
  // Only Kubernetes is upgraded, which is the shortest run.
  const simulation = simulate({ request: { backupVerification, talosVersion: "1.12.0" } });
  const { sim } = simulation;
  const checker = watchInvariants(sim);
  const { result, changes } = await runWith(simulation, (snapshot) => defect(snapshot, sim));
  checker.finish();
  if (result.kind !== "failed") return false;
  assert.equal(result.error.code, "BACKUP_UNPROVEN", result.error.message);
  assert.deepEqual(changes, []);
  assertNoViolation(sim);
  return true;
}

interface BackupRun {
  readonly result: RunResult;
  /** Mutations of the cluster. */
  readonly changes: readonly string[];
}

async function runWith(
  { sim, start, settle }: Simulation,
  defect: (snapshot: Uint8Array) => Uint8Array,
): Promise<BackupRun> {
  const { upgrade, ports } = start();
  const begun = sim.log.length;
  const talosctl: Ports["talosctl"] = {
    ...ports.talosctl,
    etcdSnapshot: async (node, path, options) => {
      const result = await ports.talosctl.etcdSnapshot(node, path, options);
      ports.files.writeBytes(path, defect(ports.files.contents.get(path) ?? new Uint8Array()));
      return result;
    },
  };
  const result = await settle(runUpgrade({ ...upgrade, ports: { ...ports, talosctl } }));
  const changes = sim.log
    .slice(begun)
    .filter(({ isMutation }) => isMutation)
    .map(({ action, detail }) => `${action} ${detail}`);
  return { result, changes };
}

function snapshotOf(sim: SimulatedCluster): Uint8Array {
  const [node] = sim.nodes.values();
  assert.ok(node !== undefined);
  return snapshotEtcd(sim, node);
}

/** A snapshot of this cluster with other entries and correct checksums. */
function withEntries(
  sim: SimulatedCluster,
  change: (entries: Bucket["entries"]) => Bucket["entries"],
): Uint8Array {
  const buckets = etcdBuckets(sim).map((bucket) =>
    bucket.name === "key" ? { ...bucket, entries: change(bucket.entries) } : bucket,
  );
  return withChecksum(buckets);
}

function withChecksum(buckets: readonly Bucket[]): Uint8Array {
  const database = writeDatabase([...buckets]);
  return Buffer.concat([database, createHash("sha256").update(database).digest()]);
}
