import { join } from "node:path";
import { UpgradeError } from "../../errors/upgrade-error";
import { type BackupPorts, timeOfDay } from "../../ports";
import type { BackupState } from "../../model/state";
import type { BackupStorage } from "../../model/backup-settings";
import { withDirectoryErrors, prepareDirectory } from "../directory/backup-directory";
import { clusterKeyIn } from "../encryption/cluster-key";
import { type Encryption, openEncryption } from "../encryption/encrypt";
import { storeBackup, requireStores } from "../archive/store-backup";
import { backupName, workName } from "../file-names";
import type { BackupFiles, BackupManifest } from "../manifest";
import { factsOfCluster } from "../subject";
import {
  type MachineConfiguration,
  readMachineConfigurations,
  saveMachineConfigurations,
} from "./machine-configurations";
import { type VerifiedSnapshotOptions, takeVerifiedSnapshot } from "./take-verified";
import { quarantineOnFailure } from "./quarantine";
import type { VerifiedSnapshot } from "../verify/verify-snapshot";

export interface BackupOptions extends Omit<
  VerifiedSnapshotOptions,
  "clearPath" | "base" | "encrypt"
> {
  /** Prefix of the file names: the talosconfig context or the cluster name. */
  readonly clusterName: string;
  /** SHA-256 of the Talos API's CA certificate. Identifies this cluster's manifests. */
  readonly talosAuthority?: string | undefined;
  readonly storage: Pick<BackupStorage, "stores" | "required" | "encryption" | "keyPath">;
  /** Version of this package. */
  readonly tool: string;
  /** Undefined for a manual or scheduled backup. */
  readonly upgrade?: BackupManifest["upgrade"];
}

/**
 * Takes and verifies an etcd snapshot, saves the machine configurations, encrypts them, and writes them
 * to every store. Never changes the cluster. A snapshot that does not become a backup is kept as `.bad` or `.untried`,
 * and the error includes its path. Throws BACKUP_FOLDER_UNWRITABLE, DISK_FULL, ETCD_PROGRAMS_MISSING, BACKUP_FAILED,
 * BACKUP_UNPROVEN, BACKUP_NOT_SEALED, BACKUP_STORE_UNUSABLE and BACKUP_NOT_KEPT.
 */
export async function takeBackup(ports: BackupPorts, options: BackupOptions): Promise<BackupState> {
  await prepareDirectory(ports.files, options.directory);
  await requireStores(ports, options.storage);
  if (options.proof === "restore") await options.restorations.assertReady();
  const configurations = await readMachineConfigurations(ports, options.subject);
  const encryption = await chooseEncryption(ports, configurations, options);
  const takenAt = timeOfDay(ports.clock);
  const cluster = { clusterName: options.clusterName, clusterUid: options.subject.clusterUid };
  const base = join(options.directory, workName(cluster, takenAt));
  const scratch = await withDirectoryErrors(options.directory, () =>
    ports.files.makePrivateDirectory(options.directory),
  );
  const clearPath = join(scratch.path, "snapshot");
  const snapshotOptions = { ...options, clearPath, base, encrypt: encryption.encrypt };
  try {
    return await quarantineOnFailure(ports, snapshotOptions, async () => {
      const proof = await takeVerifiedSnapshot(ports, snapshotOptions);
      const verified = { clearPath, proof, takenAt, encryption, configurations };
      return completeBackup(ports, verified, options);
    });
  } finally {
    scratch.remove();
  }
}

async function chooseEncryption(
  ports: BackupPorts,
  configurations: readonly MachineConfiguration[],
  { storage }: BackupOptions,
): Promise<Encryption> {
  const source = configurations.find(({ role }) => role === "controlplane");
  const clusterKey =
    source && storage.encryption === undefined ? clusterKeyIn(source.text) : undefined;
  const encryption = await openEncryption(ports, storage, clusterKey);
  if (encryption !== undefined) return encryption;
  const reason =
    source === undefined
      ? "no control-plane node provided its machine configuration, which needs the role os:admin"
      : "the machine configuration has no key of etcd's CA";
  throw new UpgradeError("BACKUP_NOT_SEALED", {
    values: {
      reason: `The cluster's key is not available, because ${reason}. There is no other key`,
      cause: "no-key",
    },
  });
}

interface VerifiedSnapshotFile {
  readonly clearPath: string;
  readonly proof: VerifiedSnapshot;
  readonly takenAt: number;
  readonly encryption: Encryption;
  readonly configurations: readonly MachineConfiguration[];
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
      encrypt: verified.encryption.encrypt,
      facts: factsOf(verified, options),
      plain: { size, sha256 },
      storage,
      signal,
    }),
  );
  logBackup(ports, places, proof);
  logOnlyKey(ports, verified.encryption, storage);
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

/** Saves the machine configurations. The snapshot is still in clear text. */
async function gatherFiles(
  ports: BackupPorts,
  {
    clearPath: path,
    proof,
    name,
    encryption,
    configurations,
  }: VerifiedSnapshotFile & { readonly name: string },
  { directory }: BackupOptions,
): Promise<BackupFiles> {
  const target = { directory, base: name, encrypt: encryption.encrypt };
  return {
    snapshot: { name: `${name}.snapshot`, size: proof.size, sha256: proof.sha256, path },
    machineConfigurations: await saveMachineConfigurations(ports, configurations, target),
  };
}

function factsOf(
  { proof, takenAt, encryption }: VerifiedSnapshotFile,
  { subject, clusterName, talosAuthority, tool, upgrade, proof: level }: BackupOptions,
): Omit<BackupManifest, "snapshot" | "machineConfigurations"> {
  return {
    cluster: { name: clusterName, uid: subject.clusterUid, talosAuthority },
    ...factsOfCluster(subject),
    takenAt,
    tool,
    ...(upgrade && { upgrade }),
    etcd: { revision: proof.etcdRevision, keys: proof.keys },
    proof: level,
    encryption: "age",
    sealedTo: encryption.fingerprint,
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

/** A backup with only one of the default keys has no second way to be decrypted. */
function logOnlyKey(
  { reporter }: Pick<BackupPorts, "reporter">,
  encryption: Encryption,
  { keyPath = "" }: BackupOptions["storage"],
): void {
  if (encryption.onlyKey === "user")
    reporter.warn(
      `Only the key in ${keyPath} decrypts this backup: the cluster's key cannot be read.`,
    );
  else if (encryption.onlyKey === "cluster")
    reporter.info(
      "Decrypting this backup needs the cluster's secrets: a control-plane node, its machine configuration, or secrets.yaml. To use a key of your own, set backup.encryption.",
    );
}
