import type { BackupPorts, CommandResult } from "../../ports";
import { UpgradeError } from "../../errors/upgrade-error";
import { applyLagOf, type EtcdView } from "../../model/snapshot";
import { lastErrorLines } from "../../ports/file-error";
import type { BackupSubject } from "../subject";
import { badPath } from "../file-names";
import { withFileProgress } from "../content";
import { directoryError } from "../directory/backup-directory";
import { quarantine, type WorkingFile } from "./quarantine";

type SnapshotPorts = Pick<BackupPorts, "talosctl" | "files" | "reporter" | "clock">;

export interface SnapshotOptions extends WorkingFile {
  readonly subject: BackupSubject;
  /** Absolute path of the backup directory. */
  readonly directory: string;
  /** Timeout of one etcd snapshot. */
  readonly deadlineMs: number;
}

/**
 * Requests an etcd snapshot from each member in turn, writes it to `clearPath`, and returns the member that
 * provided it. Throws BACKUP_FAILED, DISK_FULL and BACKUP_FOLDER_UNWRITABLE.
 */
export async function takeSnapshot(
  ports: SnapshotPorts,
  options: SnapshotOptions,
  sources: readonly BackupSource[],
): Promise<BackupSource> {
  const failures: string[] = [];
  for (const source of sources) {
    if (options.signal?.aborted === true) break;
    ports.reporter.emit({ kind: "status", text: `taking an etcd snapshot from ${source.node}` });
    const failure = await saveFrom(ports, source, options);
    if (failure === undefined) return source;
    ports.reporter.warn(`no etcd snapshot from ${source.node}: ${failure}`);
    failures.push(`${source.node}: ${failure}`);
  }
  const reasons = [...failures, ...skippedMembers(options.subject)];
  const reason = reasons.length === 0 ? "there is no healthy etcd member" : reasons.join("; ");
  throw new UpgradeError("BACKUP_FAILED", { values: { reason } });
}

function skippedMembers({ etcd }: BackupSubject): readonly string[] {
  return etcd.flatMap((view) => {
    const problems = memberProblems(view, etcd);
    return problems.length === 0 ? [] : [`skipped ${view.node}, because ${problems.join(" and ")}`];
  });
}

/** Returns the reason for a failure, or undefined if the file was written. */
async function saveFrom(
  ports: SnapshotPorts,
  source: BackupSource,
  options: SnapshotOptions,
): Promise<string | undefined> {
  const path = options.clearPath;
  const running = ports.talosctl.etcdSnapshot(source.address, path, {
    deadlineMs: options.deadlineMs,
    ...(options.signal === undefined ? {} : { signal: options.signal }),
  });
  const what = `taking an etcd snapshot from ${source.node}`;
  const result = await withFileProgress(ports, { what, path: partPath(path) }, running);
  try {
    if (result.exitCode === 0 && (await ports.files.size(path)) !== undefined) return undefined;
    // A killed talosctl leaves this file, and the next member needs the room.
    await ports.files.remove(partPath(path));
    // talosctl validates the file after writing it. A file that it rejects is kept as `.bad`.
    if ((await ports.files.size(path)) !== undefined)
      await quarantine(ports, options, badPath(options.base));
  } catch (error) {
    throw directoryError(options.directory, error);
  }
  throwOnFullOrForbidden(result, options.directory);
  return result.exitCode === 0
    ? "talosctl exited successfully but wrote no file"
    : describeFailure(result);
}

function throwOnFullOrForbidden(result: CommandResult, directory: string): void {
  if (/no space left on device|disk quota exceeded/i.test(result.stderr)) {
    const reason = "talosctl could not write the etcd snapshot";
    throw new UpgradeError("DISK_FULL", { values: { directory, reason } });
  }
  // These errors concern the local file, not the node.
  const forbidden = /open .+: (permission denied|read-only file system)/i.exec(result.stderr)?.[1];
  if (forbidden !== undefined) {
    throw new UpgradeError("BACKUP_FOLDER_UNWRITABLE", {
      values: { directory, reason: forbidden },
    });
  }
}

/** Where talosctl writes until the snapshot is complete (v1.13.0 cmd/talosctl/cmd/talos/etcd.go). */
function partPath(path: string): string {
  return `${path}.part`;
}

/** A control-plane node whose etcd member can provide a snapshot. */
export interface BackupSource {
  readonly node: string;
  readonly address: string;
}

/**
 * Returns the members that can provide a complete snapshot. The leader comes last, because a snapshot puts load on
 * the member.
 */
export function chooseMembers({
  etcd,
  nodes,
}: Pick<BackupSubject, "etcd" | "nodes">): readonly BackupSource[] {
  return etcd
    .filter((view) => memberProblems(view, etcd).length === 0)
    .toSorted(
      (left, right) => Number(isLeader(left)) - Number(isLeader(right)) || byName(left, right),
    )
    .flatMap((view) =>
      nodes
        .filter((node) => node.name === view.node)
        .map((node) => ({ node: node.name, address: node.address })),
    );
}

function isLeader(view: EtcdView): boolean {
  return view.leaderId === view.memberId;
}

function byName(left: EtcdView, right: EtcdView): number {
  return left.node < right.node ? -1 : 1;
}

/** Reasons why a member cannot provide a complete snapshot. Empty if it can. */
export function memberProblems(view: EtcdView, views: readonly EtcdView[]): readonly string[] {
  const lag = applyLagOf(view, views);
  return [
    ...(view.isLearner ? ["it is a learner"] : []),
    ...(/^0*$/.test(view.leaderId) ? ["it has no leader"] : []),
    ...(lag > 0 ? [`it still has to apply ${String(lag)} committed entries`] : []),
    ...view.errors,
    // With NOSPACE etcd rejects writes, but its snapshot is complete (etcd v3.6 documentation, "Maintenance").
    ...view.alarms
      .filter((alarm) => !alarm.startsWith("NOSPACE"))
      .map((alarm) => `etcd has raised the alarm ${alarm}`),
  ];
}

/** Maximum length of talosctl output quoted in a message. */
const maxQuoteLength = 300;

/** Describes a talosctl failure by its last line of output, or by how it was terminated. */
export function describeFailure(result: CommandResult): string {
  if (result.timedOut) return `talosctl timed out after ${Math.round(result.durationMs / 1000)} s`;
  if (result.signal !== undefined) return `talosctl was terminated by ${result.signal}`;
  const [lastLine] = lastErrorLines(result.stderr, 1);
  if (lastLine === undefined) return `talosctl exited with code ${String(result.exitCode)}`;
  return lastLine.slice(0, maxQuoteLength);
}
