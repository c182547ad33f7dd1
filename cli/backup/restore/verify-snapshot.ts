import { join } from "node:path";
import type { Files } from "../../../provider/ports";
import { UpgradeError } from "../../../provider/errors/upgrade-error";
import { FileError } from "../../../provider/ports/file-error";
import {
  type BackupStores,
  type Identities,
  type Restorations,
  SealingError,
  StoreError,
} from "../../../provider/backup/ports";
import type { ProofLevel } from "../../../provider/backup/settings";
import { manifestIfAny } from "../../../provider/backup/archive/read-backups";
import { isSealed, manifestBeside } from "../../../provider/backup/file-names";
import { proveSnapshot } from "../../../provider/backup/verify/verify-snapshot";
import { tallied, type Tally } from "../../../provider/backup/content";
import type { BackupManifest } from "../../../provider/backup/manifest";
import { type BackupLocation, type BucketAccess, nameAt, textOf } from "./location";
import { type BackupFolder, openFolder, requireFile } from "./open-location";

interface VerifyingPorts {
  readonly files: Files;
  readonly backupStores: BackupStores;
  readonly restorations: Restorations;
}

interface Question {
  readonly location: BackupLocation;
  readonly bucket: BucketAccess;
  readonly level: ProofLevel;
  readonly identities: Identities | undefined;
  /** For fetched and decrypted files; mode 0700. */
  readonly scratch: string;
}

export interface Verification {
  readonly place: string;
  readonly level: ProofLevel;
  /** `unseen` if the snapshot itself is bad. */
  readonly manifest: "same" | "absent" | "differs" | "unseen";
  /** Clauses; empty if it is good. */
  readonly problems: readonly string[];
  /** Undefined if the snapshot itself is bad. */
  readonly found: Found | undefined;
}

interface Found {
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
 * Proves a snapshot without a cluster, and compares it with its manifest. Throws BACKUP_UNREADABLE, BACKUP_UNTRIED,
 * BACKUP_STORE_UNUSABLE, ETCD_PROGRAMS_MISSING.
 */
export async function verifySnapshot(
  ports: VerifyingPorts,
  question: Question,
): Promise<Verification> {
  const { location, bucket, level } = question;
  await requireFile(ports.files, location);
  if (level === "restore") await ports.restorations.assertReady();
  const store = await readable(location, () => openFolder(ports.backupStores, location, bucket));
  try {
    return await readable(location, () => verify(ports, store, question));
  } finally {
    await store.close();
  }
}

async function verify(
  ports: VerifyingPorts,
  store: BackupFolder,
  question: Question,
): Promise<Verification> {
  const { location, level } = question;
  const name = nameAt(location);
  const place = textOf(location);
  const manifest = await manifestIfAny(store, manifestBeside(name));
  const { path, stored } = await snapshotHere(ports, store, question);
  const proof = await proveSnapshot(ports.files, path, {
    level,
    restore: (task) => ports.restorations.restore({ ...task, path, deadlineMs: restoreDeadlineMs }),
  });
  if (proof.kind === "untried")
    throw new UpgradeError("BACKUP_UNTRIED", { values: { place, reason: proof.problem } });
  if (proof.kind !== "proven")
    return { place, level, manifest: "unseen", problems: [proof.problem], found: undefined };
  const { size, sha256, etcdRevision: revision, keys, restoreMs } = proof;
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

/** Fetches and decrypts the snapshot, if needed. */
async function snapshotHere(
  ports: VerifyingPorts,
  store: BackupFolder,
  { location, identities, scratch }: Question,
): Promise<LocalSnapshot> {
  const name = nameAt(location);
  if (location.kind === "file" && (await ports.files.size(location.path)) === undefined)
    throw unreadable(location, "it is not there");
  if (location.kind === "file" && !isSealed(name))
    return { path: location.path, stored: undefined };
  const content = location.kind === "file" ? ports.files.stream(location.path) : store.read(name);
  const { content: passing, tally } = tallied(content);
  const path = join(scratch, "snapshot");
  await ports.files.writeStream(
    path,
    isSealed(name) ? await unsealed(ports, passing, { location, identities }) : passing,
    0o600,
  );
  return { path, stored: isSealed(name) ? tally() : undefined };
}

async function unsealed(
  { backupStores }: VerifyingPorts,
  content: AsyncIterable<Uint8Array>,
  { location, identities }: Pick<Question, "location" | "identities">,
): Promise<AsyncIterable<Uint8Array>> {
  if (identities === undefined)
    throw unreadable(location, "it is encrypted, and you gave neither identity nor passphrase");
  return (await backupStores.openSealing()).unseal(content, identities);
}

async function readable<Told>(location: BackupLocation, work: () => Promise<Told>): Promise<Told> {
  try {
    return await work();
  } catch (error) {
    if (!isOfTheirs(error)) throw error;
    throw unreadable(location, error.message, error);
  }
}

function isOfTheirs(error: unknown): error is Error {
  return [StoreError, SealingError, FileError].some((kind) => error instanceof kind);
}

function unreadable(location: BackupLocation, reason: string, cause?: unknown): UpgradeError {
  const values = { place: textOf(location), reason };
  return new UpgradeError("BACKUP_UNREADABLE", { values, cause });
}

interface FoundSnapshot {
  /** As stored. */
  readonly stored: Tally;
  /** After decryption. */
  readonly plain: Tally;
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
  told: Value,
  found: Value,
): string | undefined {
  if (told === found) return undefined;
  return `its ${what} is ${String(found)}, and ${String(told)} in its manifest`;
}
