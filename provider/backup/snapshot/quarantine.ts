import { basename } from "node:path";
import { msg } from "../../errors/message";
import { type BackupPorts, PortError } from "../../ports";
import { reasonOf, UpgradeError, withValues } from "../../errors/upgrade-error";
import { type Encrypt, encryptInPlace } from "../encryption/encrypt";
import { encryptedSuffix, unverifiedPath, untriedPath } from "../file-names";

interface WorkingFile {
  /** Absolute path of the working file, without its suffix. */
  readonly base: string;
  /** Undefined for a scheduled backup without a key. */
  readonly encrypt: Encrypt | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Runs `work`. If it fails after a snapshot was taken, the snapshot is kept as `.untried` and the error includes its
 * path. If it was aborted, the snapshot is removed.
 */
export async function quarantineOnFailure<Result>(
  ports: Pick<BackupPorts, "files" | "clock" | "reporter">,
  file: WorkingFile,
  work: () => Promise<Result>,
): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    const keptPath = await keepOrRemove(ports, file);
    if (keptPath === undefined) throw error;
    const kept = `The etcd snapshot was kept at ${keptPath}, but is not a backup`;
    if (error instanceof PortError) {
      const values = { reason: `${error.message}. ${kept}` };
      throw new UpgradeError("CLUSTER_CALL_FAILED", { values, cause: error });
    }
    if (!(error instanceof UpgradeError))
      throw new Error(`${reasonOf(error)}. ${kept}`, { cause: error });
    const { path, reason = "it failed" } = error.values;
    const isAboutFile = path === unverifiedPath(file.base);
    throw withValues(error, isAboutFile ? { path: keptPath } : { reason: msg`${reason}. ${kept}` });
  }
}

/** Returns the path of the snapshot that is kept, if any. */
async function keepOrRemove(
  ports: Pick<BackupPorts, "files" | "clock" | "reporter">,
  { base, encrypt, signal }: WorkingFile,
): Promise<string | undefined> {
  const path = unverifiedPath(base);
  try {
    if ((await ports.files.size(path)) === undefined) return undefined;
    if (signal?.aborted !== true) {
      return await quarantine(ports, { path, as: untriedPath(base), encrypt });
    }
    await ports.files.remove(path);
    return undefined;
  } catch {
    // The original error already reports an unwritable directory.
    return path;
  }
}

interface UnverifiedFile {
  readonly path: string;
  /** Its new path, to which encryption adds `.age`. */
  readonly as: string;
  /** Undefined for a scheduled backup without a key. */
  readonly encrypt: Encrypt | undefined;
}

/**
 * Renames an unverified snapshot, encrypts it, and returns its path. If encryption fails, the plaintext
 * is kept with a warning: it is needed for diagnosis, and may be the cluster's only snapshot.
 */
export async function quarantine(
  ports: Pick<BackupPorts, "files" | "clock" | "reporter">,
  { path, as, encrypt }: UnverifiedFile,
): Promise<string> {
  const { files, reporter } = ports;
  const size = await files.size(path);
  if (encrypt !== undefined && size !== undefined) {
    try {
      const clear = { size, chunks: files.stream(path) };
      return (await encryptInPlace(ports, { path, name: basename(as), clear }, { encrypt })).path;
    } catch (error) {
      reporter.warn(`${as} is left unencrypted, because encryption failed: ${reasonOf(error)}`);
      await files.remove(`${as}${encryptedSuffix}`);
    }
  }
  if (path !== as) await files.rename(path, as);
  return as;
}
