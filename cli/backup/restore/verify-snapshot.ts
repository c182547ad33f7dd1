import { join } from "node:path";
import type { Files } from "../../../provider/ports";
import { UpgradeError } from "../../../provider/errors/upgrade-error";
import type { BackupStores, Restorations } from "../../../provider/backup/ports";
import type { VerificationLevel } from "../../../provider/model/backup-settings";
import { manifestIfAny } from "../../../provider/backup/archive/read-backups";
import { isEncrypted, manifestNameFor } from "../../../provider/backup/file-names";
import { verifySnapshotFile } from "../../../provider/backup/verify/verify-snapshot";
import { withDigest, type Digest } from "../../../provider/backup/content";
import type { BackupManifest } from "../../../provider/backup/manifest";
import { type BackupLocation, type BucketAccess, nameAt, textOf } from "./location";
import { type ReadableStore, openSnapshotStore, requireFile } from "./open-location";
import type { KeySources } from "./find-keys";
import { openDecryption, unreadable, wrapReadErrors } from "./read-file";

interface VerifyPorts {
  readonly files: Files;
  readonly backupStores: BackupStores;
  readonly restorations: Restorations;
}

interface VerifyOptions {
  readonly location: BackupLocation;
  readonly bucket: BucketAccess;
  readonly level: VerificationLevel;
  readonly keys: KeySources;
  /** Temporary directory for downloaded and decrypted files, mode 0700. */
  readonly scratch: string;
}

export interface Verification {
  readonly place: string;
  readonly level: VerificationLevel;
  /** `unseen` if the snapshot itself is corrupt. */
  readonly manifest: "same" | "absent" | "differs" | "unseen";
  /** One clause per problem. Empty if the snapshot is valid. */
  readonly problems: readonly string[];
  /** Undefined if the snapshot itself is corrupt. */
  readonly found: SnapshotDetails | undefined;
}

interface SnapshotDetails {
  /** Bytes, after decryption. */
  readonly size: number;
  /** Hexadecimal, after decryption. */
  readonly sha256: string;
  readonly revision: number;
  readonly keys: number | undefined;
  readonly restoreMs: number | undefined;
}

const restoreDeadlineMs = 600_000;

/**
 * Verifies a snapshot offline and compares it with its manifest. Throws BACKUP_UNREADABLE, BACKUP_UNTRIED,
 * BACKUP_STORE_UNUSABLE and ETCD_PROGRAMS_MISSING.
 */
export async function verifySnapshot(
  ports: VerifyPorts,
  options: VerifyOptions,
): Promise<Verification> {
  const { location, bucket, level } = options;
  await requireFile(ports.files, location);
  if (level === "restore") await ports.restorations.assertReady();
  const store = await wrapReadErrors(location, () =>
    openSnapshotStore(ports.backupStores, location, bucket),
  );
  try {
    return await wrapReadErrors(location, () => verify(ports, store, options));
  } finally {
    await store.close();
  }
}

async function verify(
  ports: VerifyPorts,
  store: ReadableStore,
  options: VerifyOptions,
): Promise<Verification> {
  const { location, level } = options;
  const name = nameAt(location);
  const place = textOf(location);
  const manifest = await manifestIfAny(store, manifestNameFor(name));
  const { path, stored } = await materializeSnapshot(ports, store, options);
  const result = await verifySnapshotFile(ports.files, path, {
    level,
    restore: (task) => ports.restorations.restore({ ...task, path, deadlineMs: restoreDeadlineMs }),
  });
  if (result.kind === "untried")
    throw new UpgradeError("BACKUP_UNTRIED", { values: { place, reason: result.problem } });
  if (result.kind !== "proven")
    return { place, level, manifest: "unseen", problems: [result.problem], found: undefined };
  const { size, sha256, etcdRevision: revision, keys, restoreMs } = result;
  const found = { stored: stored ?? { size, sha256 }, plain: { size, sha256 }, revision, keys };
  const problems = manifest === undefined ? [] : differencesFrom(manifest, found);
  return {
    place,
    level,
    manifest: manifest === undefined ? "absent" : problems.length === 0 ? "same" : "differs",
    problems,
    found: { size, sha256, revision, keys, restoreMs },
  };
}

interface LocalSnapshot {
  /** Decrypted. */
  readonly path: string;
  /** Before decryption; undefined if it was not encrypted. */
  readonly stored: { readonly size: number; readonly sha256: string } | undefined;
}

/** Downloads and decrypts the snapshot if necessary. */
async function materializeSnapshot(
  ports: VerifyPorts,
  store: ReadableStore,
  { location, keys, scratch }: VerifyOptions,
): Promise<LocalSnapshot> {
  const name = nameAt(location);
  if (location.kind === "file" && (await ports.files.size(location.path)) === undefined)
    throw unreadable(location, "it does not exist");
  if (location.kind === "file" && !isEncrypted(name))
    return { path: location.path, stored: undefined };
  const read = (): AsyncIterable<Uint8Array> =>
    location.kind === "file" ? ports.files.stream(location.path) : store.read(name);
  const decrypt = isEncrypted(name)
    ? await openDecryption(ports, read, { location, keys })
    : undefined;
  const { content: passing, digest } = withDigest(read());
  const path = join(scratch, "snapshot");
  await ports.files.writeStream(path, decrypt?.(passing) ?? passing, 0o600);
  return { path, stored: isEncrypted(name) ? digest() : undefined };
}

interface FoundSnapshot {
  /** As stored. */
  readonly stored: Digest;
  /** After decryption. */
  readonly plain: Digest;
  readonly revision: number;
  /** Undefined if not counted. */
  readonly keys: number | undefined;
}

/** One clause for each difference between the snapshot and its manifest. */
export function differencesFrom(
  { snapshot, etcd }: Pick<BackupManifest, "snapshot" | "etcd">,
  { stored, plain, revision, keys }: FoundSnapshot,
): string[] {
  return [
    difference("size", snapshot.size, stored.size),
    difference("SHA-256", snapshot.sha256, stored.sha256),
    difference("decrypted size", snapshot.plain.size, plain.size),
    difference("decrypted SHA-256", snapshot.plain.sha256, plain.sha256),
    difference("revision", etcd.revision, revision),
    keys === undefined || etcd.keys === undefined
      ? undefined
      : difference("number of keys", etcd.keys, keys),
  ].filter((each) => each !== undefined);
}

function difference<Value extends string | number>(
  what: string,
  expected: Value,
  found: Value,
): string | undefined {
  if (expected === found) return undefined;
  return `its ${what} is ${String(found)}, but its manifest records ${String(expected)}`;
}
