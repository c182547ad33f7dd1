import type { ChangeIndex } from "./kubernetes/change-index";
import type { MemoryObjectStore } from "./object-store";
import type { EtcdData, SimulatedCluster, SimulatedChange, SimulatedNode } from "./types";

export function etcdDataOf(sim: SimulatedCluster, node: SimulatedNode): EtcdData {
  return internalsOf(sim).etcdData.get(node.name) ?? "sound";
}

export function setEtcdData(sim: SimulatedCluster, node: SimulatedNode, data: EtcdData): void {
  internalsOf(sim).etcdData.set(node.name, data);
}

/** What the world keeps to itself. */
export interface Internals {
  /** Kubernetes as its controllers see it: writes are no mutations of a caller. */
  readonly store: MemoryObjectStore;
  /** World time from which a pod may be Ready, by uid. */
  readonly podReadyAt: Map<string, number>;
  /** World time when a deleted pod ends, by uid. */
  readonly podGoneAt: Map<string, number>;
  /** Counts the writes of objects that controllers look at. */
  writes: number;
  readonly changes: ChangeIndex;
  /** How many writes there had been when a controller began its last look. */
  readonly seenBy: Map<(sim: SimulatedCluster) => void, number>;
  /** Lets every controller look at everything. Without etcd quorum they catch up later. */
  readonly reconcile: () => void;
  /** Controllers of add-ons. They run after those of Kubernetes. */
  readonly operators: ((sim: SimulatedCluster) => void)[];
  /** True while the first state is made, when everything is ready at once. */
  isBeginning: boolean;
  isReconcileDue: boolean;
  /** Powers a node on that a fault holds down, by its name. */
  readonly heldBoots: Map<string, () => void>;
  /** Who acts just now; undefined is the caller whose acts the referee judges. */
  actor: string | undefined;
  /** Changes that listeners have still to be told, in order; empty while none is being told. */
  readonly untold: SimulatedChange[];
  /** Starts the etcd member that a fault keeps from starting, by node name. */
  readonly heldMembers: Map<string, () => void>;
  /** The sequence that may go on, by node name: a takeover replaces it. */
  readonly currentSequences: Map<string, object>;
  /** What was applied since the last boot, and comes with the next, by node name. */
  readonly stagedConfigurations: Map<string, string>;
  /** The keys in each etcd snapshot that was given, by the hexadecimal SHA-256 of the file. */
  readonly snapshots: Map<string, readonly string[]>;
  /** What lies in etcd's data directory, by node name, once it has been something else than a member's data. */
  readonly etcdData: Map<string, EtcdData>;
  /** Snapshots that wait on their nodes for a recovery, by node name. */
  readonly uploadedSnapshots: Map<string, Uint8Array>;
  /** Machines that were taken away, with the world time when that was. */
  readonly departed: Map<SimulatedNode, number>;
}

const internals = new WeakMap<SimulatedCluster, Internals>();

export function setInternals(sim: SimulatedCluster, value: Internals): void {
  internals.set(sim, value);
}

export function internalsOf(sim: SimulatedCluster): Internals {
  const value = internals.get(sim);
  if (value === undefined) throw new Error("This cluster was not made by createCluster.");
  return value;
}

/** Lets the controllers look at everything once, as soon as what goes on now is over. */
export function requestReconcile(sim: SimulatedCluster): void {
  const inside = internalsOf(sim);
  if (inside.isReconcileDue) return;
  inside.isReconcileDue = true;
  sim.clock.after(sim.options.controllerLagMs, () => {
    inside.isReconcileDue = false;
    inside.reconcile();
  });
}

/** Runs the controllers once after a delay in milliseconds. */
export function reconcileAfter(sim: SimulatedCluster, delayMs: number): void {
  sim.clock.after(delayMs, () => {
    requestReconcile(sim);
  });
}

/** Lets a machine boot that a fault holds down. Another fault that is armed may hold it again. */
export function releaseBoot(sim: SimulatedCluster, node: string): void {
  const { heldBoots } = internalsOf(sim);
  const boot = heldBoots.get(node);
  heldBoots.delete(node);
  boot?.();
}
