import type { ObjectCount } from "../../ports/object-counts";
import type { BackupPorts } from "../../ports";
import { UpgradeError } from "../../errors/upgrade-error";
import type { ProofLevel } from "../settings";
import type { Restorations } from "../ports";
import { proveSnapshot, type SnapshotProof } from "../verify/verify-snapshot";
import type { BackupSubject } from "../subject";
import type { ClusterAround } from "../verify/compare-content";
import { badPath, unprovenPath, untriedPath } from "../file-names";
import { inFolder } from "../directory/backup-directory";
import { tellPassing } from "../content";
import {
  type BackupSource,
  chooseMembers,
  type SnapshotOptions,
  takeSnapshot,
} from "./take-snapshot";
import { setAside } from "./quarantine";

export interface ProvingOptions extends SnapshotOptions {
  readonly proof: ProofLevel;
  readonly restorations: Restorations;
  /** Counts the live cluster's objects, before and after the snapshot. */
  readonly countObjects: () => Promise<readonly ObjectCount[]>;
}

type Unproven = Exclude<SnapshotProof, Proven>;

export type Proven = Extract<SnapshotProof, { kind: "proven" }>;

/**
 * Takes an etcd snapshot as `<base>.unproven` and proves it. If it is too old, because its member follows slowly, asks
 * the next member, the leader last. A snapshot without a proof stays as `.bad` or `.untried`. Throws BACKUP_UNPROVEN,
 * and what `takeSnapshot` and `countObjects` throw.
 */
export async function takeProven(ports: BackupPorts, options: ProvingOptions): Promise<Proven> {
  warnWithoutSpace(ports, options.subject);
  return takeFromOneOf(ports, options, chooseMembers(options.subject));
}

async function takeFromOneOf(
  ports: BackupPorts,
  options: ProvingOptions,
  sources: readonly BackupSource[],
): Promise<Proven> {
  const { source, around } = await takeLookingAround(ports, options, sources);
  const proof = await prove(ports, options, around);
  if (proof.kind === "proven") return proof;
  const others = sources.slice(sources.indexOf(source) + 1);
  const [next] = others;
  if (proof.kind !== "outdated" || next === undefined) throw await unproven(ports, options, proof);
  ports.reporter.warn(
    `The etcd snapshot from ${source.node} is not good: ${proof.problem}. Taking another from ${next.node}`,
  );
  // Kept until there is a better one.
  const path = await keepUnproven(ports, options, proof);
  try {
    const better = await takeFromOneOf(ports, options, others);
    await ports.files.remove(path);
    return better;
  } catch (error) {
    if (options.signal?.aborted === true) await ports.files.remove(path);
    else if (isWithoutSnapshot(error)) throw outdatedAtLeast(path, proof, error);
    throw error;
  }
}

function isWithoutSnapshot(error: unknown): error is UpgradeError {
  return error instanceof UpgradeError && error.code === "BACKUP_FAILED";
}

function outdatedAtLeast(
  path: string,
  { problem }: Pick<Unproven, "problem">,
  cause: UpgradeError,
): UpgradeError {
  const others = String(cause.values["reason"] ?? "none was taken");
  const values = { path, problem: `${problem}; no other member could provide one: ${others}` };
  return new UpgradeError("BACKUP_UNPROVEN", { values, cause });
}

function warnWithoutSpace(
  { reporter }: Pick<BackupPorts, "reporter">,
  { etcd }: BackupSubject,
): void {
  const alarms = etcd.flatMap((view) => view.alarms);
  if (!alarms.some((alarm) => alarm.startsWith("NOSPACE"))) return;
  reporter.warn(
    "etcd raises the alarm NOSPACE and accepts no writes. Its snapshot is still complete. Free space with talosctl etcd defrag -n <node>, one node at a time, then run talosctl etcd alarm disarm -n <control-plane node>.",
  );
}

interface Taken {
  readonly source: BackupSource;
  /** Undefined if the proof compares nothing with the cluster. */
  readonly around: ClusterAround | undefined;
}

async function takeLookingAround(
  ports: BackupPorts,
  options: ProvingOptions,
  sources: readonly BackupSource[],
): Promise<Taken> {
  const { proof, countObjects, subject } = options;
  if (proof === "checksum") {
    return { source: await takeSnapshot(ports, options, sources), around: undefined };
  }
  const before = await countObjects();
  const source = await takeSnapshot(ports, options, sources);
  const after = await countObjects();
  const memberIds = subject.etcd.map(({ memberId }) => memberId);
  return { source, around: { before, after, memberIds } };
}

function prove(
  ports: BackupPorts,
  { directory, base, proof: level, deadlineMs, signal, restorations }: ProvingOptions,
  around: ClusterAround | undefined,
): Promise<SnapshotProof> {
  const path = unprovenPath(base);
  const what = "reading the etcd snapshot back";
  ports.reporter.status(what);
  return inFolder(directory, async () => {
    const total = await ports.files.size(path);
    const stream = (from: string) => tellPassing(ports, ports.files.stream(from), { what, total });
    return proveSnapshot({ ...ports.files, stream }, path, {
      level,
      around,
      restore: (task) => restorations.restore({ ...task, path, deadlineMs, signal }),
    });
  });
}

async function unproven(
  ports: BackupPorts,
  options: ProvingOptions,
  proof: Unproven,
): Promise<UpgradeError> {
  const path = await keepUnproven(ports, options, proof);
  return new UpgradeError("BACKUP_UNPROVEN", { values: { path, problem: proof.problem } });
}

/** Keeps the snapshot, so that its fault can be examined, and returns its path. */
function keepUnproven(
  ports: BackupPorts,
  { directory, base, seal }: ProvingOptions,
  { kind }: Pick<Unproven, "kind">,
): Promise<string> {
  const as = kind === "unproven" ? badPath(base) : untriedPath(base);
  return inFolder(directory, () => setAside(ports, { path: unprovenPath(base), as, seal }));
}
