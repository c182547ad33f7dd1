import { simulationEpoch } from "../cluster/clocks";
import { internalsOf } from "../cluster/internals";
import { blockingPdb } from "../cluster/kubernetes/pdbs";
import { activePodsOf, replicasOf } from "../cluster/kubernetes/deployments";
import { volumeReplicas } from "../cluster/kubernetes/longhorn";
import {
  controllerOf,
  isPodReady,
  isShuttingDown,
  isTerminating,
  mayMove,
  nodeNameOf,
} from "../cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../cluster/object-store";
import type { LogEntry, SimulatedCluster, SimulatedChange } from "../cluster/types";
import { trackNodeHealth } from "./degradations";
import {
  entryOf,
  trackDisruptions,
  graceMs,
  type Invariant,
  isOutOfService,
  ourMutationOf,
  ourEntryOf,
  upgradeActions,
  type InvariantOptions,
} from "./invariant";
import { isNodeCordoned, workloadNodes } from "../cluster/add-ons/stateful-operators";

/**
 * No pod is deleted or shut down with its node in violation of a PodDisruptionBudget, unless the options allow it.
 * Single-node clusters are exempt from the shutdown rule. So are pods that arrive because somebody else uncordons a node
 * whose upgrade has been requested.
 */
export const pdbsRespected: Invariant = {
  name: "budgets-respected",
  watch(sim, report, { forcedBudgets }) {
    /** By node. Pods terminate when the shutdown starts, but only the later log entry identifies the actor. */
    const atShutdown = new Map<string, readonly string[]>();
    const lateArrivals = trackLateArrivals(sim);
    const breachesOn = (node: string): readonly string[] => {
      const pods = sim.nodes.size === 1 ? [] : movablePods(sim, node);
      return breaches(
        sim,
        pods.filter((pod) => !lateArrivals.includes(pod)),
      );
    };
    const breachesOf = (entry: LogEntry): readonly string[] => {
      if (entry.action === "kubernetes-delete")
        return breaches(sim, deletedPods(sim, entry), forcedBudgets);
      if (entry.action !== "down" || entry.node === undefined) return [];
      return atShutdown.get(entry.node) ?? breachesOn(entry.node);
    };
    return {
      onChange(change) {
        lateArrivals.observe(change);
        const node = change.kind === "node" ? sim.nodes.get(change.node) : undefined;
        if (node !== undefined && !isShuttingDown(node)) atShutdown.delete(node.name);
        else if (node !== undefined && !atShutdown.has(node.name))
          atShutdown.set(node.name, breachesOn(node.name));
        const entry = ourEntryOf(change);
        if (entry === undefined) return;
        for (const breach of breachesOf(entry)) report(`${entry.action} disrupts ${breach}`);
      },
    };
  },
};

/** Removing a pod that is not Ready does not violate a PDB. */
function breaches(
  sim: SimulatedCluster,
  pods: readonly KubernetesObject[],
  forced: readonly string[] = [],
): readonly string[] {
  return pods.filter(isPodReady).flatMap((pod) => {
    const pdb = blockingPdb(sim, pod)?.metadata.name;
    const { namespace = "default", name } = pod.metadata;
    if (pdb === undefined || forced.includes(`${namespace}/${pdb}`)) return [];
    return `pod ${namespace}/${name} in violation of PDB ${pdb}`;
  });
}

function deletedPods(sim: SimulatedCluster, { detail }: LogEntry): readonly KubernetesObject[] {
  const [, namespace, name = ""] = /^Pod ([^/]+)\/(.+)$/.exec(detail) ?? [];
  const pod = internalsOf(sim).store.peek("Pod", namespace, name);
  return pod === undefined ? [] : [pod];
}

/** DaemonSet pods and static pods go down and up with their node. */
function movablePods(sim: SimulatedCluster, node: string): readonly KubernetesObject[] {
  return internalsOf(sim)
    .store.peekAll("Pod")
    .filter((pod) => nodeNameOf(pod) === node && !isTerminating(pod) && mayMove(pod));
}

/** Tracks the pods that reach a node after its upgrade was requested and another actor uncordoned it. */
function trackLateArrivals(sim: SimulatedCluster) {
  const upgrading = new Map<string, { uids: readonly unknown[]; isUncordoned: boolean }>();
  return {
    observe(change: SimulatedChange): void {
      const { action = "", node, by } = entryOf(change) ?? {};
      if (node === undefined) return;
      if (upgradeActions.has(action)) {
        const uids = movablePods(sim, node).map(({ metadata }) => metadata.uid);
        upgrading.set(node, { uids, isUncordoned: false });
      }
      const upgrade = upgrading.get(node);
      if (upgrade && action === "uncordon" && by !== undefined) upgrade.isUncordoned = true;
      if (action === "up") upgrading.delete(node);
    },
    includes(pod: KubernetesObject): boolean {
      const upgrade = upgrading.get(nodeNameOf(pod) ?? "");
      return upgrade?.isUncordoned === true && !upgrade.uids.includes(pod.metadata.uid);
    },
  };
}

/** A node from which some ready replicas of a workload were drained, and when the wait for them started. */
interface Loss {
  readonly node: string;
  at: number;
}

/** How long the client must wait for a replica after its node is back, in milliseconds. */
const recoveryWaitMs = 240_000;

/** The node with a workload's last ready replica is not drained while a previously drained replica is recovering. */
export const oneReplicaStays: Invariant = {
  name: "one-replica-stays",
  watch(sim, report) {
    /** By uid of the Deployment, ReplicaSet or StatefulSet. */
    const losses = new Map<string, Loss>();
    const givenUp = new Set<string>();
    const drained = new Set<string>();
    const check = (node: string, set: KubernetesObject): void => {
      const { kind, metadata } = set;
      const { uid = "" } = metadata;
      const ready = readyNodes(sim, set).filter((name) => !drained.has(name));
      if (new Set(ready).size > 1) losses.delete(uid);
      if (!ready.includes(node)) return;
      const loss = losses.get(uid);
      const now = sim.clock.now();
      if (ready.some((other) => other !== node)) losses.set(uid, { node, at: now });
      else if (loss !== undefined && loss.node !== node && wantsMore(sim, set, node)) {
        if (now - loss.at >= recoveryWaitMs) givenUp.add(uid);
        if (givenUp.has(uid)) return;
        report(
          `${node} is drained with the last ready replica of ${kind} ${metadata.name}, before the one from ${loss.node} recovered`,
        );
      }
    };
    return {
      onChange(change) {
        const entry = entryOf(change);
        if (entry?.node === undefined) return;
        const { action, node } = entry;
        if (action === "ready")
          for (const loss of losses.values()) if (loss.node === node) loss.at = entry.at;
        if (action === "uncordon") drained.delete(node);
        // The client is not responsible for replicas lost with a removed machine.
        if (action === "left") losses.clear();
        if (action !== "cordon" || ourMutationOf(change) === undefined) return;
        for (const set of setsOf(sim)) check(node, set);
        drained.add(node);
      },
    };
  },
};

function readyNodes(sim: SimulatedCluster, set: KubernetesObject): readonly string[] {
  return activePodsOf(sim, set).flatMap((pod) => (isPodReady(pod) ? (nodeNameOf(pod) ?? []) : []));
}

/** Whether more replicas are wanted than are on this node. */
function wantsMore(sim: SimulatedCluster, set: KubernetesObject, node: string): boolean {
  return activePodsOf(sim, set).filter((pod) => nodeNameOf(pod) === node).length < replicasOf(set);
}

/** The workloads with replicas. During a rollout, the ReplicaSets of a Deployment count together. */
function setsOf(sim: SimulatedCluster): readonly KubernetesObject[] {
  const { store } = internalsOf(sim);
  const standalone = store
    .peekAll("ReplicaSet")
    .filter((set) => controllerOf(set)?.kind !== "Deployment");
  return [...store.peekAll("Deployment"), ...standalone, ...store.peekAll("StatefulSet")];
}

/** A node with the last healthy replica of a replicated volume is not drained. */
export const lastVolumeReplicaStays: Invariant = {
  name: "last-copy-stays",
  watch(sim, report, { volumesWait }) {
    const drained = new Set<string>();
    // The Longhorn add-on writes dates like Kubernetes; `installLonghorn` of the core counts from 1970.
    const isGone = (failedAt: string): boolean =>
      failedAt !== "" && sim.clock.now() - (Date.parse(failedAt) % simulationEpoch) > graceMs;
    /** By the only schedulable node. No wait gives its volumes another replica, so only a disruption counts. */
    const dueAtDisruption = new Map<string, readonly string[]>();
    const check = (node: string): void => {
      const replicas = volumeReplicas(sim);
      const hasOtherHost = workloadNodes(sim).some(
        ({ name }) => name !== node && !isNodeCordoned(sim, name),
      );
      const here = replicas.filter(
        ({ nodeID, failedAt, wanted }) => nodeID === node && failedAt === "" && wanted > 1,
      );
      const deferred: string[] = [];
      for (const { volumeName } of here) {
        const others = replicas.filter(
          (replica) => replica.volumeName === volumeName && replica.nodeID !== node,
        );
        const breach = `${node} is drained with the last healthy replica of volume ${volumeName}`;
        const isLast = volumesWait && others.every(({ failedAt }) => isGone(failedAt));
        if (others.some(({ nodeID }) => drained.has(nodeID)))
          report(
            `${node} is drained together with another node that has a replica of volume ${volumeName}`,
          );
        else if (isLast && hasOtherHost) report(breach);
        // If the volume never had a second replica, the preview refuses the reboot of its node.
        else if (isLast && others.length > 0) deferred.push(breach);
      }
      dueAtDisruption.set(node, deferred);
    };
    return {
      onChange(change) {
        const entry = entryOf(change);
        if (entry?.node === undefined) return;
        const { action, node } = entry;
        if (["evict", "down"].includes(action) && ourEntryOf(change) !== undefined) {
          for (const breach of dueAtDisruption.get(node) ?? []) report(breach);
          dueAtDisruption.delete(node);
        }
        if (action === "uncordon" || action === "left") {
          drained.delete(node);
          dueAtDisruption.delete(node);
        }
        if (action !== "cordon" || ourMutationOf(change) === undefined) return;
        check(node);
        drained.add(node);
      },
    };
  },
};

/** No more workers are out of service than allowed. Those of other actors count after the grace period. */
export const workersDownLimit: Invariant = {
  name: "workers-down-limit",
  watch(sim, report, { workersDown }) {
    const disruptions = trackDisruptions(sim);
    const health = trackNodeHealth(sim);
    const counts = trackWorkerCount(sim);
    return {
      onChange(change) {
        disruptions.observe(change);
        health.observe(change);
        counts.applyChange(change);
        const entry = ourEntryOf(change);
        if (entry?.action !== "down" || sim.nodes.get(entry.node ?? "")?.role !== "worker") return;
        const down = [...sim.nodes.values()].filter(
          (node) =>
            node.role === "worker" &&
            isOutOfService(node) &&
            (disruptions.isOurs(node.name) ||
              node.name === entry.node ||
              (health.unhealthyFor(node) ?? 0) >= graceMs),
        );
        const limit = maxDown(workersDown, counts.whenBegun(entry.node ?? ""));
        if (down.length > limit)
          report(
            `${down.map(({ name }) => name).join(", ")} are down, but the limit is ${String(limit)}`,
          );
      },
    };
  },
};

/** Tracks the number of workers at the time each one was started, which determines a percentage limit. */
function trackWorkerCount(sim: SimulatedCluster) {
  let states = [{ at: sim.clock.now(), workers: workersIn(sim) }];
  const begun = new Map<string, number>();
  const recentMaximum = (): number => {
    const first = states.findLastIndex(({ at }) => at <= sim.clock.now() - graceMs);
    return Math.max(...states.slice(Math.max(0, first)).map(({ workers }) => workers));
  };
  return {
    applyChange(change: SimulatedChange): void {
      const workers = workersIn(sim);
      if (states.at(-1)?.workers !== workers)
        states = [...states, { at: sim.clock.now(), workers }];
      const entry = ourMutationOf(change);
      if (entry?.action === "cordon" && entry.node !== undefined)
        begun.set(entry.node, recentMaximum());
    },
    whenBegun: (node: string): number => Math.max(begun.get(node) ?? 0, recentMaximum()),
  };
}

function workersIn({ nodes }: SimulatedCluster): number {
  let workers = 0;
  for (const { role } of nodes.values()) if (role === "worker") workers += 1;
  return workers;
}

function maxDown(allowed: Required<InvariantOptions>["workersDown"], workers: number): number {
  if (typeof allowed === "number") return allowed;
  return Math.max(1, Math.floor((workers * allowed.percent) / 100));
}
