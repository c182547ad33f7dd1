import { basename } from "node:path";
import { type BackupPorts, PortError } from "../../ports";
import { reasonOf, UpgradeError } from "../../errors/upgrade-error";
import type { ErrorValues } from "../../errors/error-entry";
import { type Seal, sealInPlace } from "../encryption/encrypt";
import { sealedEnding, unprovenPath, untriedPath } from "../file-names";

interface WorkingPlace {
  /** Absolute path with which the name of the working file begins. */
  readonly base: string;
  /** Undefined if backups are not encrypted. */
  readonly seal: Seal | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * The result of `work`. If it fails after a snapshot was taken, that stays as `.untried` and the error names it. If it
 * was aborted, nothing stays.
 */
export async function setAsideOnFailure<Result>(
  ports: Pick<BackupPorts, "files" | "clock" | "reporter">,
  place: WorkingPlace,
  work: () => Promise<Result>,
): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    const left = await leave(ports, place);
    const failure = error instanceof PortError ? callFailed(error) : error;
    if (left === undefined) throw error;
    if (failure instanceof UpgradeError) throw naming(failure, unprovenPath(place.base), left);
    throw new Error(`${reasonOf(error)}. ${describeLeft(left)}`, { cause: error });
  }
}

/** Path of the snapshot that stays; undefined if there is none. */
async function leave(
  ports: Pick<BackupPorts, "files" | "clock" | "reporter">,
  { base, seal, signal }: WorkingPlace,
): Promise<string | undefined> {
  const path = unprovenPath(base);
  try {
    if ((await ports.files.size(path)) === undefined) return undefined;
    if (signal?.aborted !== true) {
      return await setAside(ports, { path, as: untriedPath(base), seal });
    }
    await ports.files.remove(path);
    return undefined;
  } catch {
    // The first error already tells about a folder that cannot be written.
    return path;
  }
}

function describeLeft(left: string): string {
  return `The etcd snapshot stays at ${left}, but is not a backup`;
}

function callFailed(error: PortError): UpgradeError {
  const values = { reason: error.message };
  return new UpgradeError("CLUSTER_CALL_FAILED", { values, cause: error });
}

function naming(error: UpgradeError, working: string, left: string): UpgradeError {
  const { code, values, changed, cause } = error;
  const { path, reason = "it failed" } = values;
  const told: ErrorValues =
    path === working ? { path: left } : { reason: `${reason}. ${describeLeft(left)}` };
  return new UpgradeError(code, { values: { ...values, ...told }, changed, cause });
}

interface UnprovenFile {
  readonly path: string;
  /** Its new path, to which encryption adds `.age`. */
  readonly as: string;
  /** Undefined if backups are not encrypted. */
  readonly seal: Seal | undefined;
}

/**
 * Keeps an unproven snapshot under another name, encrypted if backups are, and returns its path. If it cannot be
 * encrypted, it stays in clear text, with a warning: it shows what is wrong, and may be all that the cluster has.
 */
export async function setAside(
  ports: Pick<BackupPorts, "files" | "clock" | "reporter">,
  { path, as, seal }: UnprovenFile,
): Promise<string> {
  const { files, reporter } = ports;
  const size = await files.size(path);
  if (seal !== undefined && size !== undefined) {
    try {
      const clear = { size, pieces: files.stream(path) };
      return (await sealInPlace(ports, { path, name: basename(as), clear }, { seal })).path;
    } catch (error) {
      reporter.warn(`${as} stays unencrypted, because encrypting it failed: ${reasonOf(error)}`);
      await files.remove(`${as}${sealedEnding}`);
    }
  }
  if (path !== as) await files.rename(path, as);
  return as;
}
