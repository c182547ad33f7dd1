import { createHash } from "node:crypto";
import type { Files } from "../../ports";
import type { RestoreResult, RestoreTask } from "../ports";
import type { VerificationLevel } from "../../model/backup-settings";
import {
  stalenessOf,
  type LiveClusterCounts,
  comparedPrefixes,
  differencesAfterRestore,
  differencesIn,
} from "./compare-content";
import { BboltError, lastKey, type ReadRange } from "./bbolt";
import { mainRevision, openEtcdDatabase, readContent } from "./read-content";

export type SnapshotVerification = VerifiedSnapshot | VerificationFailure;

export interface VerifiedSnapshot {
  readonly kind: "proven";
  /** In bytes, including the 32-byte checksum. */
  readonly size: number;
  /** Hexadecimal SHA-256 of the entire file. */
  readonly sha256: string;
  readonly etcdRevision: number;
  /** Undefined if the verification level does not count them. */
  readonly keys: number | undefined;
  /** Milliseconds; undefined if it was not restored. */
  readonly restoreMs: number | undefined;
}

export interface VerificationFailure {
  /**
   * `outdated`: complete, but older than the cluster's revision before it was taken, because its member lags.
   * `untried`: verification could not run on this machine, so the snapshot may be valid.
   */
  readonly kind: "unproven" | "outdated" | "untried";
  readonly problem: string;
}

interface VerifyOptions {
  /** For the level `restore`. */
  readonly restore?:
    | ((task: Pick<RestoreTask, "etcdVersion" | "revision" | "prefixes">) => Promise<RestoreResult>)
    | undefined;
  readonly level: VerificationLevel;
  /** Undefined if there is no live cluster to compare with. */
  readonly around?: LiveClusterCounts | undefined;
}

// A snapshot is the database followed by its SHA-256 (etcd v3.6.0 server/etcdserver/api/v3rpc/maintenance.go).
const checksumBytes = 32;
const blockBytes = 512;

/**
 * Verifies an etcd snapshot. `checksum`: the size and checksum are correct, and it opens as an etcd database. `read`:
 * every key is read and compared with the live cluster. `restore`: a real etcd serves the same keys. talosctl checks
 * only the size (v1.14 cmd/talosctl/cmd/talos/etcd.go). Throws only file read errors.
 */
export async function verifySnapshotFile(
  files: Pick<Files, "size" | "stream" | "readBytes">,
  path: string,
  options: VerifyOptions,
): Promise<SnapshotVerification> {
  const size = await files.size(path);
  if (size === undefined) return invalid("the file does not exist");
  if (size % blockBytes !== checksumBytes) {
    return invalid(`its size of ${String(size)} bytes is not valid for a database with a checksum`);
  }
  const databaseBytes = size - checksumBytes;
  const stored = await files.readBytes(path, databaseBytes, checksumBytes);
  const sums = await snapshotSums(files.stream(path), databaseBytes);
  if (sums.size !== size) return invalid("it changed while it was read");
  if (Buffer.from(stored).toString("hex") !== sums.database) {
    return invalid("its content does not match the checksum at its end");
  }
  const reading = await readDatabase(
    (offset, length) =>
      files.readBytes(path, offset, Math.max(0, Math.min(length, databaseBytes - offset))),
    options,
  ).catch((error: unknown) => {
    if (!(error instanceof BboltError)) throw error;
    return invalid(`its database cannot be read: ${error.message}`);
  });
  return "kind" in reading ? reading : { kind: "proven", size, sha256: sums.file, ...reading };
}

async function readDatabase(
  read: ReadRange,
  { level, around, restore }: VerifyOptions,
): Promise<Pick<VerifiedSnapshot, "etcdRevision" | "keys" | "restoreMs"> | VerificationFailure> {
  if (level === "checksum") {
    const last = await lastKey(await openEtcdDatabase(read), "key");
    const etcdRevision = last === undefined ? 0 : mainRevision(last);
    return { etcdRevision, keys: undefined, restoreMs: undefined };
  }
  const content = await readContent(read, comparedPrefixes);
  const differences = around ? differencesIn(content, around) : [];
  if (differences.length > 0) return invalid(differences.join("; "));
  const problem = around && stalenessOf(content, around);
  if (problem !== undefined) return { kind: "outdated", problem };
  const { revision, etcdVersion, keys } = content;
  if (level === "read") return { etcdRevision: revision, keys, restoreMs: undefined };
  const restored = await restore?.({ revision, etcdVersion, prefixes: comparedPrefixes });
  if (restored === undefined) return invalid("restoring is not available here");
  if (restored.kind === "failed") return invalid(restored.reason);
  if (restored.kind === "untried") return { kind: "untried", problem: restored.reason };
  const lost = differencesAfterRestore(content, restored.content);
  if (lost.length > 0) return invalid(lost.join("; "));
  return { etcdRevision: revision, keys, restoreMs: restored.content.durationMs };
}

function invalid(problem: string): VerificationFailure {
  return { kind: "unproven", problem };
}

/** Hexadecimal SHA-256 sums. */
interface SnapshotSums {
  /** Of the database, without the trailing checksum. */
  readonly database: string;
  readonly file: string;
  /** Bytes. */
  readonly size: number;
}

/** Hashes a snapshot in one pass. `databaseBytes` is its size without the trailing checksum. */
export async function snapshotSums(
  content: AsyncIterable<Uint8Array>,
  databaseBytes: number,
): Promise<SnapshotSums> {
  const hash = createHash("sha256");
  let size = 0;
  let database: string | undefined;
  for await (const chunk of content) {
    const ofDatabase = chunk.subarray(0, Math.max(0, databaseBytes - size));
    hash.update(ofDatabase);
    size += chunk.length;
    if (ofDatabase.length < chunk.length) {
      database ??= hash.copy().digest("hex");
      hash.update(chunk.subarray(ofDatabase.length));
    }
  }
  const file = hash.digest("hex");
  return { database: database ?? file, file, size };
}
