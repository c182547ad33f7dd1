import { StoreError } from "./ports";
import { finalNameOfPartial } from "../model/partial-file";

// All file names of a backup start with its base name, `<cluster>-<etcd revision>-<UTC time>`.

interface BackupName {
  readonly clusterName: string;
  /** The etcd revision, read from the snapshot. */
  readonly revision: number;
  /** Milliseconds since 1970. */
  readonly takenAt: number;
}

/** The base name of a backup. */
export function backupName({ clusterName, revision, takenAt }: BackupName): string {
  return `${safeName(clusterName)}-${String(revision)}-${timeText(takenAt)}`;
}

/** Clusters that share a directory may also share a name. */
export interface NamedCluster {
  readonly clusterName: string;
  readonly clusterUid: string;
}

/**
 * The base name until the revision is known: `<cluster>.<UID>-<UTC time>`. These files have no manifest, so only the
 * name identifies their cluster.
 */
export function workName(cluster: NamedCluster, nowMs: number): string {
  return `${workPrefix(cluster)}${timeText(nowMs)}`;
}

function workPrefix({ clusterName, clusterUid }: NamedCluster): string {
  return `${safeName(clusterName)}.${safeName(clusterUid).slice(0, 36)}-`;
}

/** Sanitizes a string for use in a file name that every store accepts. */
export function safeName(name: string): string {
  const safe = name
    .replace(/[^A-Za-z0-9._@-]+/g, "-")
    // The lookbehind keeps matching linear on a long run of dots.
    .replace(/^[^A-Za-z0-9]+|(?<![-.])[-.]+$/g, "");
  return safe === "" ? "cluster" : safe.slice(0, 100);
}

function timeText(ms: number): string {
  return new Date(ms).toISOString().replace(/[-:]|\.\d+/g, "");
}

const snapshotSuffix = ".snapshot";
export const manifestSuffix = ".manifest.json";
/** The extension that the age tool uses. */
export const encryptedSuffix = ".age";

export function configurationName(
  base: string,
  node: string,
  kind: ConfigurationKind = "active",
): string {
  return `${base}.${safeName(node)}${kind === "staged" ? ".staged" : ""}.machine-configuration.yaml`;
}

/** The logs of one boot of a failed node. */
export function evidenceName(base: string, node: string, boot: string): string {
  return `${base}.${safeName(node).slice(0, 63)}.${safeName(boot)}.evidence.txt`;
}

/** The base name of the backup that these logs belong to. Undefined for other files. */
export function baseOfEvidence(name: string): string | undefined {
  return /^(.+-\d+-\d{8}T\d{6}Z)\..+\.evidence\.txt(?:\.age)?$/.exec(name)?.[1];
}

/** A snapshot that may be valid, but could not be verified or stored, or is stale. */
export function untriedPath(base: string): string {
  return `${base}.untried`;
}

/** A snapshot that failed verification. */
export function badPath(base: string): string {
  return `${base}.bad`;
}

export function isEncrypted(name: string): boolean {
  return name.endsWith(encryptedSuffix);
}

/** The name of a file once it is decrypted. */
export function withoutEncryptedSuffix(name: string): string {
  return isEncrypted(name) ? name.slice(0, -encryptedSuffix.length) : name;
}

/** The base name of a verified snapshot, or undefined for other files. */
export function baseOfSnapshot(name: string): string | undefined {
  const plain = withoutEncryptedSuffix(name);
  return plain.endsWith(snapshotSuffix) ? plain.slice(0, -snapshotSuffix.length) : undefined;
}

/** The base name of the snapshot at a path or URL, verified or not. Undefined for other files. */
export function baseOfLocation(place: string | undefined): string | undefined {
  const name = place?.split(/[/\\]/).at(-1) ?? "";
  return /^(.+)\.(?:snapshot|bad|untried|unproven)(?:\.age)?$/s.exec(name)?.[1];
}

/** When the snapshot at a path or URL was taken, in ISO 8601. Undefined if its name does not say. */
export function takenAtOf(place: string | undefined): string | undefined {
  const stamp = /-(\d{8}T\d{6}Z)$/.exec(baseOfLocation(place) ?? "")?.[1];
  const time = stamp?.replace(/^(....)(..)(..)T(..)(..)/, "$1-$2-$3T$4:$5:");
  return Number.isNaN(Date.parse(time ?? "")) ? undefined : time;
}

/** The name of a verified snapshot's manifest. */
export function manifestNameFor(name: string): string | undefined {
  const base = baseOfSnapshot(name);
  return base === undefined ? undefined : `${base}${manifestSuffix}`;
}

/** Whether stores accept this file name. */
export function isStoredName(name: string): boolean {
  return /^[A-Za-z0-9][A-Za-z0-9._@-]{0,254}$/.test(name);
}

/** Throws StoreError for an invalid file name, such as one that would escape the directory. */
export function assertStoredName(place: string, name: string): void {
  if (isStoredName(name)) return;
  throw new StoreError(
    `${place}: invalid file name ${JSON.stringify(name)}: only letters, digits and ._@- are allowed.`,
  );
}

const backupFile =
  /-\d+-\d{8}T\d{6}Z\.(?:snapshot|manifest\.json|[^/]+\.machine-configuration\.yaml)(?:\.age)?$/;

/** Whether the name matches a backup file of any cluster. */
export function isBackupFile(name: string): boolean {
  return backupFile.test(name) || baseOfEvidence(name) !== undefined;
}

/** The name of the manifest expected for one of this cluster's backup files. Undefined for other files. */
export function expectedManifestName(name: string, clusterName: string): string | undefined {
  const base = /^(\d+-\d{8}T\d{6}Z)\.(?:snapshot|.+\.machine-configuration\.yaml)(?:\.age)?$/.exec(
    afterClusterName(name, clusterName),
  )?.[1];
  return base === undefined ? undefined : `${safeName(clusterName)}-${base}${manifestSuffix}`;
}

export const unfinishedKinds = ["bad", "untried"] as const;
export type UnfinishedKind = (typeof unfinishedKinds)[number];

/** The state of one of this cluster's unfinished snapshots. Undefined for other files, including partial ones. */
export function unfinishedKindOf(name: string, cluster: NamedCluster): UnfinishedKind | undefined {
  const rest = afterPrefix(name, workPrefix(cluster));
  const suffix = /^\d{8}T\d{6}Z\.([a-z]+)(?:\.age)?$/.exec(rest)?.[1];
  return unfinishedKinds.find((kind) => kind === suffix);
}

/** Whether this is a working file of this cluster: partially written, or left unverified. Up to 0.11.0, a kill left `.unproven`. */
export function isWorkingFile(name: string, cluster: NamedCluster): boolean {
  const written = finalNameOfPartial(name);
  const rest = afterPrefix(written ?? name, workPrefix(cluster));
  if (written === undefined)
    return /^\d{8}T\d{6}Z\.(?:unproven|untried)(?:\.part|\.age)?$/.test(rest);
  // A partial backup file has no UID in its name, but it is useless to every cluster.
  return (
    /^\d{8}T\d{6}Z\../.test(rest) ||
    /^\d+-\d{8}T\d{6}Z\../.test(afterClusterName(written, cluster.clusterName))
  );
}

/** The part after the cluster name, which distinguishes `demo-2` from `demo`. Empty for other clusters' files. */
function afterClusterName(name: string, clusterName: string): string {
  return afterPrefix(name, `${safeName(clusterName)}-`);
}

function afterPrefix(name: string, prefix: string): string {
  return name.startsWith(prefix) ? name.slice(prefix.length) : "";
}

/** Working files older than this were left by a killed process. */
export const leftoverAgeMs = 86_400_000;

export type ConfigurationKind = "active" | "staged";
