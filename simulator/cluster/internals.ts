import type { ChangeIndex } from "./kubernetes/change-index";
import type { MemoryObjectStore } from "./object-store";
import type { EtcdData, SimulatedCluster, SimulatedChange, SimulatedNode } from "./types";

export function etcdDataOf(sim: SimulatedCluster, node: SimulatedNode): EtcdData {
  return internalsOf(sim).etcdData.get(node.name) ?? "sound";
}

export function setEtcdData(sim: SimulatedCluster, node: SimulatedNode, data: EtcdData): void {
  internalsOf(sim).etcdData.set(node.name, data);
}

/** State that is private to the simulator. */
export interface Internals {
  /** The controllers' view of Kubernetes. Writes to it are not logged as client mutations. */
  readonly store: MemoryObjectStore;
  /** Simulated time from which a pod may be Ready, by uid. */
  readonly podReadyAt: Map<string, number>;
  /** The boot of its node in which each pod's containers were started, by uid. */
  readonly podBootIds: Map<string, string>;
  /** Simulated time at which a deleted pod terminates, by uid. */
  readonly podGoneAt: Map<string, number>;
  /** Number of writes to objects that controllers watch. */
  writes: number;
  readonly changes: ChangeIndex;
  /** The value of `writes` when each controller last ran. */
  readonly seenBy: Map<(sim: SimulatedCluster) => void, number>;
  /** Runs all controllers. Without etcd quorum, they catch up later. */
  readonly reconcile: () => void;
  /** Controllers of add-ons. They run after those of Kubernetes. */
  readonly operators: ((sim: SimulatedCluster) => void)[];
  /** True while initial state is created. Everything that starts then is ready immediately. */
  isInitializing: boolean;
  isReconcileDue: boolean;
  /** Callbacks that boot the nodes that a fault holds down, by node name. */
  readonly heldBoots: Map<string, () => void>;
  /** The current actor. Undefined is the client under test, whose actions the invariant checker evaluates. */
  actor: string | undefined;
  /** Changes not yet delivered to listeners, in order. Empty unless a delivery is in progress. */
  readonly pendingChanges: SimulatedChange[];
  /** Starts the etcd member that a fault keeps from starting, by node name. */
  readonly heldMembers: Map<string, () => void>;
  /** The sequence that is allowed to continue, by node name. A takeover replaces it. */
  readonly currentSequences: Map<string, object>;
  /** The configuration applied since the last boot, which the next boot uses, by node name. */
  readonly stagedConfigurations: Map<string, string>;
  /** The keys in each etcd snapshot that was served, by the hexadecimal SHA-256 of the file. */
  readonly snapshots: Map<string, readonly string[]>;
  /** The state of etcd's data directory, by node name. No entry means that it has always been intact. */
  readonly etcdData: Map<string, EtcdData>;
  /** Snapshots uploaded for a recovery, by node name. */
  readonly uploadedSnapshots: Map<string, Uint8Array>;
  /** Removed machines, with the simulated time of their removal. */
  readonly departed: Map<SimulatedNode, number>;
}

const internalsBySim = new WeakMap<SimulatedCluster, Internals>();

export function setInternals(sim: SimulatedCluster, value: Internals): void {
  internalsBySim.set(sim, value);
}

export function internalsOf(sim: SimulatedCluster): Internals {
  const value = internalsBySim.get(sim);
  if (value === undefined) throw new Error("This cluster was not created by createCluster.");
  return value;
}

/** Schedules one pass of all controllers after the current operation. */
export function requestReconcile(sim: SimulatedCluster): void {
  const internals = internalsOf(sim);
  if (internals.isReconcileDue) return;
  internals.isReconcileDue = true;
  sim.clock.after(sim.options.controllerLagMs, () => {
    internals.isReconcileDue = false;
    internals.reconcile();
  });
}

/** Runs the controllers once after a delay in milliseconds. */
export function reconcileAfter(sim: SimulatedCluster, delayMs: number): void {
  sim.clock.after(delayMs, () => {
    requestReconcile(sim);
  });
}

/** Boots a machine that a fault holds down. Another armed fault may hold it again. */
export function releaseBoot(sim: SimulatedCluster, node: string): void {
  const { heldBoots } = internalsOf(sim);
  const boot = heldBoots.get(node);
  heldBoots.delete(node);
  boot?.();
}
