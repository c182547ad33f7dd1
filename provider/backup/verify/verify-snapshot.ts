import { createHash } from "node:crypto";
import type { Files } from "../../ports";
import type { RestoreResult, RestoreTask } from "../ports";
import type { ProofLevel } from "../settings";
import {
  ageOf,
  type ClusterAround,
  comparedPrefixes,
  differencesAfterRestore,
  differencesIn,
} from "./compare-content";
import { BboltError, lastKey, type ReadRange } from "./bbolt";
import { type DatabaseContent, mainRevision, openEtcdDatabase, readContent } from "./read-content";

export type SnapshotProof =
  | {
      readonly kind: "proven";
      /** Bytes, with the checksum's 32. */
      readonly size: number;
      /** Hexadecimal SHA-256 of the whole file. */
      readonly sha256: string;
      readonly etcdRevision: number;
      /** Undefined if the proof did not count them. */
      readonly keys: number | undefined;
      /** Milliseconds; undefined if it was not restored. */
      readonly restoreMs: number | undefined;
    }
  | { readonly kind: "unproven"; readonly problem: string }
  | Outdated
  | Untried;

/** Complete, but older than the cluster was before it was taken: its member follows slowly. */
interface Outdated {
  readonly kind: "outdated";
  readonly problem: string;
}

/** This machine could not try it, so it may be good. */
interface Untried {
  readonly kind: "untried";
  readonly problem: string;
}

interface WantedProof {
  /** For the level `restore`. */
  readonly restore?:
    | ((task: Pick<RestoreTask, "etcdVersion" | "revision" | "prefixes">) => Promise<RestoreResult>)
    | undefined;
  readonly level: ProofLevel;
  /** Undefined if there is no live cluster to compare with. */
  readonly around?: ClusterAround | undefined;
}

// etcd v3.6.0 server/etcdserver/api/v3rpc/maintenance.go: the database, then the SHA-256 of it.
const checksumBytes = 32;
const blockBytes = 512;

/**
 * Proves an etcd snapshot to a level. `checksum`: size and checksum are right, and it opens as an etcd database.
 * `read`: every key is read and compared with the live cluster. `restore`: a real etcd serves the same. (talosctl
 * compares only the size: v1.14 cmd/talosctl/cmd/talos/etcd.go.) Throws only errors of reading the file.
 */
export async function proveSnapshot(
  files: Pick<Files, "size" | "stream" | "readBytes">,
  path: string,
  wanted: WantedProof,
): Promise<SnapshotProof> {
  const size = await files.size(path);
  if (size === undefined) return unproven("the file is not there");
  if (size % blockBytes !== checksumBytes) {
    return unproven(`its size of ${String(size)} bytes does not fit a database with a checksum`);
  }
  const databaseBytes = size - checksumBytes;
  const stored = await files.readBytes(path, databaseBytes, checksumBytes);
  const sums = await snapshotSums(files.stream(path), databaseBytes);
  if (sums.size !== size) return unproven("it changed while it was read");
  if (Buffer.from(stored).toString("hex") !== sums.database) {
    return unproven("its content does not match the checksum at its end");
  }
  const reading = await readDatabase(
    (offset, length) =>
      files.readBytes(path, offset, Math.max(0, Math.min(length, databaseBytes - offset))),
    wanted,
  );
  if (typeof reading === "string") return unproven(reading);
  if ("kind" in reading) return reading;
  return { kind: "proven", size, sha256: sums.whole, ...reading };
}

interface Reading {
  readonly etcdRevision: number;
  readonly keys: number | undefined;
  readonly restoreMs: number | undefined;
}

/** Texts say what is wrong. */
async function readDatabase(
  read: ReadRange,
  wanted: WantedProof,
): Promise<Reading | Outdated | Untried | string> {
  try {
    return await readings[wanted.level](read, wanted);
  } catch (error) {
    if (error instanceof BboltError) return `its database cannot be read: ${error.message}`;
    throw error;
  }
}

const readings: Readonly<
  Record<
    ProofLevel,
    (read: ReadRange, wanted: WantedProof) => Promise<Reading | Outdated | Untried | string>
  >
> = {
  checksum: async (read) => {
    const last = await lastKey(await openEtcdDatabase(read), "key");
    const etcdRevision = last === undefined ? 0 : mainRevision(last);
    return { etcdRevision, keys: undefined, restoreMs: undefined };
  },
  read: async (read, wanted) => {
    const content = await comparedContent(read, wanted);
    if (typeof content === "string" || "kind" in content) return content;
    return { etcdRevision: content.revision, keys: content.keys, restoreMs: undefined };
  },
  restore: async (read, wanted) => {
    const content = await comparedContent(read, wanted);
    if (typeof content === "string" || "kind" in content) return content;
    const { revision, etcdVersion, keys } = content;
    const restored = await wanted.restore?.({ revision, etcdVersion, prefixes: comparedPrefixes });
    if (restored === undefined) return "nothing can restore it here";
    if (restored.kind === "failed") return restored.reason;
    if (restored.kind === "untried") return { kind: "untried", problem: restored.reason };
    const differences = differencesAfterRestore(content, restored.content);
    if (differences.length > 0) return differences.join("; ");
    return { etcdRevision: revision, keys, restoreMs: restored.content.durationMs };
  },
};

async function comparedContent(
  read: ReadRange,
  { around }: WantedProof,
): Promise<DatabaseContent | Outdated | string> {
  const content = await readContent(read, comparedPrefixes);
  if (around === undefined) return content;
  const differences = differencesIn(content, around);
  if (differences.length > 0) return differences.join("; ");
  const problem = ageOf(content, around);
  return problem === undefined ? content : { kind: "outdated", problem };
}

function unproven(problem: string): SnapshotProof {
  return { kind: "unproven", problem };
}

/** Hexadecimal SHA-256 sums. */
interface SnapshotSums {
  /** Of the database, without the checksum at the end. */
  readonly database: string;
  readonly whole: string;
  /** Bytes. */
  readonly size: number;
}

/** Reads a snapshot once. `databaseBytes`: its size without the checksum at the end. */
export async function snapshotSums(
  content: AsyncIterable<Uint8Array>,
  databaseBytes: number,
): Promise<SnapshotSums> {
  const hash = createHash("sha256");
  let size = 0;
  let database: string | undefined;
  for await (const piece of content) {
    const ofDatabase = piece.subarray(0, Math.max(0, databaseBytes - size));
    hash.update(ofDatabase);
    size += piece.length;
    if (ofDatabase.length < piece.length) {
      database ??= hash.copy().digest("hex");
      hash.update(piece.subarray(ofDatabase.length));
    }
  }
  const whole = hash.digest("hex");
  return { database: database ?? whole, whole, size };
}
