import { join } from "node:path";
import { reasonOf, UpgradeError } from "../../errors/upgrade-error";
import type { BackupPorts } from "../../ports";
import { readBack } from "../content";
import { manifestEnding } from "../file-names";
import { type BackupFile, type BackupFiles, type BackupManifest, manifestText } from "../manifest";
import { type BackupStore, SealingError, withStore } from "../ports";
import { provenContent, type Seal, sealInPlace } from "../encryption/encrypt";
import { type BackupKeeping, nameOf, type StoreSetting, storesOf } from "../settings";
import { passAsIs, passSealed, storeFiles } from "./store-files";

/**
 * Checks before the snapshot that enough stores accept a backup. Each also removes what killed writers left there.
 * Throws BACKUP_STORE_UNUSABLE.
 */
export async function requireStores(
  ports: Pick<BackupPorts, "backupStores" | "reporter">,
  { stores, required }: Pick<BackupKeeping, "stores" | "required">,
): Promise<void> {
  const unusable: { readonly store: string; readonly reason: string }[] = [];
  for (const setting of stores) {
    const reason = await complaintOf(ports, setting);
    if (reason !== undefined) unusable.push({ store: nameOf(setting), reason });
  }
  const usable = stores.length - unusable.length;
  if (stores.length === 0 || usable >= required) {
    for (const { store, reason } of unusable) {
      ports.reporter.warn(`Cannot store a backup in ${store}: ${reason}`);
    }
    return;
  }
  throw new UpgradeError("BACKUP_STORE_UNUSABLE", {
    values: {
      store: unusable.map(({ store }) => store).join(", "),
      reason: unusable.map(({ reason }) => reason.replace(/\.$/, "")).join("; "),
    },
  });
}

async function complaintOf(
  { backupStores, reporter }: Pick<BackupPorts, "backupStores" | "reporter">,
  setting: StoreSetting,
): Promise<string | undefined> {
  try {
    await withStore(backupStores, setting, async (store) => {
      reporter.status(`checking that ${store.place} accepts a backup`);
      await store.assertWritable();
    });
    return undefined;
  } catch (error) {
    return reasonOf(error);
  }
}

/** A proven backup in the backup folder, before it is stored. */
export interface UnkeptBackup {
  /** Absolute path of the backup folder. */
  readonly directory: string;
  /** Begins the names of all its files. */
  readonly base: string;
  readonly files: BackupFiles;
  /** Encrypts the snapshot; undefined if it is encrypted already, or is to stay in clear text. */
  readonly seal: Seal | undefined;
  /** The manifest without what names the files. */
  readonly facts: Omit<BackupManifest, "snapshot" | "machineConfigurations">;
  /** The snapshot before it was encrypted. */
  readonly plain: BackupManifest["snapshot"]["plain"];
  readonly keeping: Pick<BackupKeeping, "stores" | "required">;
  readonly signal?: AbortSignal | undefined;
}

type KeepingPorts = Pick<BackupPorts, "files" | "backupStores" | "clock" | "reporter">;

/**
 * Writes a backup into all stores and reads it back from each. Returns where its snapshot lies, the backup folder
 * first. It stays in that folder only if that is a store, or if too few stores took it: then throws BACKUP_NOT_KEPT.
 * Throws BACKUP_UNPROVEN if the snapshot changed since its proof, and SealingError if it cannot be encrypted.
 */
export async function keepBackup(
  ports: KeepingPorts,
  backup: UnkeptBackup,
): Promise<readonly string[]> {
  const { keeping } = backup;
  const stores = storesOf(backup);
  const here = stores.filter((store) => isHere(backup, store));
  const elsewhere = stores.filter((store) => !isHere(backup, store));
  // For a single store the snapshot is encrypted on its way: no second copy is written here.
  const passes = backup.seal !== undefined && here.length === 0 && elsewhere.length === 1;
  const ready = passes ? backup : await layDown(ports, backup);
  const { places, failures } = await keepInAll(ports, ready, [...here, ...elsewhere]);
  if (places.length < keeping.required) {
    const { files } = passes ? await layDown(ports, backup) : ready;
    throw new UpgradeError("BACKUP_NOT_KEPT", {
      values: {
        path: files.snapshot.path,
        kept: String(places.length),
        required: String(keeping.required),
        reasons: failures.join("; "),
      },
    });
  }
  if (here.length === 0) await removeHere(ports, ready, { hasManifest: !passes });
  return places;
}

function isHere({ directory }: UnkeptBackup, store: StoreSetting): boolean {
  return store.kind === "folder" && store.directory === directory;
}

/** Completes a backup in the backup folder: encrypted if wanted, with its manifest. */
async function layDown(
  ports: Pick<BackupPorts, "files" | "clock" | "reporter">,
  backup: UnkeptBackup,
): Promise<UnkeptBackup> {
  const { directory, base, files, seal, signal } = backup;
  const clear = { ...files.snapshot, clear: provenContent(ports, files.snapshot) };
  const snapshot =
    seal === undefined ? files.snapshot : await sealInPlace(ports, clear, { seal, signal });
  const laid = { ...backup, files: { ...files, snapshot }, seal: undefined };
  const text = manifestText(manifestOf(laid, laid.files));
  await ports.files.writeText(join(directory, `${base}${manifestEnding}`), text, 0o600);
  return laid;
}

async function keepInAll(
  ports: KeepingPorts,
  backup: UnkeptBackup,
  stores: readonly StoreSetting[],
): Promise<{ readonly places: readonly string[]; readonly failures: readonly string[] }> {
  const places: string[] = [];
  const failures: string[] = [];
  for (const setting of stores) {
    if (backup.signal?.aborted === true) break;
    try {
      const place = await withStore(ports.backupStores, setting, (store) =>
        isHere(backup, setting)
          ? readBackHere(ports, backup, store)
          : keepThere(ports, backup, store),
      );
      places.push(place);
    } catch (error) {
      if (isOfSnapshot(error)) throw error;
      const reason = reasonOf(error);
      ports.reporter.warn(`Cannot store the backup in ${nameOf(setting)}: ${reason}`);
      failures.push(`${nameOf(setting)}: ${reason}`);
    }
  }
  return { places, failures };
}

/** Whether the snapshot failed, not the store. */
function isOfSnapshot(error: unknown): boolean {
  return (
    error instanceof SealingError ||
    (error instanceof UpgradeError && error.code === "BACKUP_UNPROVEN")
  );
}

/** The snapshot was read back already, when it was proven or encrypted. */
async function readBackHere(
  ports: KeepingPorts,
  { files: { snapshot, machineConfigurations }, signal }: UnkeptBackup,
  store: BackupStore,
): Promise<string> {
  for (const file of machineConfigurations) await readBack(ports, store, { ...file, signal });
  return snapshot.path;
}

async function keepThere(
  ports: KeepingPorts,
  backup: UnkeptBackup,
  store: BackupStore,
): Promise<string> {
  const { base, facts, files, seal, signal } = backup;
  ports.reporter.status(`storing the backup in ${store.place}`);
  const isExposed = store.isRemote && facts.encryption === "none";
  if (isExposed) {
    ports.reporter.warn(
      `The backup goes to ${store.place} unencrypted, with every Secret of the cluster in it, and without machine configurations: set backup.encryption.`,
    );
  }
  // Machine configurations never leave this machine in clear text.
  const machineConfigurations = isExposed ? [] : files.machineConfigurations;
  const snapshot =
    seal === undefined
      ? passAsIs(ports, files.snapshot)
      : await passSealed(ports, files.snapshot, seal);
  await storeFiles(ports, store, {
    files: [snapshot, ...machineConfigurations.map((file) => passAsIs(ports, file))],
    manifest: {
      name: `${base}${manifestEnding}`,
      text: () => {
        const held = { name: snapshot.name, ...snapshot.tally() };
        return manifestText(manifestOf(backup, { snapshot: held, machineConfigurations }));
      },
    },
    signal,
  });
  return store.placeOf(snapshot.name);
}

/** The files of a backup as one store holds them. */
interface HeldFiles {
  readonly snapshot: BackupFile;
  readonly machineConfigurations: BackupManifest["machineConfigurations"];
}

function manifestOf(
  { facts, plain }: Pick<UnkeptBackup, "facts" | "plain">,
  { snapshot, machineConfigurations }: HeldFiles,
): BackupManifest {
  // Files on this machine also have a path.
  const held = ({ name, size, sha256 }: BackupFile) => ({ name, size, sha256 });
  return {
    ...facts,
    snapshot: { ...held(snapshot), plain },
    machineConfigurations: machineConfigurations.map((file) => ({
      ...held(file),
      node: file.node,
    })),
  };
}

async function removeHere(
  { files }: Pick<BackupPorts, "files">,
  { directory, base, files: { snapshot, machineConfigurations } }: UnkeptBackup,
  { hasManifest }: { readonly hasManifest: boolean },
): Promise<void> {
  // The manifest goes first: files without one count as no backup. If none was written here, one that is there
  // belongs to a store whose path leads to this folder, too.
  if (hasManifest) await files.remove(join(directory, `${base}${manifestEnding}`));
  for (const { path } of [snapshot, ...machineConfigurations]) await files.remove(path);
}
