import type {
  CommandResult,
  Command,
  Failure,
  ParsedArguments,
  PreparedCommand,
} from "../command-line/command";
import { leaseFlags, withoutArguments } from "../lease";
import type { Terminal } from "../command-line/terminal";
import { bucketAccess, bucketFlags, parseStore } from "./restore/location";
import { readStackStores } from "./stack-stores";
import type { StoreSetting } from "../../provider/model/backup-settings";
import { counted, printable } from "../../provider/model/text";
import type { Request } from "../../provider/model/request";
import type { Listing, LocatedBackup } from "../../provider/backup/archive/read-backups";
import type { StackSource } from "../plan/find-stack";
import { describeUnread } from "../../provider/backup/archive/describe-unread";

export const listBackupsCommand: Command = {
  name: "list-backups",
  summary: "list the backups in a directory, a bucket, or those of a stack's cluster",
  positional: {
    name: "store",
    isOptional: true,
    description:
      "directory or s3://bucket/prefix; default: the stack's stores, or the default directory",
  },
  flags: {
    ...leaseFlags,
    ...bucketFlags,
    json: { kind: "switch", description: "print JSON on one line" },
  },
  examples: [
    ["list-backups", "those of the selected stack, in all its stores"],
    ["list-backups /mnt/backups", "in a directory"],
    ["list-backups s3://backups/prod --json", "in a bucket, as JSON"],
  ],
  exitCodes: "0 if every store was read, 1 otherwise.",
  prepare,
  failureAsJson: listFailureAsJson,
};

async function prepare(given: ParsedArguments, terminal: Terminal): Promise<PreparedCommand> {
  const { positional } = given;
  if (positional === undefined) return prepareForStack(given, terminal);
  const { directory } = terminal;
  const store = parseStore(positional, { directory, ...bucketAccess(given) });
  if (store === undefined)
    return invalid("is not a backup location: pass a directory or s3://bucket/prefix");
  return { kind: "ready", run: () => listOneStore(given, store) };
}

function invalid(reason: string): PreparedCommand {
  return { kind: "invalid", validationErrors: [{ property: "the store", reason }] };
}

async function prepareForStack(
  given: ParsedArguments,
  terminal: Terminal,
): Promise<PreparedCommand> {
  const read = await readStackStores(given, terminal);
  if (read === undefined)
    return { kind: "ready", run: () => listDefaultDirectory(given, terminal) };
  if (read.kind === "invalid") return read;
  return { kind: "ready", run: () => listStackBackups(given, read, terminal) };
}

async function listOneStore(given: ParsedArguments, store: StoreSetting): Promise<CommandResult> {
  const { dependencies } = await import("../../provider/lifecycle.js");
  const { listStore } = await import("../../provider/backup/archive/read-backups.js");
  return resultOf(given, await listStore(dependencies.backupStores, store));
}

/** Without a stack, that is where a run and the command `backup` have stored them. */
async function listDefaultDirectory(
  given: ParsedArguments,
  { directory: programDirectory, variables }: Terminal,
): Promise<CommandResult> {
  const { readUserDirectories } = await import("../../provider/adapters/system/environment.js");
  const { backupDirectory, takingNoBackup } =
    await import("../../provider/inputs/backup-directory.js");
  const context = takingNoBackup({
    programDirectory,
    userDirectories: readUserDirectories(variables),
  });
  return listOneStore(given, { kind: "folder", directory: backupDirectory(undefined, context) });
}

interface Stack {
  readonly request: Request;
  readonly source: StackSource;
}

/** All stacks of a user share the default directory, so other clusters' backups are only counted. */
async function listStackBackups(
  given: ParsedArguments,
  { request, source }: Stack,
  terminal: Terminal,
): Promise<CommandResult> {
  const { dependencies } = await import("../../provider/lifecycle.js");
  const { findBackups } = await import("../../provider/backup/archive/find-backups.js");
  const uid = request.storedClusterUid;
  const talosAuthority = await readAuthority(source, given, terminal);
  const cluster = (uid ?? talosAuthority) === undefined ? undefined : { uid, talosAuthority };
  const { listings, foreign } = await findBackups(dependencies, { request, cluster });
  const result = resultOf(given, listings);
  const { describeAbsentBackups } = await import("./absent-backups.js");
  const notes = [
    ...(await describeAbsentBackups(dependencies.files, source.clusters ?? [], listings)),
    ...(foreign === 0
      ? []
      : [
          `Not shown: ${counted(foreign, "backup")} of other clusters, or from before a rotation of the Talos CA. To see all, pass the directory or bucket.`,
        ]),
  ];
  const stderr = notes.map((note) => `${printable(note)}\n`).join("");
  return { ...result, stderr: `${result.stderr}${stderr}` };
}

/** Undefined if the stack's talosconfig cannot be read, which must not hide its backups. Contacts no cluster. */
async function readAuthority(
  source: StackSource,
  given: ParsedArguments,
  terminal: Terminal,
): Promise<string | undefined> {
  const { dependencies } = await import("../../provider/lifecycle.js");
  const { readRequestFrom } = await import("../plan/plan-request.js");
  const { readTalosconfig } = await import("../../provider/lifecycle/connect/read-access.js");
  const { authorityOf } = await import("../../provider/adapters/talos/credentials.js");
  try {
    const options = { ...terminal, files: dependencies.files, ...withoutArguments() };
    // A stack that is not merely selected never falls back to talosctl's default talosconfig.
    const read = await readRequestFrom({ ...source, isSelected: false }, given, options);
    if (read.kind === "invalid") return undefined;
    return authorityOf((await readTalosconfig(read.request, dependencies)).access);
  } catch {
    return undefined;
  }
}

function resultOf({ switches }: ParsedArguments, listings: readonly Listing[]): CommandResult {
  const exitCode = listings.some(({ kind }) => kind === "failed") ? 1 : 0;
  const stderr = describeFailures(listings);
  if (switches.has("json"))
    return { exitCode, stdout: `${JSON.stringify(listingsAsJson(listings))}\n`, stderr };
  return { exitCode, stdout: describeListings(listings), stderr };
}

/** Output of `list-backups --json`. */
interface ListingAsJson {
  readonly backups: readonly BackupAsJson[];
  /** Stores that could not be read. */
  readonly failures: readonly { readonly place: string | null; readonly reason: string }[];
}

interface BackupAsJson {
  readonly place: string;
  readonly cluster: { readonly name: string; readonly uid: string };
  readonly talos: string;
  readonly kubernetes: string;
  /** Null unless the nodes ran different versions; `talos` and `kubernetes` are then the lowest. */
  readonly highestVersions: { readonly talos: string; readonly kubernetes: string } | null;
  /** Whether an upgrade took it before its first change or when it was resumed. */
  readonly upgrade: "before" | "resumed" | null;
  /** RFC 3339, UTC. */
  readonly takenAt: string;
  readonly revision: number;
  readonly keys: number | null;
  readonly proof: string;
  readonly encryption: string;
  /** Total size of its files, in bytes. */
  readonly size: number;
  /** Whether all of its files exist and have the expected size. */
  readonly whole: boolean;
}

/** One paragraph per store. Cluster names are not unique, so the UID is shown if there are several clusters. */
export function describeListings(listings: readonly Listing[]): string {
  const uids = new Set(
    listings.flatMap((listing) =>
      listing.kind === "listed" ? listing.backups.map(({ manifest }) => manifest.cluster.uid) : [],
    ),
  );
  const nameOf = uids.size > 1 ? nameWithUid : ({ name }: Cluster) => name;
  const lines = listings.flatMap((listing) => {
    if (listing.kind === "failed") return [];
    const { place, backups } = listing;
    const count = backups.length === 1 ? "1 backup" : `${String(backups.length)} backups`;
    return [
      `${place}: ${count}`,
      ...backups.map((backup) => `  ${describeBackup(backup, nameOf)}`),
    ];
  });
  return lines.map((line) => `${printable(line)}\n`).join("");
}

type Cluster = LocatedBackup["manifest"]["cluster"];

function nameWithUid({ name, uid }: Cluster): string {
  return `${name} (${uid})`;
}

function describeBackup(
  { manifest, snapshotLocation, size, isComplete }: LocatedBackup,
  nameOf: (cluster: Cluster) => string,
): string {
  const { cluster, versions, takenAt, etcd, proof, encryption } = manifest;
  const { highestVersions: highest = versions, upgrade } = manifest;
  const occasion = upgrade === undefined ? "" : `, ${occasions[upgrade]}`;
  const encrypted = encryption === "none" ? ", NOT encrypted" : ", encrypted";
  const missing = isComplete ? "" : ", INCOMPLETE: files are missing or truncated";
  return `${timeText(takenAt)} ${nameOf(cluster)}, Talos ${range(versions.talos, highest.talos)}, Kubernetes ${range(versions.kubernetes, highest.kubernetes)}${occasion}, revision ${String(etcd.revision)}, verification level ${proof}${encrypted}, ${String(size)} bytes${missing}: ${snapshotLocation}`;
}

const occasions = {
  before: "taken before an upgrade",
  resumed: "taken when an upgrade was resumed",
} as const;

function range(lowest: string, highest: string): string {
  return lowest === highest ? lowest : `${lowest} to ${highest} (mixed)`;
}

/** One line for each store or manifest that could not be read. */
export function describeFailures(listings: readonly Listing[]): string {
  return listings
    .flatMap((listing) =>
      listing.kind === "failed" ? [`${printable(describeUnread(listing))}.\n`] : [],
    )
    .join("");
}

export function listingsAsJson(listings: readonly Listing[]): ListingAsJson {
  return {
    backups: listings.flatMap((listing) =>
      listing.kind === "listed" ? listing.backups.map(backupAsJson) : [],
    ),
    failures: listings.flatMap((listing) =>
      listing.kind === "failed" ? [{ place: listing.place, reason: listing.reason }] : [],
    ),
  };
}

/** A failure has the same JSON shape as a result. */
export function listFailureAsJson({ message }: Failure): ListingAsJson {
  return { backups: [], failures: [{ place: null, reason: message }] };
}

function backupAsJson({
  manifest,
  snapshotLocation,
  size,
  isComplete,
}: LocatedBackup): BackupAsJson {
  const { cluster, versions, takenAt, etcd, proof, encryption } = manifest;
  return {
    place: snapshotLocation,
    cluster: { name: cluster.name, uid: cluster.uid },
    talos: versions.talos,
    kubernetes: versions.kubernetes,
    highestVersions: manifest.highestVersions ?? null,
    upgrade: manifest.upgrade ?? null,
    takenAt: timeText(takenAt),
    revision: etcd.revision,
    keys: etcd.keys ?? null,
    proof,
    encryption,
    size,
    whole: isComplete,
  };
}

function timeText(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+/, "");
}
