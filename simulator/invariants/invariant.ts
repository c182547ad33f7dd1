import { internalsOf } from "../cluster/internals";
import type { LogEntry, SimulatedCluster, SimulatedChange, SimulatedNode } from "../cluster/types";

/** What a run is allowed to do. */
export interface InvariantOptions {
  /** How many workers may be down at once: a count, or a percentage rounded down to at least one. Default 1. */
  readonly workersDown?: number | { readonly percent: number };
  /** How many minors one node upgrade may advance Talos. Default 1. */
  readonly talosMinorsPerUpgrade?: number;
  /** Talos may be downgraded. Default false. */
  readonly talosMayGoBack?: boolean;
  /** Talos may be downgraded on nodes that run one of these versions. Default none. */
  readonly talosMayLeave?: readonly string[];
  /** A node may return to what it ran before the client's own last change of it. Default false. */
  readonly mayUndo?: boolean;
  /** An etcd of two voters may lose its quorum to a reboot. Default false. */
  readonly controlPlaneMayStop?: boolean;
  /** The PDBs despite which pods may be deleted, as `namespace/name`. Default none. */
  readonly forcedBudgets?: readonly string[];
  /** The workloads, as `namespace/name`, that may lose the data on their node. Default none. */
  readonly dataMayGo?: readonly string[] | "all";
  /** The workers that are down together must be in one zone. Default false. */
  readonly wavesKeepToZone?: boolean;
  /** The extensions that nodes may lose. Default none. */
  readonly droppedExtensions?: readonly string[];
  /** A corrupted snapshot counts as the backup. Default false. */
  readonly backupMayBeDamaged?: boolean;
  /** What a retry may do without a snapshot of its own. `preparation` changes no version. Default `nothing`. */
  readonly earlierBackupCovers?: "nothing" | "preparation" | "everything";
  /** Nodes that may be upgraded again to an image that they fell back from. Default none. */
  readonly retryFallback?: readonly string[];
  /** No node may be drained while it has the last healthy replica of a volume. Default false. */
  readonly volumesWait?: boolean;
  /** A Deployment must have a ready replacement before its last ready pod is evicted. Default false. */
  readonly replacesFirst?: boolean;
  /** Whether changes may start at this simulated time, in milliseconds. Default always. */
  readonly mayBeginAt?: (at: number) => boolean;
  /** The run is a preview, a diff, a refresh or a destroy, which change nothing. Default false. */
  readonly readOnly?: boolean;
}

/** Reports a violation. Duplicates are ignored. */
type Report = (detail: string) => void;

/** The callbacks that check one invariant during a run. */
interface Watch {
  /** Called after each change. */
  readonly onChange?: (change: SimulatedChange) => void;
  /** Called once, when the run is over. */
  readonly onFinish?: () => void;
}

export interface Invariant {
  readonly name: string;
  /** Starts watching. The current state is the baseline. */
  readonly watch: (
    sim: SimulatedCluster,
    report: Report,
    options: Required<InvariantOptions>,
  ) => Watch;
}

/** The log entry of a change, if it is one. */
export function entryOf(change: SimulatedChange): LogEntry | undefined {
  return change.kind === "log" ? change.entry : undefined;
}

/** The log entry of a change, if the client under test caused it rather than another actor. */
export function ourEntryOf(change: SimulatedChange): LogEntry | undefined {
  const entry = entryOf(change);
  return entry?.by === undefined ? entry : undefined;
}

/** A mutation by the client under test. Excludes what a machine does itself, such as Talos' own cordon. */
export function ourMutationOf(change: SimulatedChange): LogEntry | undefined {
  const entry = ourEntryOf(change);
  return entry?.isMutation === true ? entry : undefined;
}

/**
 * How long before an action a change by another actor may go unnoticed, in milliseconds. A legacy upgrade pulls its
 * image after the client's last check.
 */
export const graceMs = 120_000;

/** The lifecycle API pulls nothing (v1.13.0), so clients can check right before their request. */
const lifecycleGraceMs = 30_000;

/** The grace period for this action, in milliseconds. */
export function graceBefore({ action }: Pick<LogEntry, "action">): number {
  return action === "lifecycle-upgrade" ? lifecycleGraceMs : graceMs;
}

/** The node is unreachable, or has not been running and ready since its last boot. */
export function isOutOfService(node: SimulatedNode): boolean {
  return !node.isUp || node.readyBootId !== node.bootId;
}

/** Client actions that eventually take a node down. */
export const disruptiveActions: ReadonlySet<string> = new Set(["upgrade", "reboot", "rollback"]);

/** Client actions that install another system on a node. */
export const upgradeActions: ReadonlySet<string> = new Set(["upgrade", "lifecycle-upgrade"]);

/** A reboot into the system that is running, unlike the one that follows an installation. */
export function isPlainReboot({ nodes }: SimulatedCluster, { action, node }: LogEntry): boolean {
  const machine = nodes.get(node ?? "");
  return action === "reboot" && machine !== undefined && machine.bootTarget === machine.running;
}

/** Tracks which nodes the client under test has disrupted since they were last ready. */
export interface DisruptionTracker {
  readonly observe: (change: SimulatedChange) => void;
  /** Whether the client was the last to take the node down, and the node has not been ready since. */
  readonly isOurs: (node: string) => boolean;
  /** Whether the client has already started to upgrade the node, so that its reboot is part of the same action. */
  readonly isUnderOurUpgrade: (node: string) => boolean;
}

export function trackDisruptions(sim: SimulatedCluster): DisruptionTracker {
  const ours = new Set<string>();
  return {
    observe(change) {
      const entry = entryOf(change);
      if (entry?.node === undefined) return;
      const { action, by, node } = entry;
      if (action === "ready" || action === "left") ours.delete(node);
      if (!disruptiveActions.has(action) && !upgradeActions.has(action)) return;
      if (by === undefined) ours.add(node);
      else ours.delete(node);
    },
    isOurs: (name) => {
      const node = sim.nodes.get(name);
      return (
        node !== undefined &&
        ours.has(name) &&
        (isOutOfService(node) || node.sequence !== undefined)
      );
    },
    isUnderOurUpgrade: (node) => ours.has(node),
  };
}

/** The annotation with which an operator excludes a node from upgrades. */
const lock = "talos-upgrade.pulumi.com/locked";

export function isLocked(sim: SimulatedCluster, name: string): boolean {
  const node = internalsOf(sim).store.peek("Node", undefined, name);
  return node?.metadata.annotations?.[lock] !== undefined;
}
