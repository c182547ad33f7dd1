import { msg } from "../../errors/message";
import { clusterCommand } from "../../errors/shell-commands";
import type { ObjectCount } from "../../ports/object-counts";
import type { BackupPorts } from "../../ports";
import { textValue, UpgradeError } from "../../errors/upgrade-error";
import type { VerificationLevel } from "../../model/backup-settings";
import type { Restorations } from "../ports";
import {
  verifySnapshotFile,
  type SnapshotVerification,
  type VerificationFailure,
  type VerifiedSnapshot,
} from "../verify/verify-snapshot";
import type { BackupSubject } from "../subject";
import type { LiveClusterCounts } from "../verify/compare-content";
import { badPath, untriedPath } from "../file-names";
import { withDirectoryErrors } from "../directory/backup-directory";
import { withProgress } from "../content";
import {
  type BackupSource,
  chooseMembers,
  type SnapshotOptions,
  takeSnapshot,
} from "./take-snapshot";
import { quarantine } from "./quarantine";

export interface VerifiedSnapshotOptions extends SnapshotOptions {
  readonly proof: VerificationLevel;
  readonly restorations: Restorations;
  /** Counts the live cluster's objects, before and after the snapshot. */
  readonly countObjects: () => Promise<readonly ObjectCount[]>;
}

/**
 * Takes an etcd snapshot and verifies it. If it is stale because its member lags, tries the next
 * member, the leader last. A snapshot that is not verified is kept as `.bad` or `.untried`. Throws BACKUP_UNPROVEN and
 * the errors of `takeSnapshot` and `countObjects`.
 */
export async function takeVerifiedSnapshot(
  ports: BackupPorts,
  options: VerifiedSnapshotOptions,
): Promise<VerifiedSnapshot> {
  warnIfNoSpace(ports, options.subject);
  return takeFromOneOf(ports, options, chooseMembers(options.subject));
}

async function takeFromOneOf(
  ports: BackupPorts,
  options: VerifiedSnapshotOptions,
  sources: readonly BackupSource[],
): Promise<VerifiedSnapshot> {
  // A checksum is not compared with the cluster.
  const before = options.proof === "checksum" ? undefined : await options.countObjects();
  const source = await takeSnapshot(ports, options, sources);
  const memberIds = options.subject.etcd.map(({ memberId }) => memberId);
  const around = before && { before, after: await options.countObjects(), memberIds };
  const result = await verify(ports, options, around);
  if (result.kind === "proven") return result;
  const others = result.kind === "outdated" ? sources.slice(sources.indexOf(source) + 1) : [];
  const [next] = others;
  if (next !== undefined)
    ports.reporter.warn(
      `The etcd snapshot from ${source.node} is stale: ${result.problem}. Taking another from ${next.node}`,
    );
  // Kept until there is a better one.
  const path = await quarantineUnverified(ports, options, result);
  if (next === undefined)
    throw new UpgradeError("BACKUP_UNPROVEN", { values: { path, problem: result.problem } });
  try {
    const better = await takeFromOneOf(ports, options, others);
    await ports.files.remove(path);
    return better;
  } catch (error) {
    if (options.signal?.aborted === true) await ports.files.remove(path);
    else if (error instanceof UpgradeError && error.code === "BACKUP_FAILED") {
      const reason = textValue(error.values, "reason") ?? "none was taken";
      const problem = `${result.problem}; no other member could provide one: ${reason}`;
      throw new UpgradeError("BACKUP_UNPROVEN", { values: { path, problem }, cause: error });
    }
    throw error;
  }
}

function warnIfNoSpace({ reporter }: Pick<BackupPorts, "reporter">, { etcd }: BackupSubject): void {
  const alarms = etcd.flatMap((view) => view.alarms);
  if (!alarms.some((alarm) => alarm.startsWith("NOSPACE"))) return;
  reporter.warn(
    msg`etcd has raised the alarm NOSPACE and rejects writes. Its snapshot is still complete. Free space, one node at a time: ${clusterCommand`talosctl etcd defrag -n <node>`}. Then run ${clusterCommand`talosctl etcd alarm disarm -n <control-plane node>`}.`,
  );
}

function verify(
  ports: BackupPorts,
  {
    directory,
    clearPath: path,
    proof: level,
    deadlineMs,
    signal,
    restorations,
  }: VerifiedSnapshotOptions,
  around: LiveClusterCounts | undefined,
): Promise<SnapshotVerification> {
  const what = "reading the etcd snapshot back";
  ports.reporter.emit({ kind: "status", text: what });
  return withDirectoryErrors(directory, async () => {
    const total = await ports.files.size(path);
    const stream = (from: string) => withProgress(ports, ports.files.stream(from), { what, total });
    return verifySnapshotFile({ ...ports.files, stream }, path, {
      level,
      around,
      restore: (task) => restorations.restore({ ...task, path, deadlineMs, signal }),
    });
  });
}

/** Keeps the snapshot for diagnosis and returns its path. */
function quarantineUnverified(
  ports: BackupPorts,
  options: VerifiedSnapshotOptions,
  { kind }: Pick<VerificationFailure, "kind">,
): Promise<string> {
  const as = kind === "unproven" ? badPath(options.base) : untriedPath(options.base);
  return withDirectoryErrors(options.directory, () => quarantine(ports, options, as));
}
