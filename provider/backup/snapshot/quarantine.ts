import { basename, dirname } from "node:path";
import { msg } from "../../errors/message";
import { type BackupPorts, PortError } from "../../ports";
import { reasonOf, UpgradeError, withValues } from "../../errors/upgrade-error";
import { type Encrypt, encryptAndRemove } from "../encryption/encrypt";
import { untriedPath } from "../file-names";

/** A snapshot that is being taken or verified. */
export interface WorkingFile {
  /** The snapshot in clear text, in a private directory that does not outlive the backup. */
  readonly clearPath: string;
  /** Where it is kept if it does not become a backup: an absolute path without its suffix. */
  readonly base: string;
  readonly encrypt: Encrypt;
  readonly signal?: AbortSignal | undefined;
}

type QuarantinePorts = Pick<BackupPorts, "files" | "clock" | "reporter">;

/**
 * Runs `work`. If it fails after a snapshot was taken, the snapshot is kept as `.untried` and the error includes its
 * path. It is not kept if `work` was aborted, or if it cannot be encrypted.
 */
export async function quarantineOnFailure<Result>(
  ports: QuarantinePorts,
  file: WorkingFile,
  work: () => Promise<Result>,
): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    const keptPath = await tryToKeep(ports, file);
    if (keptPath === undefined) throw error;
    const kept = `The etcd snapshot was kept at ${keptPath}, but is not a backup`;
    if (error instanceof PortError) {
      const values = { reason: `${error.message}. ${kept}` };
      throw new UpgradeError("CLUSTER_CALL_FAILED", { values, cause: error });
    }
    if (!(error instanceof UpgradeError))
      throw new Error(`${reasonOf(error)}. ${kept}`, { cause: error });
    const { path, reason = "it failed" } = error.values;
    const isAboutFile = path === file.clearPath;
    throw withValues(error, isAboutFile ? { path: keptPath } : { reason: msg`${reason}. ${kept}` });
  }
}

/** Returns the path of the snapshot that is kept, if any. */
async function tryToKeep(ports: QuarantinePorts, file: WorkingFile): Promise<string | undefined> {
  if (file.signal?.aborted === true) return undefined;
  // The original error already reports a full disk or a key that does not work.
  return quarantine(ports, file, untriedPath(file.base)).catch(() => undefined);
}

/** Moves an unverified snapshot to `<as>.age`, and returns that path. Rejects if there is none. */
export async function quarantine(
  ports: QuarantinePorts,
  { clearPath: path, encrypt }: Pick<WorkingFile, "clearPath" | "encrypt">,
  as: string,
): Promise<string> {
  const size = await ports.files.size(path);
  if (size === undefined) throw new Error(`${path} does not exist`);
  const clear = { size, chunks: ports.files.stream(path) };
  const file = { path, directory: dirname(as), name: basename(as), clear };
  return (await encryptAndRemove(ports, file, { encrypt })).path;
}
