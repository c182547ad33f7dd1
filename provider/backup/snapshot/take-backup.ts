import { join } from "node:path";
import { type BackupPorts, timeOfDay } from "../../ports";
import type { BackupState } from "../../model/state";
import { reasonOf } from "../../errors/upgrade-error";
import type { BackupStorage } from "../../model/backup-settings";
import { withDirectoryErrors, prepareDirectory } from "../directory/backup-directory";
import {
  type Encrypt,
  recipientsFingerprint,
  encryptFile,
  createEncrypt,
} from "../encryption/encrypt";
import { storeBackup, requireStores, type PendingBackup } from "../archive/store-backup";
import { backupName, configurationName, unverifiedPath, workName } from "../file-names";
import type { BackupFiles, BackupManifest, LocalFile } from "../manifest";
import { type BackupSubject, factsOfCluster } from "../subject";
import { once, digestOfBytes } from "../content";
import { type VerifiedSnapshotOptions, takeVerifiedSnapshot } from "./take-verified";
import { quarantineOnFailure } from "./quarantine";
import type { VerifiedSnapshot } from "../verify/verify-snapshot";

export interface BackupOptions extends Omit<VerifiedSnapshotOptions, "base" | "encrypt"> {
  /** Prefix of the file names: the talosconfig context or the cluster name. */
  readonly clusterName: string;
  /** SHA-256 of the Talos API's CA certificate. Identifies this cluster's manifests. */
  readonly talosAuthority?: string | undefined;
  readonly storage: Pick<BackupStorage, "stores" | "required" | "encryption">;
  /** Version of this package. */
  readonly tool: string;
  /** Undefined for a manual or scheduled backup. */
  readonly upgrade?: BackupManifest["upgrade"];
}

/**
 * Takes and verifies an etcd snapshot, saves the machine configurations, encrypts them if configured, and writes them
 * to every store. Never changes the cluster. A snapshot that does not become a backup is kept as `.bad` or `.untried`,
 * and the error includes its path. Throws BACKUP_FOLDER_UNWRITABLE, DISK_FULL, ETCD_PROGRAMS_MISSING, BACKUP_FAILED,
 * BACKUP_UNPROVEN, BACKUP_NOT_SEALED, BACKUP_STORE_UNUSABLE and BACKUP_NOT_KEPT.
 */
export async function takeBackup(ports: BackupPorts, options: BackupOptions): Promise<BackupState> {
  await prepareDirectory(ports.files, options.directory);
  const encrypt = await createEncrypt(ports, options.storage.encryption);
  await requireStores(ports, options.storage);
  if (options.proof === "restore") await options.restorations.assertReady();
  const takenAt = timeOfDay(ports.clock);
  const cluster = { clusterName: options.clusterName, clusterUid: options.subject.clusterUid };
  const base = join(options.directory, workName(cluster, takenAt));
  const snapshotOptions = { ...options, base, encrypt };
  return quarantineOnFailure(ports, snapshotOptions, async () => {
    const proof = await takeVerifiedSnapshot(ports, snapshotOptions);
    return completeBackup(ports, { base, proof, takenAt, encrypt }, options);
  });
}

interface VerifiedSnapshotFile {
  /** Absolute path of the working file, without its suffix. */
  readonly base: string;
  readonly proof: VerifiedSnapshot;
  readonly takenAt: number;
  readonly encrypt: Encrypt | undefined;
}

async function completeBackup(
  ports: BackupPorts,
  verified: VerifiedSnapshotFile,
  options: BackupOptions,
): Promise<BackupState> {
  const { proof, takenAt } = verified;
  const { size, sha256, etcdRevision, keys } = proof;
  const { clusterName, directory, storage, signal } = options;
  const base = backupName({ clusterName, revision: etcdRevision, takenAt });
  const places = await withDirectoryErrors(directory, async () =>
    storeBackup(ports, {
      directory,
      base,
      files: await gatherFiles(ports, { ...verified, name: base }, options),
      encrypt: verified.encrypt,
      facts: factsOf(verified, options),
      plain: { size, sha256 },
      storage,
      signal,
    }),
  );
  logBackup(ports, places, proof);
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

/** Collects the files in the backup directory. A snapshot that still has to be encrypted keeps its working name. */
async function gatherFiles(
  ports: BackupPorts,
  { base, proof, name, encrypt }: VerifiedSnapshotFile & { readonly name: string },
  { directory, subject }: BackupOptions,
): Promise<BackupFiles> {
  const target = { directory, base: name, encrypt };
  const machineConfigurations = await saveMachineConfigurations(ports, subject, target);
  const working = unverifiedPath(base);
  const path = encrypt === undefined ? join(directory, `${name}.snapshot`) : working;
  if (path !== working) await ports.files.rename(working, path);
  const { size, sha256 } = proof;
  return { snapshot: { path, name: `${name}.snapshot`, size, sha256 }, machineConfigurations };
}

function factsOf(
  { proof, takenAt, encrypt }: VerifiedSnapshotFile,
  { subject, clusterName, talosAuthority, tool, upgrade, proof: level, storage }: BackupOptions,
): Omit<BackupManifest, "snapshot" | "machineConfigurations"> {
  return {
    cluster: { name: clusterName, uid: subject.clusterUid, talosAuthority },
    ...factsOfCluster(subject),
    takenAt,
    tool,
    ...(upgrade && { upgrade }),
    etcd: { revision: proof.etcdRevision, keys: proof.keys },
    proof: level,
    encryption: encrypt === undefined ? "none" : "age",
    sealedTo: recipientsFingerprint(storage.encryption),
  };
}

function logBackup(
  { reporter }: Pick<BackupPorts, "reporter">,
  places: readonly string[],
  { size, etcdRevision, keys, restoreMs }: VerifiedSnapshot,
): void {
  const counted = keys === undefined ? "" : `, ${String(keys)} keys`;
  const restored =
    restoreMs === undefined ? "" : `, restored in ${(restoreMs / 1000).toFixed(1)} s`;
  reporter.info(
    `etcd backup at ${places.join(" and ")}: ${String(size)} bytes, revision ${String(etcdRevision)}${counted}${restored}`,
  );
}

/**
 * Saves the machine configuration of every control-plane node, because new machines cannot use a snapshot without its
 * secrets (Talos documentation, "Disaster Recovery"), and each one that a staged one will replace.
 * Warns about missing ones. With encryption, no plaintext is
 * written.
 */
async function saveMachineConfigurations(
  ports: Pick<BackupPorts, "talos" | "files" | "reporter">,
  { nodes, unread }: Pick<BackupSubject, "nodes" | "unread">,
  { directory, base, encrypt }: Pick<PendingBackup, "directory" | "base" | "encrypt">,
): Promise<BackupFiles["machineConfigurations"]> {
  const warn = (node: string, reason: string): undefined => {
    ports.reporter.warn(
      `Cannot save the machine configuration of ${node} with the backup: ${reason}`,
    );
  };
  for (const { name, role, reason } of unread) if (role !== "worker") warn(name, reason);
  const saved: (LocalFile & { readonly node: string })[] = [];
  // Sequential, because each passphrase encryption needs 256 MiB of memory.
  for (const { name: node, address, role, staged } of nodes) {
    if (role !== "controlplane" && staged === undefined) continue;
    const text = await ports.talos
      .machineConfiguration(address)
      .catch((error: unknown) => warn(node, reasonOf(error)));
    if (text === undefined) continue;
    const name = configurationName(base, node);
    const path = join(directory, name);
    const bytes = Buffer.from(text, "utf8");
    if (encrypt === undefined) {
      await ports.files.writeText(path, text, 0o600);
      saved.push({ node, name, path, ...digestOfBytes(bytes) });
    } else {
      const clear = { size: bytes.length, chunks: once(bytes) };
      saved.push({ node, ...(await encryptFile(ports, { name, path, clear }, encrypt)) });
    }
  }
  return saved;
}
