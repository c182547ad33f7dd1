import { reasonOf } from "../errors/upgrade-error";
import type { BackupState } from "../model/state";
import { type BackupPorts, timeOfDay } from "../ports";
import { tallyOf } from "./content";
import { clearFailed, clearRemains } from "./archive/clear-unfinished";
import { readBackups, type StoredBackup, warnOfUnread } from "./archive/read-backups";
import { retainBackups } from "./archive/retain-backups";
import type { BackupManifest } from "./manifest";
import { type BackupStore, withStore } from "./ports";
import { sealedTo } from "./encryption/encrypt";
import {
  type BackupEncryption,
  type BackupKeeping,
  nameOf,
  proofLevels,
  type StoreSetting,
  storesOf,
} from "./settings";
import type { BackupSubject } from "./subject";
import { type BackupOptions, takeBackup } from "./snapshot/take-backup";

export interface GateOptions extends BackupOptions {
  readonly keeping: BackupKeeping;
  /** The bases of backups that an unfinished run may need. Where it rejects, all backups stay. */
  readonly needed: () => Promise<readonly string[]>;
}

/**
 * The gate before the first change of a run: a proven backup in its stores. Reuses a young one if that is wanted, else
 * takes a new one; then removes what retention does not keep. Throws what `takeBackup` throws.
 */
export async function ensureBackup(ports: BackupPorts, options: GateOptions): Promise<BackupState> {
  const { clusterName, talosAuthority, directory, keeping, needed } = options;
  const { clusterUid } = options.subject;
  await clearFailed(ports, { directory, clusterName, clusterUid, needed });
  const backup = (await reuseBackup(ports, options)) ?? (await takeBackup(ports, options));
  await clearRemains(ports, { directory, clusterName, clusterUid, needed });
  const cluster = { clusterUid, clusterName, talosAuthority };
  await retainBackups(ports, { ...cluster, directory, keeping, needed, accepted: backup.path });
  return backup;
}

type ReusingPorts = Pick<BackupPorts, "backupStores" | "clock" | "reporter">;

type ReuseOptions = Pick<
  BackupOptions,
  "subject" | "talosAuthority" | "directory" | "proof" | "signal"
> & {
  readonly keeping: BackupOptions["keeping"] & { readonly maxAgeMs: number | undefined };
};

/** A young backup, read back from its stores; undefined if none is whole in enough of them. */
async function reuseBackup(
  ports: ReusingPorts,
  options: ReuseOptions,
): Promise<BackupState | undefined> {
  const young = await findYoung(ports, options);
  if (young === undefined) return undefined;
  ports.reporter.status(`reading the backup ${young.base} back`);
  const places: string[] = [];
  for (const setting of young.stores) {
    const place = await placeIfIntact(ports, setting, { ...young, signal: options.signal });
    if (place !== undefined) places.push(place);
  }
  const [path] = places;
  if (path === undefined || places.length < options.keeping.required) return undefined;
  const { snapshot, etcd, proof, takenAt } = young.manifest;
  ports.reporter.info(
    `The etcd backup at ${places.join(" and ")} of ${new Date(takenAt).toISOString()} is recent enough. This run uses it again: revision ${String(etcd.revision)}.`,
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

interface YoungBackup {
  /** Begins the names of its files. */
  readonly base: string;
  readonly manifest: BackupManifest;
  readonly stores: readonly StoreSetting[];
}

/**
 * The newest backup that can stand in for a new one: younger than `maxAgeMs`, with all that a new one would have, and
 * in as many stores as are required. Only lists, reads no snapshot. A store that does not answer counts as empty.
 */
export async function findYoung(
  ports: ReusingPorts,
  options: ReuseOptions,
): Promise<YoungBackup | undefined> {
  const { keeping } = options;
  if (keeping.maxAgeMs === undefined) return undefined;
  const found = new Map<string, YoungBackup>();
  for (const setting of storesOf(options)) {
    for (const { base, manifest } of await completeIn(ports, setting, options)) {
      if (!standsFor(manifest, options, timeOfDay(ports.clock))) continue;
      const known = found.get(base)?.stores ?? [];
      found.set(base, { base, manifest, stores: [...known, setting] });
    }
  }
  return [...found.values()]
    .filter(({ stores }) => stores.length >= keeping.required)
    .toSorted((left, right) => right.manifest.takenAt - left.manifest.takenAt)[0];
}

async function completeIn(
  { backupStores, reporter }: ReusingPorts,
  setting: StoreSetting,
  { subject, talosAuthority, keeping: { encryption } }: ReuseOptions,
): Promise<readonly StoredBackup[]> {
  try {
    return await withStore(backupStores, setting, async (store) => {
      const wanted = wantedIn(store, { ...subject, encryption });
      const cluster = { uid: subject.clusterUid, talosAuthority };
      const backups = await readBackups(store, cluster, warnOfUnread(reporter, store));
      return backups.filter((backup) => isComplete(backup, wanted));
    });
  } catch (error) {
    reporter.warn(`Cannot use an earlier backup again: ${reasonOf(error)}`);
    return [];
  }
}

function standsFor(
  manifest: BackupManifest,
  { subject: { versions }, proof, keeping }: ReuseOptions,
  now: number,
): boolean {
  const age = now - manifest.takenAt;
  return (
    age >= 0 &&
    age < (keeping.maxAgeMs ?? 0) &&
    manifest.versions.talos === versions.talos &&
    manifest.versions.kubernetes === versions.kubernetes &&
    proofLevels.indexOf(manifest.proof) >= proofLevels.indexOf(proof) &&
    manifest.encryption === (keeping.encryption === undefined ? "none" : "age")
  );
}

/** What a backup that is taken now would have in a store. */
interface WantedContent {
  /** Nodes whose machine configurations belong to it. */
  readonly nodes: readonly string[];
  readonly encryption: BackupEncryption | undefined;
}

/** Machine configurations never go to another machine in clear text. */
function wantedIn(
  { isRemote }: Pick<BackupStore, "isRemote">,
  {
    nodes,
    unread,
    encryption,
  }: Pick<BackupSubject, "nodes" | "unread"> & Pick<WantedContent, "encryption">,
): WantedContent {
  const saved = isRemote && encryption === undefined ? [] : [...nodes, ...unread];
  const configured = saved.filter(({ role }) => role !== "worker");
  return { nodes: configured.map(({ name }) => name), encryption };
}

function isComplete(
  { isWhole, manifest }: StoredBackup,
  { nodes, encryption }: WantedContent,
): boolean {
  const saved = new Set(manifest.machineConfigurations.map(({ node }) => node));
  return (
    isWhole && nodes.every((node) => saved.has(node)) && manifest.sealedTo === sealedTo(encryption)
  );
}

/** Where the snapshot lies; undefined if it cannot be read or was changed. */
async function placeIfIntact(
  { backupStores, reporter }: ReusingPorts,
  setting: StoreSetting,
  { manifest: { snapshot }, signal }: YoungBackup & Pick<ReuseOptions, "signal">,
): Promise<string | undefined> {
  try {
    return await withStore(backupStores, setting, async (store) => {
      const place = store.placeOf(snapshot.name);
      const { size, sha256 } = await tallyOf(store.read(snapshot.name, { signal }));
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
