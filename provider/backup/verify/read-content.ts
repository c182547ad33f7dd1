import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import { parseVersion, type Version } from "../../model/version";
import {
  BboltError,
  type BboltFile,
  bucketLeaves,
  type LeafEntry,
  openBbolt,
  type ReadRange,
  topLevelBuckets,
  withBlockCache,
  latinText,
} from "./bbolt";

/** What verification reads from an etcd database. */
export interface DatabaseContent {
  /** The revision of the last write, or of the last compaction if that removed it. */
  readonly revision: number;
  /** The cluster version, always with patch 0. Undefined if not stored. */
  readonly etcdVersion: Version | undefined;
  /** Hexadecimal without leading zeros, sorted. */
  readonly memberIds: readonly string[];
  /** Number of keys at that revision. */
  readonly keys: number;
  /** Number of keys with each prefix. */
  readonly counts: Readonly<Record<string, number>>;
}

/** etcd v3.6.8 server/storage/schema/bucket.go, ScheduledCompactKeyName and FinishedCompactKeyName. */
const compactions = ["scheduledCompactRev", "finishedCompactRev"];

/**
 * Reads every write in an etcd database. Throws BboltError for a corrupt page, writes out of order or a write without
 * a key, and propagates the errors of `read`.
 */
export async function readContent(
  read: ReadRange,
  prefixes: readonly string[],
): Promise<DatabaseContent> {
  const file = await openEtcdDatabase(withBlockCache(read));
  const compactedRevision = await readCompaction(file);
  const written = await readKeys(file, prefixes);
  // etcd v3.6.8 server/storage/mvcc/kvstore.go, restore.
  const revision = Math.max(written.revision, compactedRevision);
  const [memberIds, etcdVersion] = await Promise.all([readMemberIds(file), readVersion(file)]);
  return { ...written, revision, etcdVersion, memberIds };
}

async function readKeys(
  file: BboltFile,
  prefixes: readonly string[],
): Promise<Pick<DatabaseContent, "revision" | "keys" | "counts">> {
  const keys = liveKeys(prefixes);
  let revision = 0;
  for await (const entries of bucketLeaves(file, "key")) {
    for (const entry of entries) {
      const record = keyRecord(entry);
      revision = record.revision;
      if (record.isDeletion) keys.remove(record.key);
      else keys.put(record.key);
    }
  }
  return { revision, keys: keys.total(), counts: keys.counts() };
}

async function readCompaction(file: BboltFile): Promise<number> {
  let compacted = 0;
  for await (const entries of bucketLeaves(file, "meta")) {
    for (const { key, value } of entries) {
      if (!compactions.includes(latinText(key))) continue;
      compacted = Math.max(compacted, mainRevision(value));
    }
  }
  return compacted;
}

/** etcd v3.6.8 server/storage/schema/cluster.go, ClusterClusterVersionKeyName. */
async function readVersion(file: BboltFile): Promise<Version | undefined> {
  for await (const entries of bucketLeaves(file, "cluster")) {
    const found = entries.find(({ key }) => latinText(key) === "clusterVersion");
    if (found !== undefined) return parseVersion(latinText(found.value));
  }
  return undefined;
}

/** A member's key is its id (etcd v3.6.8 server/storage/schema/membership.go, BackendMemberKey). */
async function readMemberIds(file: BboltFile): Promise<readonly string[]> {
  const ids: string[] = [];
  for await (const entries of bucketLeaves(file, "members")) {
    ids.push(...entries.map(({ key }) => latinText(key)));
  }
  return ids.sort();
}

/** Counts live keys in little memory by storing only their fingerprints. */
interface LiveKeys {
  put(key: Uint8Array): void;
  remove(key: Uint8Array): void;
  total(): number;
  /** By prefix. */
  counts(): Readonly<Record<string, number>>;
}

/** No prefix may start with another prefix. */
export function liveKeys(prefixes: readonly string[]): LiveKeys {
  const others = new Set<number>();
  const groups = prefixes.map((prefix) => ({
    prefix,
    bytes: Buffer.from(prefix),
    keys: new Set<number>(),
  }));
  const groupOf = (key: Uint8Array): Set<number> =>
    groups.find(({ bytes }) => startsWith(key, bytes))?.keys ?? others;
  return {
    put: (key) => void groupOf(key).add(fingerprint(key)),
    remove: (key) => void groupOf(key).delete(fingerprint(key)),
    total: () => groups.reduce((sum, { keys }) => sum + keys.size, others.size),
    counts: () => Object.fromEntries(groups.map(({ prefix, keys }) => [prefix, keys.size])),
  };
}

function startsWith(key: Uint8Array, prefix: Uint8Array): boolean {
  return key.length >= prefix.length && prefix.every((byte, index) => key[index] === byte);
}

/**
 * 53 bits from two hashes, FNV-1a and Java's string hash. Among a million keys the chance of a collision is 1 in
 * 18,000, and it would make a count wrong by one.
 */
function fingerprint(key: Uint8Array): number {
  let first = 0x811c9dc5;
  let second = 17;
  for (const byte of key) {
    first = Math.imul(first ^ byte, 0x01000193);
    second = (Math.imul(second, 31) + byte) | 0;
  }
  // Mixed, because the lower bits follow the end of the key too closely.
  second = Math.imul(second ^ (second >>> 15), 0x2c1b3c6d);
  return (first >>> 0) * 0x200000 + ((second >>> 11) & 0x1fffff);
}

/** One write: a key that was put or deleted. */
interface KeyRecord {
  readonly revision: number;
  readonly key: Uint8Array;
  readonly isDeletion: boolean;
}

// etcd v3.6.8 server/storage/mvcc/revision.go: 8 bytes main, `_`, 8 bytes sub, then `t` for a tombstone.
const revisionBytes = 17;
const tombstone = "t".charCodeAt(0);

/** Fields of mvccpb.KeyValue (etcd v3.6.8 api/mvccpb/kv.proto). */
const fields = { key: 1, modRevision: 3 } as const;

/** Reads an entry of the bucket `key`. Throws BboltError. */
export function keyRecord(entry: LeafEntry): KeyRecord {
  const revision = mainRevision(entry.key);
  const isDeletion =
    entry.key.length === revisionBytes + 1 && entry.key[revisionBytes] === tombstone;
  const { key, modRevision } = readKeyValue(entry.value, revision);
  if (key.length === 0) throw new BboltError(`revision ${String(revision)} has no key`);
  if (!isDeletion && modRevision !== revision) {
    throw new BboltError(
      `revision ${String(revision)} has the mismatched mod_revision ${String(modRevision)}`,
    );
  }
  return { revision, key, isDeletion };
}

/** The main revision in a key of that bucket. Throws BboltError. */
export function mainRevision(key: Uint8Array): number {
  const isRevision =
    key.length === revisionBytes || (key.length === revisionBytes + 1 && key.at(-1) === tombstone);
  if (!isRevision) throw new BboltError('a key of the bucket "key" is not a revision');
  return Number(new DataView(key.buffer, key.byteOffset, key.byteLength).getBigUint64(0));
}

function readKeyValue(
  bytes: Uint8Array,
  revision: number,
): { readonly key: Uint8Array; readonly modRevision: number } {
  let key: Uint8Array = new Uint8Array();
  let modRevision = 0;
  try {
    const reader = new BinaryReader(bytes);
    while (reader.pos < reader.len) {
      const [field, type] = reader.tag();
      if (field === fields.key && type === WireType.LengthDelimited) key = reader.bytes();
      else if (field === fields.modRevision && type === WireType.Varint)
        modRevision = Number(reader.int64());
      else reader.skip(type);
    }
    return { key, modRevision };
  } catch {
    // The reader's own message has only offsets.
    throw new BboltError(`revision ${String(revision)} is not a valid key-value record`);
  }
}

/** Every etcd database has them: etcd v3.6.8 server/storage/schema/bucket.go. */
const neededBuckets = ["key", "meta"] as const;

/** Throws BboltError if the file is not an etcd database. */
export async function openEtcdDatabase(read: ReadRange): Promise<BboltFile> {
  const file = await openBbolt(read);
  const buckets = await topLevelBuckets(file);
  const missing = neededBuckets.find((bucket) => !buckets.includes(bucket));
  if (missing !== undefined) throw new BboltError(`it has no bucket "${missing}"`);
  return file;
}
