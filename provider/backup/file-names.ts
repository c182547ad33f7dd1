import { StoreError } from "./ports";

// The names of all files of one backup begin with its base, `<cluster>-<etcd revision>-<UTC time>`.

interface BackupName {
  readonly clusterName: string;
  /** Of etcd, as read from the snapshot. */
  readonly revision: number;
  /** Milliseconds since 1970. */
  readonly takenAt: number;
}

/** The base of a backup. */
export function backupName({ clusterName, revision, takenAt }: BackupName): string {
  return `${safeName(clusterName)}-${String(revision)}-${timeText(takenAt)}`;
}

/** Clusters that share a directory may also share a name. */
export interface NamedCluster {
  readonly clusterName: string;
  readonly clusterUid: string;
}

/**
 * The base while the revision is not known yet: `<cluster>.<UID>-<UTC time>`. These files have no manifest, so only
 * their name says whose they are.
 */
export function workName(cluster: NamedCluster, nowMs: number): string {
  return `${workPrefix(cluster)}${timeText(nowMs)}`;
}

function workPrefix({ clusterName, clusterUid }: NamedCluster): string {
  return `${safeName(clusterName)}.${safeName(clusterUid).slice(0, 36)}-`;
}

/** A text as part of a file name that every store takes. */
export function safeName(name: string): string {
  const safe = name
    .replace(/[^A-Za-z0-9._@-]+/g, "-")
    // The lookbehind lets a long run of dots be read only once.
    .replace(/^[^A-Za-z0-9]+|(?<![-.])[-.]+$/g, "");
  return safe === "" ? "cluster" : safe.slice(0, 100);
}

function timeText(ms: number): string {
  return new Date(ms).toISOString().replace(/[-:]|\.\d+/g, "");
}

const snapshotEnding = ".snapshot";
export const manifestEnding = ".manifest.json";
/** Of encrypted files, as the age tool writes them. */
export const sealedEnding = ".age";

/** A snapshot that is being taken or proven. */
export function unprovenPath(base: string): string {
  return `${base}.unproven`;
}

/** A snapshot that may be good, but could not be proven or stored, or is too old. */
export function untriedPath(base: string): string {
  return `${base}.untried`;
}

/** A snapshot that failed its proof. */
export function badPath(base: string): string {
  return `${base}.bad`;
}

export function isSealed(name: string): boolean {
  return name.endsWith(sealedEnding);
}

/** The name of a file once it is decrypted. */
export function withoutSeal(name: string): string {
  return isSealed(name) ? name.slice(0, -sealedEnding.length) : name;
}

/** The base of a proven snapshot's name; undefined for other files. */
export function baseOfSnapshot(name: string): string | undefined {
  const plain = withoutSeal(name);
  return plain.endsWith(snapshotEnding) ? plain.slice(0, -snapshotEnding.length) : undefined;
}

/** The base of the snapshot at a path or URL, proven or not; undefined for other files. */
export function baseOfPlace(place: string | undefined): string | undefined {
  const name = place?.split(/[/\\]/).at(-1) ?? "";
  return /^(.+)\.(?:snapshot|bad|untried|unproven)(?:\.age)?$/s.exec(name)?.[1];
}

/** The name of the manifest that belongs to a proven snapshot. */
export function manifestBeside(name: string): string | undefined {
  const base = baseOfSnapshot(name);
  return base === undefined ? undefined : `${base}${manifestEnding}`;
}

/** Whether a store can keep a file of this name. */
export function isStoredName(name: string): boolean {
  return /^[A-Za-z0-9][A-Za-z0-9._@-]{0,254}$/.test(name);
}

/** Throws StoreError for a name that no store keeps, such as one that leads to another folder. */
export function assertStoredName(place: string, name: string): void {
  if (isStoredName(name)) return;
  throw new StoreError(
    `${place}: no file there can be called ${JSON.stringify(name)}: a name holds letters, digits and ._@- only.`,
  );
}

const backupFile =
  /-\d+-\d{8}T\d{6}Z\.(?:snapshot|manifest\.json|[^/]+\.machine-configuration\.yaml)(?:\.age)?$/;

/** Whether a file is named like one of a backup, of any cluster. */
export function isBackupFile(name: string): boolean {
  return backupFile.test(name);
}

/** The name of the manifest that must lie beside a file of this cluster's backups; undefined for other files. */
export function manifestDue(name: string, clusterName: string): string | undefined {
  const base = /^(\d+-\d{8}T\d{6}Z)\.(?:snapshot|.+\.machine-configuration\.yaml)(?:\.age)?$/.exec(
    behindCluster(name, clusterName),
  )?.[1];
  return base === undefined ? undefined : `${safeName(clusterName)}-${base}${manifestEnding}`;
}

export const unfinishedKinds = ["bad", "untried", "unproven"] as const;
export type UnfinishedKind = (typeof unfinishedKinds)[number];

/** What became of a snapshot of this cluster that is no backup; undefined for other files, half-written ones too. */
export function unfinishedKindOf(name: string, cluster: NamedCluster): UnfinishedKind | undefined {
  const rest = behind(name, workPrefix(cluster));
  const ending = /^\d{8}T\d{6}Z\.([a-z]+)(?:\.age)?$/.exec(rest)?.[1];
  return unfinishedKinds.find((kind) => kind === ending);
}

/** Whether a run of this cluster writes or proves a snapshot under this name, or left one there untried. */
export function isWorkingFile(name: string, cluster: NamedCluster): boolean {
  const written = halfWrittenName(name);
  const rest = behind(written ?? name, workPrefix(cluster));
  if (written === undefined)
    return /^\d{8}T\d{6}Z\.(?:unproven|untried)(?:\.part|\.age)?$/.test(rest);
  // A half-written file of a backup has no UID in its name, but is useless to any cluster.
  return (
    /^\d{8}T\d{6}Z\../.test(rest) ||
    /^\d+-\d{8}T\d{6}Z\../.test(behindCluster(written, cluster.clusterName))
  );
}

/** The name that a file gets once all of it is written; undefined for files that are whole. */
export function halfWrittenName(name: string): string | undefined {
  return /^\.(.+)\.[0-9a-f]{12}\.part$/s.exec(name)?.[1];
}

/** The rest of a name behind that of its cluster, which keeps `demo-2` apart from `demo`; empty for others. */
function behindCluster(name: string, clusterName: string): string {
  return behind(name, `${safeName(clusterName)}-`);
}

function behind(name: string, prefix: string): string {
  return name.startsWith(prefix) ? name.slice(prefix.length) : "";
}

/** Working files that are older were left by a killed process; in milliseconds. */
export const leftoverMs = 86_400_000;
