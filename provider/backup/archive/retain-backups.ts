import { reasonOf } from "../../errors/upgrade-error";
import { type BackupPorts, type FileFacts, timeOfDay } from "../../ports";
import { baseOfPlace, leftoverMs, manifestDue, manifestEnding } from "../file-names";
import { filesOf } from "../manifest";
import { type BackupStore, withStore } from "../ports";
import {
  type BackupKeeping,
  nameOf,
  type Retention,
  type StoreSetting,
  storesOf,
} from "../settings";
import { readBackups, type StoredBackup, warnOfUnread } from "./read-backups";

type RetainingPorts = Pick<BackupPorts, "backupStores" | "clock" | "reporter">;

interface RetentionOptions {
  /** UID of `kube-system`. */
  readonly clusterUid: string;
  readonly talosAuthority?: string | undefined;
  /** Begins the names of its backups. */
  readonly clusterName: string;
  /** Absolute path of the backup folder. */
  readonly directory: string;
  readonly keeping: Pick<BackupKeeping, "stores" | "retention">;
  /** The bases of backups that an unfinished run may need. Called only where something may be removed. */
  readonly needed: () => Promise<readonly string[]>;
  /** Path or URL of this run's snapshot: it stays even if clocks make others look newer. */
  readonly accepted: string;
}

/**
 * Removes this cluster's backups that no rule keeps, from every store and the backup folder, and tells what stays.
 * Touches only files that a manifest names. Warns of what cannot be listed or removed.
 */
export async function retainBackups(
  ports: RetainingPorts,
  options: RetentionOptions,
): Promise<void> {
  for (const setting of placesOf(options)) {
    try {
      await withStore(ports.backupStores, setting, (store) => retainIn(ports, store, options));
    } catch (error) {
      const reason = reasonOf(error);
      ports.reporter.warn(`Older backups stay in ${nameOf(setting)}: ${reason}`);
    }
  }
}

/** The backup folder may hold backups that too few stores took. */
function placesOf(options: RetentionOptions): readonly StoreSetting[] {
  const { directory } = options;
  const stores = storesOf(options);
  const isStore = stores.some((each) => each.kind === "folder" && each.directory === directory);
  return isStore ? stores : [...stores, { kind: "folder", directory }];
}

async function retainIn(
  { clock, reporter }: RetainingPorts,
  store: BackupStore,
  options: RetentionOptions,
): Promise<void> {
  const { clusterUid: uid, talosAuthority, clusterName } = options;
  const cluster = { uid, talosAuthority };
  const backups = await readBackups(store, cluster, warnOfUnread(reporter, store));
  const removed: StoredBackup[] = [];
  for (const backup of await expiredAmong(backups, options, timeOfDay(clock))) {
    const held = await removeBackup(store, backup);
    if (held === undefined) removed.push(backup);
    else reporter.info(`${store.place} keeps ${held}`);
  }
  const left = backups.filter((backup) => !removed.includes(backup));
  if (removed.length > 0)
    reporter.info(`${count(removed)} removed from ${store.place}: ${sizeText(removed)}.`);
  if (left.length > 0)
    reporter.info(`${count(left)} of this cluster in ${store.place}: ${sizeText(left)}.`);
  const orphans = orphansAmong(await store.list(), { clusterName, now: timeOfDay(clock) });
  if (orphans.length > 0) reporter.info(describeOrphans(orphans, store));
}

async function expiredAmong(
  backups: readonly StoredBackup[],
  { keeping: { retention }, needed, accepted }: RetentionOptions,
  now: number,
): Promise<readonly StoredBackup[]> {
  if (retention === undefined) return [];
  const staying = [...(await needed()), baseOfPlace(accepted) ?? []].flat();
  return chooseExpired(backups, retention, { now, needed: staying });
}

interface RetentionContext {
  /** Milliseconds since 1970. */
  readonly now: number;
  /** The bases of backups that stay whatever the rules say. */
  readonly needed: readonly string[];
}

/**
 * The backups that no rule keeps. Backups with missing files do not count towards the rules: these keep as many whole
 * ones as if the others did not exist.
 */
export function chooseExpired(
  backups: readonly StoredBackup[],
  rule: Retention,
  context: RetentionContext,
): readonly StoredBackup[] {
  const sorted = backups.toSorted((left, right) => right.manifest.takenAt - left.manifest.takenAt);
  const whole = sorted.filter(({ isWhole }) => isWhole);
  const kept = new Set([...keptOf(sorted, rule, context), ...keptOf(whole, rule, context)]);
  return sorted.filter((backup) => !kept.has(backup));
}

/**
 * Another run may count on a backup before its journal names it: with slow stores that takes hours. In milliseconds.
 */
const unnotedMs = 21_600_000;

/** `sorted`: newest first. */
function keptOf(
  sorted: readonly StoredBackup[],
  { newest = 0, youngerThanMs = 0, perVersionPair }: Retention,
  { now, needed }: RetentionContext,
): readonly StoredBackup[] {
  return [
    // The newest may be the last good one.
    ...sorted.slice(0, Math.max(1, newest)),
    // Without the secrets in a machine configuration, new machines cannot use a snapshot.
    ...sorted.filter(({ manifest }) => manifest.machineConfigurations.length > 0).slice(0, 1),
    ...sorted.filter(({ manifest }) => now - manifest.takenAt < Math.max(unnotedMs, youngerThanMs)),
    ...(perVersionPair ? newestOfEachPair(sorted) : []),
    ...sorted.filter(({ base }) => needed.includes(base)),
  ];
}

function newestOfEachPair(sorted: readonly StoredBackup[]): readonly StoredBackup[] {
  const seen = new Map<string, StoredBackup>();
  for (const backup of sorted) {
    // One with mixed versions must not displace the backup from before that upgrade.
    const { versions, highestVersions: highest = versions } = backup.manifest;
    const pair = [versions, highest]
      .map(({ talos, kubernetes }) => `${talos} ${kubernetes}`)
      .join();
    if (!seen.has(pair)) seen.set(pair, backup);
  }
  return [...seen.values()];
}

/**
 * Returns which file has to stay, and why; undefined if all are gone. The manifest goes last, so that the rest stays
 * known.
 */
async function removeBackup(
  store: BackupStore,
  { base, manifest }: StoredBackup,
): Promise<string | undefined> {
  for (const name of [...filesOf(manifest), `${base}${manifestEnding}`]) {
    const removal = await store.remove(name);
    if (removal.kind === "held") return `${name}: ${removal.reason}`;
  }
  return undefined;
}

function count(backups: readonly StoredBackup[]): string {
  return `${String(backups.length)} ${backups.length === 1 ? "backup" : "backups"}`;
}

function sizeText(backups: readonly StoredBackup[]): string {
  const bytes = backups.reduce((sum, { size }) => sum + size, 0);
  return bytes < 1_000_000_000
    ? `${(bytes / 1_000_000).toFixed(1)} MB`
    : `${(bytes / 1_000_000_000).toFixed(1)} GB`;
}

/** Files of this cluster's backups that still have no manifest after a day: a killed run left them. */
export function orphansAmong<File extends Pick<FileFacts, "name" | "modified">>(
  files: readonly File[],
  { clusterName, now }: { readonly clusterName: string; readonly now: number },
): readonly File[] {
  const names = new Set(files.map(({ name }) => name));
  return files.filter(({ name, modified }) => {
    const due = manifestDue(name, clusterName);
    return now - modified >= leftoverMs && due !== undefined && !names.has(due);
  });
}

const mostNamed = 5;

function describeOrphans(
  orphans: readonly { readonly name: string }[],
  store: BackupStore,
): string {
  const names = orphans.slice(0, mostNamed).map(({ name }) => name);
  const more = orphans.length > mostNamed ? ` and ${String(orphans.length - mostNamed)} more` : "";
  return `${store.place} holds ${names.join(", ")}${more}, which no manifest lists: a killed run left it there. It is not a backup. You may remove it.`;
}
