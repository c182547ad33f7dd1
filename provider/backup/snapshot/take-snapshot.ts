import type { BackupPorts, CommandResult } from "../../ports";
import { UpgradeError } from "../../errors/upgrade-error";
import { applyLagOf, type EtcdView } from "../../model/snapshot";
import { ownWords } from "../../ports/file-error";
import type { BackupSubject } from "../subject";
import type { Seal } from "../encryption/encrypt";
import { badPath, unprovenPath } from "../file-names";
import { tellGrowing } from "../content";
import { folderError } from "../directory/backup-directory";
import { setAside } from "./quarantine";

type SnapshotPorts = Pick<BackupPorts, "talosctl" | "files" | "reporter" | "clock">;

export interface SnapshotOptions {
  readonly subject: BackupSubject;
  /** Absolute path of the backup folder. */
  readonly directory: string;
  /** Absolute path with which the file's name begins. */
  readonly base: string;
  /** Longest time for one etcd snapshot, in milliseconds. */
  readonly deadlineMs: number;
  /** Encrypts a broken snapshot that stays; undefined if backups are not encrypted. */
  readonly seal: Seal | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Asks these members in turn for an etcd snapshot, writes it to `<base>.unproven`, and returns the member that gave
 * it. Throws BACKUP_FAILED, DISK_FULL, BACKUP_FOLDER_UNWRITABLE.
 */
export async function takeSnapshot(
  ports: SnapshotPorts,
  options: SnapshotOptions,
  sources: readonly BackupSource[],
): Promise<BackupSource> {
  const failures: string[] = [];
  for (const source of sources) {
    if (options.signal?.aborted === true) break;
    ports.reporter.status(`taking an etcd snapshot from ${source.node}`);
    const failure = await saveFrom(ports, source, options);
    if (failure === undefined) return source;
    ports.reporter.warn(`no etcd snapshot from ${source.node}: ${failure}`);
    failures.push(`${source.node}: ${failure}`);
  }
  const reasons = [...failures, ...unaskedMembers(options.subject)];
  const reason =
    reasons.length === 0 ? "there is no healthy etcd member to ask" : reasons.join("; ");
  throw new UpgradeError("BACKUP_FAILED", { values: { reason } });
}

function unaskedMembers({ etcd }: BackupSubject): readonly string[] {
  return etcd.flatMap((view) => {
    const complaints = memberComplaints(view, etcd);
    return complaints.length === 0
      ? []
      : [`skipped ${view.node}, because ${complaints.join(" and ")}`];
  });
}

/** Returns why it failed; undefined if the file is there. */
async function saveFrom(
  ports: SnapshotPorts,
  source: BackupSource,
  options: SnapshotOptions,
): Promise<string | undefined> {
  const path = unprovenPath(options.base);
  const taking = ports.talosctl.etcdSnapshot(source.address, path, {
    deadlineMs: options.deadlineMs,
    ...(options.signal === undefined ? {} : { signal: options.signal }),
  });
  const what = `taking an etcd snapshot from ${source.node}`;
  const result = await tellGrowing(ports, { what, path: partPath(path) }, taking);
  if (result.exitCode === 0 && (await sizeOf(ports, path, options)) !== undefined) return undefined;
  await keepBroken(ports, options);
  throwOnFullOrForbidden(result, options.directory);
  return result.exitCode === 0
    ? "talosctl ended without an error and without a file"
    : describeFailure(result);
}

/** talosctl checks a file after it wrote it: one that it refuses is kept as `.bad`. */
async function keepBroken(ports: SnapshotPorts, options: SnapshotOptions): Promise<void> {
  const path = unprovenPath(options.base);
  try {
    // Left by a killed talosctl, with secrets in it.
    await ports.files.remove(partPath(path));
    if ((await ports.files.size(path)) !== undefined) {
      await setAside(ports, { path, as: badPath(options.base), seal: options.seal });
    }
  } catch (error) {
    throw folderError(options.directory, error);
  }
}

function throwOnFullOrForbidden(result: CommandResult, directory: string): void {
  if (/no space left on device|disk quota exceeded/i.test(result.stderr)) {
    throw new UpgradeError("DISK_FULL", { values: { directory } });
  }
  // These are about the file on this machine, not about the node.
  const forbidden = /open .+: (permission denied|read-only file system)/i.exec(result.stderr)?.[1];
  if (forbidden !== undefined) {
    throw new UpgradeError("BACKUP_FOLDER_UNWRITABLE", {
      values: { directory, reason: forbidden },
    });
  }
}

async function sizeOf(
  ports: SnapshotPorts,
  path: string,
  options: SnapshotOptions,
): Promise<number | undefined> {
  try {
    return await ports.files.size(path);
  } catch (error) {
    throw folderError(options.directory, error);
  }
}

/** Where talosctl writes until the snapshot is complete (v1.13.0 cmd/talosctl/cmd/talos/etcd.go). */
function partPath(path: string): string {
  return `${path}.part`;
}

/** A control-plane node whose etcd member can give a snapshot. */
export interface BackupSource {
  readonly node: string;
  readonly address: string;
}

/**
 * The members to ask for a snapshot, the leader last, because it costs the member some work. Leaves out those that
 * could not give a complete one.
 */
export function chooseMembers({
  etcd,
  nodes,
}: Pick<BackupSubject, "etcd" | "nodes">): readonly BackupSource[] {
  return etcd
    .filter((view) => memberComplaints(view, etcd).length === 0)
    .toSorted((left, right) => Number(leads(left)) - Number(leads(right)) || byName(left, right))
    .flatMap((view) =>
      nodes
        .filter((node) => node.name === view.node)
        .map((node) => ({ node: node.name, address: node.address })),
    );
}

function leads(view: EtcdView): boolean {
  return view.leaderId === view.memberId;
}

function byName(left: EtcdView, right: EtcdView): number {
  return left.node < right.node ? -1 : 1;
}

/** Why a member could not give a complete snapshot; empty if it can. */
export function memberComplaints(view: EtcdView, views: readonly EtcdView[]): readonly string[] {
  const lag = applyLagOf(view, views);
  return [
    ...(view.isLearner ? ["it is a learner"] : []),
    ...(/^0*$/.test(view.leaderId) ? ["it knows no leader"] : []),
    ...(lag > 0 ? [`it still has to apply ${String(lag)} committed entries`] : []),
    ...view.errors,
    // Without space etcd refuses writes, but its snapshot is complete (etcd v3.6 documentation, "Maintenance").
    ...view.alarms
      .filter((alarm) => !alarm.startsWith("NOSPACE"))
      .map((alarm) => `etcd raises the alarm ${alarm}`),
  ];
}

/** Longest quotation of talosctl in a message, in characters. */
const maximalWords = 300;

/** Why a talosctl failed: its own last line, or what ended it. */
export function describeFailure(result: CommandResult): string {
  if (result.timedOut) return `talosctl did not end within ${describeSeconds(result.durationMs)}`;
  if (result.signal !== undefined) return `talosctl was ended by ${result.signal}`;
  const [words] = ownWords(result.stderr, 1);
  if (words === undefined) return `talosctl ended with exit code ${String(result.exitCode)}`;
  return words.slice(0, maximalWords);
}

function describeSeconds(ms: number): string {
  return `${String(Math.round(ms / 1000))} s`;
}
