import { reasonOf } from "../../errors/upgrade-error";
import { type BackupPorts, type FileFacts, timeOfDay } from "../../ports";
import {
  baseOfLocation,
  leftoverAgeMs,
  expectedManifestName,
  manifestSuffix,
  baseOfEvidence,
} from "../file-names";
import { filesOf } from "../manifest";
import { type BackupStore, withStore } from "../ports";
import {
  type BackupStorage,
  nameOf,
  type Retention,
  type StoreSetting,
  storesOf,
} from "../../model/backup-settings";
import { readBackups, type StoredBackup, warnOfUnread } from "./read-backups";
import { counted, groupBy, listed } from "../../model/text";

type RetentionPorts = Pick<BackupPorts, "backupStores" | "clock" | "reporter">;

interface RetentionOptions {
  /** UID of `kube-system`. */
  readonly clusterUid: string;
  readonly talosAuthority?: string | undefined;
  /** Prefix of the cluster's backup names. */
  readonly clusterName: string;
  /** Absolute path of the backup directory. */
  readonly directory: string;
  readonly storage: Pick<BackupStorage, "stores" | "retention">;
  /** Base names of the backups that an unfinished run may need. Called only if something may be removed. */
  readonly needed: () => Promise<readonly string[]>;
  /** Path or URL of this run's snapshot. It is kept even if clock skew makes others look newer. */
  readonly accepted: string;
}

/**
 * Applies the retention policy to this cluster's backups in every store and the backup directory, and logs what
 * remains. Deletes only files listed in a manifest, and the logs saved with them.
 * Logs a warning if listing or removal fails.
 */
export async function retainBackups(
  ports: RetentionPorts,
  options: RetentionOptions,
): Promise<void> {
  // The backup directory may have the logs of a backup that is stored elsewhere.
  const removedBases = new Set<string>();
  for (const setting of storesToPrune(options)) {
    try {
      await withStore(ports.backupStores, setting, async (store) => {
        const { removed, left } = await removeExpired(ports, store, options);
        for (const { base } of removed) removedBases.add(base);
        const gone = [...removedBases].filter(
          (base) => !left.some((backup) => backup.base === base),
        );
        const files = await store.list();
        await removeLogs(
          ports,
          store,
          files.filter((file) => isLogOf(gone, file)),
        );
        reportOrphans(ports, store, files, options.clusterName);
      });
    } catch (error) {
      const reason = reasonOf(error);
      ports.reporter.warn(`Cannot remove older backups from ${nameOf(setting)}: ${reason}`);
    }
  }
}

/** Includes the backup directory, which may contain backups that too few stores accepted. */
function storesToPrune(options: RetentionOptions): readonly StoreSetting[] {
  const { directory } = options;
  const stores = storesOf(options);
  const isStore = stores.some((each) => each.kind === "folder" && each.directory === directory);
  return isStore ? stores : [...stores, { kind: "folder", directory }];
}

async function removeExpired(
  { clock, reporter }: RetentionPorts,
  store: BackupStore,
  options: RetentionOptions,
): Promise<Readonly<Record<"removed" | "left", readonly StoredBackup[]>>> {
  const { clusterUid: uid, talosAuthority } = options;
  const cluster = { uid, talosAuthority };
  const backups = await readBackups(store, cluster, warnOfUnread(reporter, store));
  const removed: StoredBackup[] = [];
  for (const backup of await expiredAmong(backups, options, timeOfDay(clock))) {
    const held = await removeBackup(store, backup);
    if (held === undefined) removed.push(backup);
    else reporter.info(`${store.place} did not delete ${held.name}: ${held.reason}`);
  }
  const left = backups.filter((backup) => !removed.includes(backup));
  if (removed.length > 0)
    reporter.info(
      `${counted(removed.length, "backup")} removed from ${store.place}: ${sizeText(removed)}.`,
    );
  if (left.length > 0)
    reporter.info(
      `${counted(left.length, "backup")} of this cluster in ${store.place}: ${sizeText(left)}.`,
      "progress",
    );
  return { removed, left };
}

function isLogOf(bases: readonly string[], { name }: FileFacts): boolean {
  const base = baseOfEvidence(name);
  return base !== undefined && bases.includes(base);
}

async function removeLogs(
  { reporter }: RetentionPorts,
  store: BackupStore,
  logs: readonly FileFacts[],
): Promise<void> {
  for (const { name } of logs) {
    const removal = await store.remove(name);
    if (removal.kind === "held")
      reporter.info(`${store.place} did not delete ${name}: ${removal.reason}`);
  }
}

function reportOrphans(
  { clock, reporter }: RetentionPorts,
  store: BackupStore,
  files: readonly FileFacts[],
  clusterName: string,
): void {
  const orphans = orphansAmong(files, { clusterName, now: timeOfDay(clock) });
  const names = orphans.map(({ name }) => name);
  if (names.length > 0)
    reporter.info(
      `${store.place} contains ${listed(names, 5)}, which no manifest lists. A killed run left these files. They are not a backup and can be removed.`,
    );
}

async function expiredAmong(
  backups: readonly StoredBackup[],
  { storage: { retention }, needed, accepted }: RetentionOptions,
  now: number,
): Promise<readonly StoredBackup[]> {
  if (retention === undefined) return [];
  const protectedBases = [...(await needed()), baseOfLocation(accepted) ?? []].flat();
  return chooseExpired(backups, retention, { now, needed: protectedBases });
}

interface RetentionContext {
  /** Milliseconds since 1970. */
  readonly now: number;
  /** Base names of the backups to keep regardless of the rules. */
  readonly needed: readonly string[];
}

/**
 * Returns the backups that no rule keeps. Incomplete backups do not use up a rule's quota: each rule keeps as many
 * complete backups as it would without them.
 */
export function chooseExpired(
  backups: readonly StoredBackup[],
  rule: Retention,
  context: RetentionContext,
): readonly StoredBackup[] {
  const sorted = backups.toSorted((left, right) => right.manifest.takenAt - left.manifest.takenAt);
  const complete = sorted.filter(({ isComplete }) => isComplete);
  const kept = new Set([...keptOf(sorted, rule, context), ...keptOf(complete, rule, context)]);
  return sorted.filter((backup) => !kept.has(backup));
}

/** Another run may depend on a backup before its journal records it, which can take hours with slow stores. */
const gracePeriodMs = 21_600_000;

/** `sorted` is newest first. */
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
    ...sorted.filter(
      ({ manifest }) => now - manifest.takenAt < Math.max(gracePeriodMs, youngerThanMs),
    ),
    ...(perVersionPair ? newestOfEachPair(sorted) : []),
    ...sorted.filter(({ base }) => needed.includes(base)),
  ];
}

function newestOfEachPair(sorted: readonly StoredBackup[]): readonly StoredBackup[] {
  // A backup with mixed versions must not displace the one taken before that upgrade.
  const pairs = groupBy(sorted, ({ manifest: { versions, highestVersions = versions } }) =>
    [versions, highestVersions].map(({ talos, kubernetes }) => `${talos} ${kubernetes}`).join(),
  );
  return [...pairs.values()].map(([newest]) => newest);
}

/**
 * Returns the file that could not be deleted and why, or undefined on success. The manifest is deleted last, so that
 * remaining files stay listed.
 */
async function removeBackup(
  store: BackupStore,
  { base, manifest }: StoredBackup,
): Promise<{ readonly name: string; readonly reason: string } | undefined> {
  for (const name of [...filesOf(manifest), `${base}${manifestSuffix}`]) {
    const removal = await store.remove(name);
    if (removal.kind === "held") return { name, reason: removal.reason };
  }
  return undefined;
}

function sizeText(backups: readonly StoredBackup[]): string {
  const bytes = backups.reduce((sum, { size }) => sum + size, 0);
  return bytes < 1_000_000_000
    ? `${(bytes / 1_000_000).toFixed(1)} MB`
    : `${(bytes / 1_000_000_000).toFixed(1)} GB`;
}

/** This cluster's backup files that still have no manifest after a day. A killed run left them. */
export function orphansAmong<File extends Pick<FileFacts, "name" | "modified">>(
  files: readonly File[],
  { clusterName, now }: { readonly clusterName: string; readonly now: number },
): readonly File[] {
  const names = new Set(files.map(({ name }) => name));
  return files.filter(({ name, modified }) => {
    const due = expectedManifestName(name, clusterName);
    return now - modified >= leftoverAgeMs && due !== undefined && !names.has(due);
  });
}
