import { reasonOf } from "../../errors/upgrade-error";
import type { Reporter } from "../../ports";
import { requestLimiter } from "../../ports/requests";
import { manifestSuffix } from "../file-names";
import {
  type BackupManifest,
  contentOf,
  filesOf,
  maxManifestLength,
  parseManifest,
} from "../manifest";
import {
  type BackupStore,
  type BackupStores,
  type StoredFile,
  StoreError,
  withStore,
} from "../ports";
import { nameOf, type StoreSetting } from "../../model/backup-settings";

/** The backups of one store, or why it could not be read. */
export type Listing =
  | {
      readonly kind: "listed";
      readonly place: string;
      /** Newest first. */
      readonly backups: readonly LocatedBackup[];
    }
  | { readonly kind: "failed"; readonly place: string; readonly reason: string };

export type LocatedBackup = StoredBackup & {
  /** Path or URL of the snapshot. */
  readonly snapshotLocation: string;
};

/** Lists the backups of all clusters in a store, with a failure entry if it or a manifest is unreadable. */
export async function listStore(
  stores: Pick<BackupStores, "open">,
  setting: StoreSetting,
): Promise<readonly Listing[]> {
  try {
    return await withStore(stores, setting, async (store) => {
      const failed: Listing[] = [];
      const backups = await readBackups(store, undefined, (unread) => {
        for (const { name, reason } of unread)
          failed.push({ kind: "failed", place: store.placeOf(name), reason });
      });
      const located = backups.map((backup) => ({
        ...backup,
        snapshotLocation: store.placeOf(backup.manifest.snapshot.name),
      }));
      return [{ kind: "listed", place: store.place, backups: located }, ...failed];
    });
  } catch (error) {
    return [{ kind: "failed", place: nameOf(setting), reason: reasonOf(error) }];
  }
}

export interface StoredBackup {
  /** Common prefix of its file names. */
  readonly base: string;
  readonly manifest: BackupManifest;
  /** Total size of its files in the store, in bytes. */
  readonly size: number;
  /** Whether all of its files exist and have the expected size. */
  readonly isComplete: boolean;
}

/** A manifest that is listed but cannot be read. */
interface UnreadManifest {
  readonly name: string;
  readonly reason: string;
}

/** Reading a few hundred manifests from a bucket sequentially would add a minute to every run. */
const maxConcurrentReads = 8;

/**
 * Returns the backups in a store that have a manifest, newest first, optionally for one cluster only. Rejects with
 * StoreError if the store cannot be listed. Unreadable manifests are skipped and passed to `onUnread` in one call.
 */
export async function readBackups(
  store: BackupStore,
  cluster: BackedUpCluster | undefined,
  onUnread: (unread: readonly UnreadManifest[]) => void = () => undefined,
): Promise<readonly StoredBackup[]> {
  const files = await store.list();
  const sizes = new Map(files.map(({ name, size }) => [name, size]));
  const limit = requestLimiter(maxConcurrentReads);
  const unread: UnreadManifest[] = [];
  const manifests = await Promise.all(
    files.map(async (file) => {
      const manifest = await limit(() => manifestIn(store, file)).catch((error: unknown) => {
        if (!(error instanceof StoreError)) throw error;
        unread.push({ name: file.name, reason: error.message });
      });
      return { file, manifest };
    }),
  );
  if (unread.length > 0) onUnread(unread);
  const backups: StoredBackup[] = [];
  for (const { file, manifest } of manifests) {
    if (manifest === undefined) continue;
    if (cluster !== undefined && !isSameCluster(manifest.cluster, cluster)) continue;
    const names = [file.name, ...filesOf(manifest)];
    const size = names.reduce((sum, name) => sum + (sizes.get(name) ?? 0), 0);
    const isComplete = contentOf(manifest).every((each) => sizes.get(each.name) === each.size);
    backups.push({ base: file.name.slice(0, -manifestSuffix.length), manifest, size, isComplete });
  }
  return backups.toSorted((left, right) => right.manifest.takenAt - left.manifest.takenAt);
}

/** What is known of a cluster. Its name identifies nothing: many talosconfigs have a context of the same name. */
export interface BackedUpCluster {
  /** UID of `kube-system`. Unknown while etcd is lost, unless a stack has stored it. */
  readonly uid?: string | undefined;
  readonly talosAuthority?: string | undefined;
}

/**
 * Everything that both know must match, and they must know something in common. A cluster restored from another's
 * snapshot has the same UID but its own CA, and one rebuilt from the same secrets has the same CA but its own UID.
 */
export function isSameCluster(one: BackedUpCluster, other: BackedUpCluster): boolean {
  const known = (["uid", "talosAuthority"] as const).filter(
    (key) => one[key] !== undefined && other[key] !== undefined,
  );
  return known.length > 0 && known.every((key) => one[key] === other[key]);
}

async function manifestIn(
  store: BackupStore,
  { name, size }: StoredFile,
): Promise<BackupManifest | undefined> {
  if (!name.endsWith(manifestSuffix) || size > maxManifestLength) return undefined;
  const manifest = await readManifest(store, name);
  // Retention deletes the files that a manifest lists, so they must not belong to another backup.
  const base = name.slice(0, -manifestSuffix.length);
  return manifest !== undefined && filesOf(manifest).every((file) => file.startsWith(`${base}.`))
    ? manifest
    : undefined;
}

/** Returns undefined if the file is not a manifest. Rejects with StoreError if it cannot be read. */
export async function readManifest(
  store: Pick<BackupStore, "read">,
  name: string,
): Promise<BackupManifest | undefined> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of store.read(name)) {
    size += chunk.length;
    if (size > maxManifestLength) return undefined;
    chunks.push(chunk);
  }
  return parseManifest(Buffer.concat(chunks).toString("utf8"));
}

/** Like `readManifest`, but also returns undefined if the file cannot be read. */
export async function manifestIfAny(
  store: Pick<BackupStore, "read">,
  name: string | undefined,
): Promise<BackupManifest | undefined> {
  if (name === undefined) return undefined;
  try {
    return await readManifest(store, name);
  } catch (error) {
    if (error instanceof StoreError) return undefined;
    throw error;
  }
}

/** Logs one warning for all unreadable manifests. */
export function warnOfUnread(
  reporter: Pick<Reporter, "warn">,
  { placeOf }: Pick<BackupStore, "placeOf">,
): (unread: readonly UnreadManifest[]) => void {
  return ([first, ...others]) => {
    if (first === undefined) return;
    const more = others.length === 0 ? "" : ` and ${String(others.length)} more manifests`;
    reporter.warn(
      `${placeOf(first.name)}${more} cannot be read, so the backups listed there are kept: ${first.reason}`,
    );
  };
}
