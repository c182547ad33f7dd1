import { reasonOf } from "../../errors/upgrade-error";
import { nameOf, type StoreSetting, storesOf } from "../../model/backup-settings";
import type { Request } from "../../model/request";
import type { BackupPorts } from "../../ports";
import { withinDeadline } from "../../ports/waiting";
import {
  type BackedUpCluster,
  isSameCluster,
  type Listing,
  listStore,
  type LocatedBackup,
} from "./read-backups";

export type BackupSettings = Pick<
  Request,
  "backupDirectory" | "previousBackupDirectory" | "backupStorage"
>;

export type FindPorts = Pick<BackupPorts, "backupStores" | "clock">;

export interface FoundBackups {
  /** The complete backups, newest first. Of the copies of one backup, that of the first store comes first. */
  readonly backups: readonly LocatedBackup[];
  /** What each location has of the cluster, including incomplete backups, or why it is unreadable. */
  readonly listings: readonly Listing[];
  /** The locations and manifests that cannot be read. A newer backup may be there. */
  readonly unread: readonly Extract<Listing, { readonly kind: "failed" }>[];
  /** How many backups of other clusters these locations have. */
  readonly foreign: number;
}

interface Search {
  readonly request: BackupSettings;
  /** Undefined finds the backups of every cluster. */
  readonly cluster: BackedUpCluster | undefined;
  /** For each location. Set it if someone waits for other information: a store may run on the cluster that is down. */
  readonly deadlineMs?: number;
}

/** Finds a cluster's backups in every location that its stack uses or has used. Never rejects. */
export async function findBackups(
  ports: FindPorts,
  { request, cluster, deadlineMs }: Search,
): Promise<FoundBackups> {
  const stores = storesOf({ directory: request.backupDirectory, storage: request.backupStorage });
  const all = await Promise.all(
    locationsOf(request).map((setting) => listInTime(ports, setting, deadlineMs)),
  );
  const isOwn = ({ manifest }: LocatedBackup): boolean =>
    cluster === undefined || isSameCluster(manifest.cluster, cluster);
  const listings = all.flatMap((ofLocation, index) =>
    ofLocation.flatMap((listing): Listing[] => {
      if (listing.kind === "failed") return [listing];
      const backups = listing.backups.filter(isOwn);
      return backups.length > 0 || index < stores.length ? [{ ...listing, backups }] : [];
    }),
  );
  return {
    backups: backupsIn(listings)
      .filter(({ isComplete }) => isComplete)
      .toSorted((left, right) => right.manifest.takenAt - left.manifest.takenAt),
    listings,
    unread: listings.filter((listing) => listing.kind === "failed"),
    foreign: backupsIn(all.flat()).filter((backup) => !isOwn(backup)).length,
  };
}

/** The stores first. The backup directory also has the backups from before they were set, and those that they refused. */
export function locationsOf({
  backupDirectory,
  previousBackupDirectory,
  backupStorage: { stores },
}: BackupSettings): readonly StoreSetting[] {
  const directories = [backupDirectory, previousBackupDirectory ?? backupDirectory];
  const others = [...new Set(directories)].filter(
    (directory) =>
      !stores.some((store) => store.kind === "folder" && store.directory === directory),
  );
  return [...stores, ...others.map((directory) => ({ kind: "folder", directory }) as const)];
}

function listInTime(
  { backupStores, clock }: FindPorts,
  setting: StoreSetting,
  deadlineMs: number | undefined,
): Promise<readonly Listing[]> {
  const listing = listStore(backupStores, setting);
  if (deadlineMs === undefined) return listing;
  return withinDeadline(clock, deadlineMs, listing).catch((error: unknown) => [
    { kind: "failed", place: nameOf(setting), reason: reasonOf(error) },
  ]);
}

function backupsIn(listings: readonly Listing[]): readonly LocatedBackup[] {
  return listings.flatMap((listing) => (listing.kind === "listed" ? listing.backups : []));
}
