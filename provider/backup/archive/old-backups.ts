import { isAbsolute, join } from "node:path";
import { shellCommand } from "../../errors/shell-commands";
import { cliCommand } from "../../errors/commands";
import { type Message, msg } from "../../errors/message";
import { shellQuote } from "../../errors/shell-quote";
import type { Finding } from "../../model/plan";
import { counted } from "../../model/text";
import type { Files } from "../../ports";
import { safeName } from "../file-names";
import type { BackupSettings, FoundBackups } from "./find-backups";
import type { LocatedBackup } from "./read-backups";

interface ClusterBackups {
  readonly request: BackupSettings;
  readonly clusterUid: string;
  readonly found: Pick<FoundBackups, "backups" | "listings">;
  /** Whether a run is unfinished, or may be. It may need an old backup, and its report. */
  readonly isRunUnfinished: boolean;
}

/** The old backups of one location. */
interface OldBackups {
  readonly place: string;
  readonly backups: readonly LocatedBackup[];
  /** Whether the stack no longer writes there. */
  readonly isAbandoned: boolean;
}

/**
 * Names the cluster's backups that are unencrypted, or are left in the previous default directory. Only the user
 * deletes them, with a command that is printed once nothing depends on them.
 */
export async function oldBackupFindings(
  cluster: ClusterBackups,
  files: Pick<Files, "list">,
): Promise<readonly Finding[]> {
  const locations = findOldBackups(cluster);
  const old = locations.flatMap(({ backups }) => backups);
  const obstacle = whyStillNeeded(old, cluster);
  return Promise.all(
    locations.map(async (location) => ({
      code: "old-backups",
      severity: "warning" as const,
      message: describe(location),
      remedy: obstacle ?? (await deletionAdvice(location, cluster.clusterUid, files)),
    })),
  );
}

function findOldBackups({ request, found }: ClusterBackups): readonly OldBackups[] {
  const { backupDirectory, previousBackupDirectory, backupStorage } = request;
  const inUse = backupStorage.stores.flatMap((store) =>
    store.kind === "folder" ? store.directory : [],
  );
  return found.listings.flatMap((listing) => {
    if (listing.kind === "failed") return [];
    const { place } = listing;
    const isAbandoned =
      place === previousBackupDirectory && ![backupDirectory, ...inUse].includes(place);
    const backups = listing.backups.filter((backup) => isAbandoned || isUnencrypted(backup));
    return backups.length === 0 ? [] : [{ place, backups, isAbandoned }];
  });
}

function isUnencrypted({ manifest }: LocatedBackup): boolean {
  return manifest.encryption === "none";
}

/** Undefined if the old backups may be deleted. */
function whyStillNeeded(
  old: readonly LocatedBackup[],
  { found, isRunUnfinished }: ClusterBackups,
): Message | undefined {
  if (isRunUnfinished) return "Do not delete anything there until the upgrade has finished.";
  const newestOld = Math.max(...old.map(({ manifest }) => manifest.takenAt));
  // Without the secrets in a machine configuration, new machines cannot use a snapshot.
  const isReplaced = found.backups.some(
    ({ manifest }) => manifest.takenAt > newestOld && manifest.machineConfigurations.length > 0,
  );
  if (isReplaced) return undefined;
  return msg`Before you delete anything there, take a newer backup: ${cliCommand("backup")}`;
}

function describe({ place, backups, isAbandoned }: OldBackups): string {
  const unencrypted = backups.filter(isUnencrypted).length;
  if (!isAbandoned)
    return `${place} has ${counted(unencrypted, "unencrypted backup")} of this cluster, with its Secrets.`;
  const exposed = unencrypted === 0 ? "" : `, ${String(unencrypted)} with its keys in clear text`;
  return `The previous backup directory ${place} still has ${counted(backups.length, "backup")} of this cluster${exposed}.`;
}

async function deletionAdvice(
  { place, backups, isAbandoned }: OldBackups,
  clusterUid: string,
  files: Pick<Files, "list">,
): Promise<Message> {
  if (!isAbsolute(place))
    return msg`A newer, encrypted backup exists. Delete the unencrypted ones with that store's tools. To list them: ${cliCommand("list-backups")}`;
  const patterns = backups.map(({ base }) => `${shellQuote(join(place, base))}.*`);
  // Reports, logs and failed snapshots have the UID in their names.
  const uid = safeName(clusterUid);
  const others = isAbandoned ? await files.list(place).catch(() => []) : [];
  if (others.some(({ name }) => name.includes(uid))) patterns.push(`${shellQuote(place)}/*${uid}*`);
  const remove = shellCommand`rm ${patterns.join(" ")}`;
  return msg`A newer, encrypted backup exists. To delete this cluster's old files: ${remove}`;
}
