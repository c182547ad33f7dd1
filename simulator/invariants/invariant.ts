import { internalsOf } from "../cluster/internals";
import type { LogEntry, SimulatedCluster, SimulatedChange, SimulatedNode } from "../cluster/types";

/** What a run was allowed to do, as the referee must know it. */
export interface InvariantOptions {
  /** How many workers may be down at once, or their share, rounded down to at least one. Default 1. */
  readonly workersDown?: number | { readonly percent: number };
  /** Minors that Talos may move in one upgrade of a node. Default 1. */
  readonly talosMinorsPerUpgrade?: number;
  /** Nodes may go to an older Talos. Default false. */
  readonly talosMayGoBack?: boolean;
  /** An etcd of two voters may lose its quorum to a reboot. Default false. */
  readonly controlPlaneMayStop?: boolean;
  /** Pods may be deleted in spite of their budgets. Default false. */
  readonly budgetsMayBreak?: boolean;
  /** A snapshot that was damaged on its way counts as the backup. Default false. */
  readonly backupMayBeDamaged?: boolean;
  /** Nodes that may be given again what they fell back from. Default none. */
  readonly retryFallback?: readonly string[];
  /** No node is begun while it has the last good copy of a volume. Default false. */
  readonly volumesWait?: boolean;
  /** Whether changes may begin at a time of the world, in milliseconds. Default always. */
  readonly mayBeginAt?: (at: number) => boolean;
  /** The run is a preview, a diff, a refresh or a destroy, which change nothing. Default false. */
  readonly readOnly?: boolean;
}

/** Tells a violation. The same detail of one invariant is told once. */
type Report = (detail: string) => void;

/** One property of safety, watched from the first change to the last. */
interface Watch {
  /** Called after each change. */
  readonly onChange?: (change: SimulatedChange) => void;
  /** Called once, when the run is over. */
  readonly onFinish?: () => void;
}

export interface Invariant {
  readonly name: string;
  /** Begins to watch; what it finds in the world now is the state before the run. */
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

/** The log entry of a change that the caller brought about whom the referee judges: no operator, no other program. */
export function ourEntryOf(change: SimulatedChange): LogEntry | undefined {
  const entry = entryOf(change);
  return entry?.by === undefined ? entry : undefined;
}

/** An act of ours. What a machine does by itself, such as Talos' cordon while it upgrades, is none. */
export function ourActOf(change: SimulatedChange): LogEntry | undefined {
  const entry = ourEntryOf(change);
  return entry?.isMutation === true ? entry : undefined;
}

/**
 * How long before an act others may have changed the cluster unseen, in milliseconds: a legacy upgrade pulls its
 * image after its caller has looked.
 */
export const graceMs = 120_000;

/** The lifecycle API pulls nothing (v1.13.0), so its callers look right before they ask. */
const lifecycleGraceMs = 30_000;

/** What a look before this act is worth, in milliseconds. */
export function graceBefore({ action }: Pick<LogEntry, "action">): number {
  return action === "lifecycle-upgrade" ? lifecycleGraceMs : graceMs;
}

/** Not in service: nothing answers, or it has not been running and ready since it was last down. */
export function isOutOfService(node: SimulatedNode): boolean {
  return !node.isUp || node.readyBootId !== node.bootId;
}

/** A caller's own act on a node that takes it down sooner or later. */
export const disruptiveActions: ReadonlySet<string> = new Set(["upgrade", "reboot", "rollback"]);

/** A caller's own act that gives a node another system. */
export const upgradeActions: ReadonlySet<string> = new Set(["upgrade", "lifecycle-upgrade"]);

/** Whose act each node is under since it was last ready. */
export interface OurDoing {
  readonly hear: (change: SimulatedChange) => void;
  /** True for a node that we were the last to take down, and that has not been ready since. */
  readonly isOurs: (node: string) => boolean;
  /** True for one that we told to install before, so that its reboot belongs to the same act. */
  readonly isUnderOurUpgrade: (node: string) => boolean;
}

/** Begins to follow the record. */
export function followOurDoing(sim: SimulatedCluster): OurDoing {
  const ours = new Set<string>();
  return {
    hear(change) {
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

/** By which a human keeps a node out of upgrades (docs/operations.md). */
const lock = "talos-upgrade.pulumi.com/locked";

/** Whether a human keeps the node out of upgrades now. */
export function isLocked(sim: SimulatedCluster, name: string): boolean {
  const node = internalsOf(sim).store.peek("Node", undefined, name);
  return node?.metadata.annotations?.[lock] !== undefined;
}
