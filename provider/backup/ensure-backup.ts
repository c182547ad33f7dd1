import { reasonOf } from "../errors/upgrade-error";
import type { BackupState } from "../model/state";
import { type BackupPorts, timeOfDay } from "../ports";
import { digestOf } from "./content";
import { removeFailedSnapshots, removeLeftovers } from "./archive/clear-unfinished";
import { readBackups, type StoredBackup, warnOfUnread } from "./archive/read-backups";
import { retainBackups } from "./archive/retain-backups";
import type { BackupManifest } from "./manifest";
import { withStore } from "./ports";
import { expectedFingerprint } from "./encryption/encrypt";
import { readStoredConfiguration } from "./read-configuration";
import {
  type BackupStorage,
  nameOf,
  verificationLevels,
  type StoreSetting,
  storesOf,
} from "../model/backup-settings";
import { type BackupOptions, takeBackup } from "./snapshot/take-backup";

export interface EnsureBackupOptions extends BackupOptions {
  readonly storage: BackupStorage;
  /** Base names of the backups that an unfinished run may need. If it rejects, no backup is removed. */
  readonly needed: () => Promise<readonly string[]>;
}

/**
 * Ensures that a verified backup is stored before a run's first change. Reuses a recent one if configured, otherwise
 * takes a new one, then applies the retention policy. Throws the errors of `takeBackup`.
 */
export async function ensureBackup(
  ports: BackupPorts,
  options: EnsureBackupOptions,
): Promise<BackupState> {
  const { clusterName, talosAuthority, directory, storage, needed } = options;
  const { clusterUid } = options.subject;
  await removeFailedSnapshots(ports, { directory, clusterName, clusterUid, needed });
  const backup = (await reuseBackup(ports, options)) ?? (await takeBackup(ports, options));
  await removeLeftovers(ports, { directory, clusterName, clusterUid, needed });
  const cluster = { clusterUid, clusterName, talosAuthority };
  await retainBackups(ports, { ...cluster, directory, storage, needed, accepted: backup.path });
  return backup;
}

type ReusePorts = Pick<BackupPorts, "files" | "backupStores" | "clock" | "reporter">;

type ReuseOptions = Pick<
  BackupOptions,
  "subject" | "talosAuthority" | "directory" | "proof" | "signal"
> & {
  readonly storage: BackupOptions["storage"] & { readonly maxAgeMs: number | undefined };
};

/** Reads a recent backup back from its stores. Returns undefined unless enough of them have an intact copy. */
async function reuseBackup(
  ports: BackupPorts,
  options: EnsureBackupOptions,
): Promise<BackupState | undefined> {
  const recent = await findReusableBackup(ports, options);
  if (recent === undefined) return undefined;
  if (options.storage.encryption === undefined && !(await hasCurrentKey(ports, recent, options))) {
    ports.reporter.info(
      `The cluster's current key does not decrypt the backup ${recent.base}, so it is not reused.`,
    );
    return undefined;
  }
  ports.reporter.emit({ kind: "status", text: `reading the backup ${recent.base} back` });
  const places: string[] = [];
  for (const setting of recent.stores) {
    const place = await locationIfIntact(ports, setting, { ...recent, signal: options.signal });
    if (place !== undefined) places.push(place);
  }
  const [path] = places;
  if (path === undefined || places.length < options.storage.required) return undefined;
  const { snapshot, etcd, proof, takenAt } = recent.manifest;
  ports.reporter.info(
    `Reusing the recent etcd backup at ${places.join(" and ")}, taken ${new Date(takenAt).toISOString()}: revision ${String(etcd.revision)}.`,
  );
  return {
    path,
    ...snapshot.plain,
    etcdRevision: etcd.revision,
    proof,
    reused: true,
    ...(etcd.keys === undefined ? {} : { keys: etcd.keys }),
    ...(places.length === 1 ? {} : { places }),
  };
}

/** A rotation of etcd's CA changes the cluster's key, which a manifest does not show. */
async function hasCurrentKey(
  ports: BackupPorts,
  { manifest }: RecentBackup,
  { subject, directory, storage }: EnsureBackupOptions,
): Promise<boolean> {
  const configuration = await readStoredConfiguration(ports, {
    location: manifest.machineConfigurations[0]?.name ?? "",
    request: { backupDirectory: directory, backupStorage: { ...storage, keyPath: undefined } },
    controlPlane: subject.nodes
      .filter(({ role }) => role === "controlplane")
      .map(({ address }) => address),
  });
  return configuration !== undefined;
}

interface RecentBackup {
  /** Common prefix of its file names. */
  readonly base: string;
  readonly manifest: BackupManifest;
  readonly stores: readonly StoreSetting[];
}

/**
 * Finds the newest reusable backup: younger than `maxAgeMs`, with the same contents as a new one, and present in the
 * required number of stores. Reads no snapshot. An unreachable store counts as empty.
 */
export async function findReusableBackup(
  ports: ReusePorts,
  options: ReuseOptions,
): Promise<RecentBackup | undefined> {
  const { storage } = options;
  if (storage.maxAgeMs === undefined) return undefined;
  const fingerprint = await expectedFingerprint(ports, storage);
  const found = new Map<string, RecentBackup>();
  for (const setting of storesOf(options)) {
    for (const { base, manifest } of await completeIn(ports, setting, options)) {
      if (manifest.sealedTo !== fingerprint) continue;
      if (!isReusable(manifest, options, timeOfDay(ports.clock))) continue;
      const known = found.get(base)?.stores ?? [];
      found.set(base, { base, manifest, stores: [...known, setting] });
    }
  }
  return [...found.values()]
    .filter(({ stores }) => stores.length >= storage.required)
    .toSorted((left, right) => right.manifest.takenAt - left.manifest.takenAt)[0];
}

/** The backups in a store that contain what a new one would. */
async function completeIn(
  { backupStores, reporter }: ReusePorts,
  setting: StoreSetting,
  { subject, talosAuthority }: ReuseOptions,
): Promise<readonly StoredBackup[]> {
  try {
    return await withStore(backupStores, setting, async (store) => {
      const expected = [...subject.nodes, ...subject.unread].filter(
        (node) => node.role !== "worker" || "staged" in node,
      );
      const cluster = { uid: subject.clusterUid, talosAuthority };
      const backups = await readBackups(store, cluster, warnOfUnread(reporter, store));
      return backups.filter(
        ({ isComplete, manifest: { machineConfigurations } }) =>
          isComplete &&
          expected.every(({ name }) => machineConfigurations.some(({ node }) => node === name)),
      );
    });
  } catch (error) {
    reporter.warn(`Cannot reuse an earlier backup: ${reasonOf(error)}`);
    return [];
  }
}

function isReusable(
  manifest: BackupManifest,
  { subject: { versions }, proof, storage }: ReuseOptions,
  now: number,
): boolean {
  const age = now - manifest.takenAt;
  return (
    age >= 0 &&
    age < (storage.maxAgeMs ?? 0) &&
    manifest.versions.talos === versions.talos &&
    manifest.versions.kubernetes === versions.kubernetes &&
    verificationLevels.indexOf(manifest.proof) >= verificationLevels.indexOf(proof)
  );
}

/** Returns the snapshot's location, or undefined if it is unreadable or modified. */
async function locationIfIntact(
  { backupStores, reporter }: ReusePorts,
  setting: StoreSetting,
  { manifest: { snapshot }, signal }: RecentBackup & Pick<ReuseOptions, "signal">,
): Promise<string | undefined> {
  try {
    return await withStore(backupStores, setting, async (store) => {
      const place = store.placeOf(snapshot.name);
      const { size, sha256 } = await digestOf(store.read(snapshot.name, { signal }));
      if (size === snapshot.size && sha256 === snapshot.sha256) return place;
      reporter.warn(`The backup at ${place} does not match its manifest.`);
      return undefined;
    });
  } catch (error) {
    const reason = reasonOf(error);
    reporter.warn(`The backup ${snapshot.name} in ${nameOf(setting)} cannot be read: ${reason}`);
    return undefined;
  }
}
