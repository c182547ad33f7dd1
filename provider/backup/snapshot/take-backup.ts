import { join } from "node:path";
import { type BackupPorts, timeOfDay } from "../../ports";
import type { BackupState } from "../../model/state";
import { reasonOf } from "../../errors/upgrade-error";
import type { BackupKeeping } from "../settings";
import { inFolder, prepareFolder } from "../directory/backup-directory";
import { type Seal, sealedTo, sealFile, sealFor } from "../encryption/encrypt";
import { keepBackup, requireStores } from "../archive/store-backup";
import { backupName, safeName, unprovenPath, workName } from "../file-names";
import type { BackupFiles, BackupManifest, LocalFile } from "../manifest";
import { type BackupSubject, factsOfCluster } from "../subject";
import { once, tallyOfBytes } from "../content";
import { type Proven, type ProvingOptions, takeProven } from "./take-verified";
import { setAsideOnFailure } from "./quarantine";

export interface BackupOptions extends Omit<ProvingOptions, "base" | "seal"> {
  /** Begins the names of the files: the talosconfig's context or the cluster's name. */
  readonly clusterName: string;
  /** SHA-256 of the authority of its Talos API: by it a manifest is recognised as this cluster's. */
  readonly talosAuthority?: string | undefined;
  readonly keeping: Pick<BackupKeeping, "stores" | "required" | "encryption">;
  /** Version of this package. */
  readonly tool: string;
  /** Undefined for a manual or scheduled backup. */
  readonly upgrade?: BackupManifest["upgrade"];
}

/**
 * Takes an etcd snapshot, proves it, saves the machine configurations, encrypts all of it if wanted, and writes it
 * into every store. Never changes the cluster. A snapshot that does not become a backup stays as `.bad` or `.untried`,
 * and the error names it. Throws BACKUP_FOLDER_UNWRITABLE, DISK_FULL, ETCD_PROGRAMS_MISSING, BACKUP_FAILED,
 * BACKUP_UNPROVEN, BACKUP_NOT_SEALED, BACKUP_STORE_UNUSABLE, BACKUP_NOT_KEPT.
 */
export async function takeBackup(ports: BackupPorts, options: BackupOptions): Promise<BackupState> {
  await prepareFolder(ports.files, options.directory);
  const seal = await sealFor(ports, options.keeping.encryption);
  await requireStores(ports, options.keeping);
  if (options.proof === "restore") await options.restorations.assertReady();
  const takenAt = timeOfDay(ports.clock);
  const cluster = { clusterName: options.clusterName, clusterUid: options.subject.clusterUid };
  const base = join(options.directory, workName(cluster, takenAt));
  const taking = { ...options, base, seal };
  return setAsideOnFailure(ports, taking, async () => {
    const proof = await takeProven(ports, taking);
    return keep(ports, { base, proof, takenAt, seal }, options);
  });
}

interface ProvenSnapshot {
  /** Absolute path with which the name of the working file begins. */
  readonly base: string;
  readonly proof: Proven;
  readonly takenAt: number;
  readonly seal: Seal | undefined;
}

async function keep(
  ports: BackupPorts,
  proven: ProvenSnapshot,
  options: BackupOptions,
): Promise<BackupState> {
  const { proof, takenAt } = proven;
  const { size, sha256, etcdRevision, keys } = proof;
  const { clusterName, directory, keeping, signal } = options;
  const base = backupName({ clusterName, revision: etcdRevision, takenAt });
  const places = await inFolder(directory, async () =>
    keepBackup(ports, {
      directory,
      base,
      files: await gatherFiles(ports, { ...proven, name: base }, options),
      seal: proven.seal,
      facts: factsOf(proven, options),
      plain: { size, sha256 },
      keeping,
      signal,
    }),
  );
  tellKept(ports, places, proof);
  const [path = ""] = places;
  return {
    path,
    size,
    sha256,
    etcdRevision,
    proof: options.proof,
    ...(keys === undefined ? {} : { keys }),
    ...(places.length === 1 ? {} : { places: [...places] }),
  };
}

/** Completes the files in the backup folder. A snapshot that is still to be encrypted keeps its working name. */
async function gatherFiles(
  ports: BackupPorts,
  { base, proof, name, seal }: ProvenSnapshot & { readonly name: string },
  { directory, subject }: BackupOptions,
): Promise<BackupFiles> {
  const place = { directory, base: name, seal };
  const machineConfigurations = await saveMachineConfigurations(ports, subject, place);
  const working = unprovenPath(base);
  const path = seal === undefined ? join(directory, `${name}.snapshot`) : working;
  if (path !== working) await ports.files.rename(working, path);
  const { size, sha256 } = proof;
  return { snapshot: { path, name: `${name}.snapshot`, size, sha256 }, machineConfigurations };
}

function factsOf(
  { proof, takenAt, seal }: ProvenSnapshot,
  { subject, clusterName, talosAuthority, tool, upgrade, proof: level, keeping }: BackupOptions,
): Omit<BackupManifest, "snapshot" | "machineConfigurations"> {
  return {
    cluster: { name: clusterName, uid: subject.clusterUid, talosAuthority },
    ...factsOfCluster(subject),
    takenAt,
    tool,
    ...(upgrade && { upgrade }),
    etcd: { revision: proof.etcdRevision, keys: proof.keys },
    proof: level,
    encryption: seal === undefined ? "none" : "age",
    sealedTo: sealedTo(keeping.encryption),
  };
}

function tellKept(
  { reporter }: Pick<BackupPorts, "reporter">,
  places: readonly string[],
  { size, etcdRevision, keys, restoreMs }: Proven,
): void {
  const counted = keys === undefined ? "" : `, ${String(keys)} keys`;
  const restored =
    restoreMs === undefined ? "" : `, restored in ${(restoreMs / 1000).toFixed(1)} s`;
  reporter.info(
    `etcd backup at ${places.join(" and ")}: ${String(size)} bytes, revision ${String(etcdRevision)}${counted}${restored}`,
  );
}

interface ConfigurationPlace {
  readonly directory: string;
  /** Begins the names of the files. */
  readonly base: string;
  /** Undefined if backups are not encrypted. */
  readonly seal: Seal | undefined;
}

/**
 * Saves the machine configuration of every control-plane node: without the secrets in it, new machines cannot use a
 * snapshot (Talos documentation, "Disaster Recovery"). Warns of those that are missing. Writes no clear text if they
 * are encrypted.
 */
async function saveMachineConfigurations(
  ports: Pick<BackupPorts, "talos" | "files" | "reporter">,
  { nodes, unread }: Pick<BackupSubject, "nodes" | "unread">,
  { directory, base, seal }: ConfigurationPlace,
): Promise<BackupConfiguration[]> {
  for (const { name, role, reason } of unread) {
    if (role !== "worker") warnOfMissing(ports, name, reason);
  }
  const saved: BackupConfiguration[] = [];
  // One after the other: each passphrase takes 256 MiB of memory.
  for (const { name: node, address, role } of nodes) {
    if (role !== "controlplane") continue;
    const text = await configurationOf(ports, { node, address });
    if (text === undefined) continue;
    const name = `${base}.${safeName(node)}.machine-configuration.yaml`;
    const place = { name, path: join(directory, name) };
    saved.push({ node, ...(await save(ports, place, { text, seal })) });
  }
  return saved;
}

type BackupConfiguration = LocalFile & { readonly node: string };

function warnOfMissing(
  { reporter }: Pick<BackupPorts, "reporter">,
  node: string,
  reason: string,
): void {
  reporter.warn(`Cannot save the machine configuration of ${node} with the backup: ${reason}`);
}

async function configurationOf(
  ports: Pick<BackupPorts, "talos" | "reporter">,
  { node, address }: { readonly node: string; readonly address: string },
): Promise<string | undefined> {
  try {
    return await ports.talos.machineConfiguration(address);
  } catch (error) {
    warnOfMissing(ports, node, reasonOf(error));
    return undefined;
  }
}

async function save(
  ports: Pick<BackupPorts, "files">,
  { name, path }: Pick<LocalFile, "name" | "path">,
  { text, seal }: { readonly text: string; readonly seal: Seal | undefined },
): Promise<LocalFile> {
  const bytes = Buffer.from(text, "utf8");
  if (seal !== undefined) {
    const clear = { size: bytes.length, pieces: once(bytes) };
    return sealFile(ports, { name, path, clear }, seal);
  }
  await ports.files.writeText(path, text, 0o600);
  return { name, path, ...tallyOfBytes(bytes) };
}
