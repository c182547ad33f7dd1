import { reasonOf } from "../../errors/upgrade-error";
import type { Reporter } from "../../ports";
import { requestLimiter } from "../../ports/requests";
import { manifestEnding } from "../file-names";
import {
  type BackupManifest,
  contentOf,
  filesOf,
  longestManifest,
  parseManifest,
} from "../manifest";
import {
  type BackupStore,
  type BackupStores,
  type StoredFile,
  StoreError,
  withStore,
} from "../ports";
import { nameOf, type StoreSetting } from "../settings";

/** The backups of one store, or why it could not be read. */
export type Listing =
  | {
      readonly kind: "listed";
      readonly place: string;
      /** Newest first. */
      readonly backups: readonly PlacedBackup[];
    }
  | { readonly kind: "failed"; readonly place: string; readonly reason: string };

export type PlacedBackup = StoredBackup & {
  /** Path or URL of the snapshot. */
  readonly snapshotPlace: string;
};

/** The backups in each store, of all clusters, with a failure for each store and manifest that cannot be read. */
export async function listStored(
  stores: Pick<BackupStores, "open">,
  settings: readonly StoreSetting[],
): Promise<readonly Listing[]> {
  const listings: Listing[] = [];
  for (const setting of settings) listings.push(...(await listOne(stores, setting)));
  return listings;
}

async function listOne(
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
      const placed = backups.map((backup) => ({
        ...backup,
        snapshotPlace: store.placeOf(backup.manifest.snapshot.name),
      }));
      return [{ kind: "listed", place: store.place, backups: placed }, ...failed];
    });
  } catch (error) {
    return [{ kind: "failed", place: nameOf(setting), reason: reasonOf(error) }];
  }
}

export interface StoredBackup {
  /** Begins the names of its files. */
  readonly base: string;
  readonly manifest: BackupManifest;
  /** Bytes of all its files in the store. */
  readonly size: number;
  /** Whether all of its files are there, each with its size. */
  readonly isWhole: boolean;
}

/** A manifest that the store lists, but does not return. */
interface UnreadManifest {
  readonly name: string;
  readonly reason: string;
}

/** One after the other, some hundred in a bucket would take a minute of every run. */
const manifestsAtOnce = 8;

/**
 * The backups in a store that have a manifest, newest first: those of one cluster, or of all. Rejects with StoreError
 * if the store cannot be listed. Leaves out manifests that cannot be read, and tells them once.
 */
export async function readBackups(
  store: BackupStore,
  cluster: Cluster | undefined,
  tellUnread: (unread: readonly UnreadManifest[]) => void = () => undefined,
): Promise<readonly StoredBackup[]> {
  const files = await store.list();
  const sizes = new Map(files.map(({ name, size }) => [name, size]));
  const inTurn = requestLimiter(manifestsAtOnce);
  const unread: UnreadManifest[] = [];
  const readOne = async (file: StoredFile): Promise<BackupManifest | undefined> => {
    try {
      return await manifestIn(store, file);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      unread.push({ name: file.name, reason: error.message });
      return undefined;
    }
  };
  const manifests = await Promise.all(
    files.map(async (file) => ({ file, manifest: await inTurn(() => readOne(file)) })),
  );
  if (unread.length > 0) tellUnread(unread);
  const backups: StoredBackup[] = [];
  for (const { file, manifest } of manifests) {
    if (manifest === undefined) continue;
    if (cluster !== undefined && !isSameCluster(manifest.cluster, cluster)) continue;
    const names = [file.name, ...filesOf(manifest)];
    const size = names.reduce((sum, name) => sum + (sizes.get(name) ?? 0), 0);
    const isWhole = contentOf(manifest).every((each) => sizes.get(each.name) === each.size);
    backups.push({ base: file.name.slice(0, -manifestEnding.length), manifest, size, isWhole });
  }
  return backups.toSorted((left, right) => right.manifest.takenAt - left.manifest.takenAt);
}

type Cluster = Pick<BackupManifest["cluster"], "uid" | "talosAuthority">;

/** A cluster restored from another's snapshot has the same `kube-system`, but its own authority. */
function isSameCluster(one: Cluster, other: Cluster): boolean {
  const authorities = [one, other].flatMap(({ talosAuthority }) => talosAuthority ?? []);
  return one.uid === other.uid && new Set(authorities).size <= 1;
}

async function manifestIn(
  store: BackupStore,
  { name, size }: StoredFile,
): Promise<BackupManifest | undefined> {
  if (!name.endsWith(manifestEnding) || size > longestManifest) return undefined;
  const manifest = await readManifest(store, name);
  // Retention removes the files that a manifest names: they must not be those of another backup.
  const base = name.slice(0, -manifestEnding.length);
  return manifest !== undefined && filesOf(manifest).every((file) => file.startsWith(`${base}.`))
    ? manifest
    : undefined;
}

/** Undefined if the file is no manifest. Rejects with StoreError if it cannot be read. */
export async function readManifest(
  store: Pick<BackupStore, "read">,
  name: string,
): Promise<BackupManifest | undefined> {
  const pieces: Uint8Array[] = [];
  let size = 0;
  for await (const piece of store.read(name)) {
    size += piece.length;
    if (size > longestManifest) return undefined;
    pieces.push(piece);
  }
  return parseManifest(Buffer.concat(pieces).toString("utf8"));
}

/** Like `readManifest`, but undefined also if the file cannot be read. */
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

/** Warns of unread manifests in one sentence. */
export function warnOfUnread(
  reporter: Pick<Reporter, "warn">,
  { placeOf }: Pick<BackupStore, "placeOf">,
): (unread: readonly UnreadManifest[]) => void {
  return ([first, ...others]) => {
    if (first === undefined) return;
    const more = others.length === 0 ? "" : ` and ${String(others.length)} more manifests`;
    reporter.warn(
      `${placeOf(first.name)}${more} cannot be read, so the backups that it lists stay: ${first.reason}`,
    );
  };
}
