import { createHash } from "node:crypto";
import { ensureBackup } from "../../../backup/ensure-backup";
import { reusableAgeMs } from "../../../backup/previous-configurations";
import { backupSubjectOf } from "../../../backup/subject";
import type { ErrorCode } from "../../../errors/catalogue";
import { textValue, UpgradeError } from "../../../errors/upgrade-error";
import type { Node } from "../../../model/node";
import type { ClusterSnapshot } from "../../../model/snapshot";
import type { BackupState } from "../../../model/state";
import type { BackupPoint } from "../../../model/unresolved";
import { timeOfDay } from "../../../ports";
import type { ObjectCount } from "../../../ports/object-counts";
import { withRetry } from "../../../verify/wait-for";
import { noteEffect } from "../../job/allow/allow-effects";
import type { RunState } from "../../job/run-state";
import { throwIfStopped } from "../../job/stopping";
import { allows } from "../../../model/allow";

/** The failures of talosctl itself, which every retry reaches. */
const talosctlFailures: readonly string[] = [
  "NODE_NOT_UPGRADED",
  "NODE_BUSY",
  "KUBERNETES_NOT_UPGRADED",
  "COMPONENT_NOT_READY",
] satisfies ErrorCode[];

const dayMs = 86_400_000;
/** Another machine, with another clock, may have taken the backup. */
const clockSkewMs = 60_000;

/**
 * The retry of a failed run reuses its backup if no version has changed since, because it will probably fail again.
 * If it does get further, `renewBackup` takes a new one.
 */
export async function backUpUnlessRetry(run: RunState): Promise<void> {
  const { failure, backupPoint } = run.unresolved;
  const maxAgeMs = reusableAgeMs(run.request.backupStorage, run.snapshot);
  if (failure === undefined || backupPoint?.versions !== digestVersions(run.snapshot)) {
    await backUp(run, maxAgeMs);
    return;
  }
  const ageMs = timeOfDay(run.ports.clock) - backupPoint.at;
  const { reused } = await backUp(run, Math.max(ageMs + clockSkewMs, maxAgeMs ?? 0), backupPoint);
  run.progress.backupRenewal.isDue =
    reused === true && (!talosctlFailures.includes(failure) || ageMs > dayMs);
}

/** Renews before the cordon, which the backup would contain, unless the retry will probably fail in the drain again. */
export async function renewBackupBeforeDrain(run: RunState, node?: Node): Promise<void> {
  const renewal = run.progress.backupRenewal;
  // A staged configuration replaces the active one. The backup lacks that if it was staged later, or if a Kubernetes
  // hop has changed its images.
  const saved = renewal.subject?.nodes.find(({ name, staged }) => staged && name === node?.name);
  if (node?.staged && saved?.configurationDigest !== node.configurationDigest)
    Object.assign(renewal, { isDue: true, done: undefined, subject: run.snapshot });
  if (!/^(DRAIN_|GUARDED_POD_LEFT)/.test(run.unresolved.failure ?? "")) await renewBackup(run);
}

/** Call before talosctl changes a node or Kubernetes. Throws the errors of `ensureBackup`. */
export async function renewBackup(run: RunState): Promise<void> {
  const renewal = run.progress.backupRenewal;
  if (!renewal.isDue) return;
  // Parallel workers wait for the same backup.
  await (renewal.done ??= backUpAgain(run));
}

async function backUpAgain(run: RunState): Promise<void> {
  // The backup contains the record, from which a restore is recognised.
  run.record.note({ kind: "backup-renewing" });
  await run.record.flush();
  await backUp(run, reusableAgeMs(run.request.backupStorage, run.snapshot));
}

function digestVersions({ nodes }: ClusterSnapshot): string {
  const versions = nodes.map(({ name, talosVersion, schematic, kubeletVersion, components }) => [
    [name, talosVersion, schematic?.id, kubeletVersion],
    components.map(({ version }) => version),
  ]);
  return createHash("sha256").update(JSON.stringify(versions)).digest("hex");
}

/** `earlier` is when the backup was taken if it turns out to be reused. */
async function backUp(
  run: RunState,
  maxAgeMs: number | undefined,
  earlier?: BackupPoint,
): Promise<BackupState> {
  const at = timeOfDay(run.ports.clock);
  run.progress.backupRenewal.subject = run.snapshot;
  try {
    run.progress.backup = await ensureBackup(run.ports, {
      subject: backupSubjectOf(run.snapshot),
      directory: run.request.backupDirectory,
      clusterName: run.clusterName,
      talosAuthority: run.talosAuthority,
      deadlineMs: run.request.timeouts.backupMs,
      proof: run.request.backupVerification,
      storage: { ...run.request.backupStorage, maxAgeMs },
      needed: run.neededBackups,
      tool: run.toolVersion,
      upgrade: run.unresolved.isUnverified ? "resumed" : "before",
      countObjects: () => countObjects(run),
      restorations: run.ports.restorations,
      signal: run.stopping.signal,
    });
  } catch (error) {
    // A stop request aborts the backup, so the error is only a consequence of it.
    if (run.stopping.signal.aborted) {
      throwIfStopped(run, "during the etcd backup, before it changed anything");
    }
    if (!(error instanceof UpgradeError) || !isAllowed(run, error)) throw error;
    run.progress.backup = await continueUnverified(run, error);
  }
  const { backup } = run.progress;
  const point = (backup.reused === true ? earlier : undefined) ?? {
    at,
    versions: digestVersions(run.snapshot),
  };
  run.record.note({ kind: "backed-up", backup, point });
  return backup;
}

function countObjects({ ports }: RunState): Promise<readonly ObjectCount[]> {
  return withRetry(ports, {
    node: "cluster",
    what: "Kubernetes to count its objects",
    request: () => ports.kubernetes.objectCounts(),
  });
}

function isAllowed({ request }: Pick<RunState, "request">, { code }: UpgradeError): boolean {
  return code === "BACKUP_UNPROVEN" && allows(request, "unproven-backup");
}

/**
 * Continues with a warning, using the etcd snapshot that was written but failed verification.
 *
 * @throws The original error if the file is missing or empty.
 */
export async function continueUnverified(run: RunState, error: UpgradeError): Promise<BackupState> {
  const { files, reporter } = run.ports;
  const path = textValue(error.values, "path") ?? "";
  const problem = textValue(error.values, "problem") ?? "";
  const size = await files.size(path);
  if (size === undefined || size === 0) throw error;
  reporter.warn(
    `The etcd snapshot ${path} is NOT verified: ${problem}. Continuing, because allow has "unproven-backup".`,
  );
  noteEffect(run, "unproven-backup", path);
  run.progress.notes.add(`the etcd snapshot ${path} was not verified: ${problem}`);
  return { path, size, sha256: await files.sha256(path, size), etcdRevision: 0, problem };
}
