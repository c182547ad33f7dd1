import { beginning } from "../cluster/clocks";
import { internalsOf } from "../cluster/internals";
import { budgetThatForbids } from "../cluster/kubernetes/budgets";
import { activePodsOf, replicasOf } from "../cluster/kubernetes/deployments";
import { volumeCopies } from "../cluster/kubernetes/longhorn";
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
import { followSickness } from "./degradations";
import {
  entryOf,
  followOurDoing,
  graceMs,
  type Invariant,
  isOutOfService,
  ourActOf,
  ourEntryOf,
  type InvariantOptions,
} from "./invariant";

/**
 * No pod is deleted, or dies with its node, against a PodDisruptionBudget, unless budgets may break. The pods of a
 * single node shut down with it.
 */
export const budgetsRespected: Invariant = {
  name: "budgets-respected",
  watch(sim, report, { budgetsMayBreak }) {
    /** By node. Pods end when the shutdown begins, but only the later log entry says whose reboot it is. */
    const atShutdown = new Map<string, readonly string[]>();
    const breachesOf = (entry: LogEntry): readonly string[] => {
      if (entry.action === "kubernetes-delete") return breaches(sim, deletedPods(sim, entry));
      if (entry.action !== "down" || entry.node === undefined) return [];
      return atShutdown.get(entry.node) ?? breachesOn(sim, entry.node);
    };
    return {
      onChange(change) {
        if (budgetsMayBreak) return;
        const node = change.kind === "node" ? sim.nodes.get(change.node) : undefined;
        if (node !== undefined && !isShuttingDown(node)) atShutdown.delete(node.name);
        else if (node !== undefined && !atShutdown.has(node.name))
          atShutdown.set(node.name, breachesOn(sim, node.name));
        const entry = ourEntryOf(change);
        if (entry === undefined) return;
        for (const breach of breachesOf(entry)) report(`${entry.action} takes ${breach}`);
      },
    };
  },
};

/** A budget loses nothing with a pod that is not Ready. */
function breaches(sim: SimulatedCluster, pods: readonly KubernetesObject[]): readonly string[] {
  return pods.filter(isPodReady).flatMap((pod) => {
    const budget = budgetThatForbids(sim, pod)?.metadata.name;
    const { namespace = "default", name } = pod.metadata;
    return budget === undefined ? [] : `pod ${namespace}/${name} from budget ${budget}`;
  });
}

function deletedPods(sim: SimulatedCluster, { detail }: LogEntry): readonly KubernetesObject[] {
  const [, namespace, name = ""] = /^Pod ([^/]+)\/(.+)$/.exec(detail) ?? [];
  const pod = internalsOf(sim).store.peek("Pod", namespace, name);
  return pod === undefined ? [] : [pod];
}

/** DaemonSet pods and static pods go down and up with their node. */
function breachesOn(sim: SimulatedCluster, node: string): readonly string[] {
  if (sim.nodes.size === 1) return [];
  const pods = internalsOf(sim)
    .store.peekAll("Pod")
    .filter((pod) => nodeNameOf(pod) === node && !isTerminating(pod) && mayMove(pod));
  return breaches(sim, pods);
}

/** The node from which we took ready replicas of a workload that had others, and since when we wait for them. */
interface Loss {
  readonly node: string;
  at: number;
}

/** How long we wait for a replica after its node has returned, in milliseconds. */
const worthMs = 240_000;

/** We do not empty the node with the last ready replica while we wait for another one that we took away. */
export const oneReplicaStays: Invariant = {
  name: "one-replica-stays",
  watch(sim, report) {
    /** By uid of the Deployment, ReplicaSet or StatefulSet. */
    const losses = new Map<string, Loss>();
    const givenUp = new Set<string>();
    const emptied = new Set<string>();
    const judge = (node: string, set: KubernetesObject): void => {
      const { kind, metadata } = set;
      const { uid = "" } = metadata;
      const ready = readyNodes(sim, set).filter((name) => !emptied.has(name));
      if (new Set(ready).size > 1) losses.delete(uid);
      if (!ready.includes(node)) return;
      const loss = losses.get(uid);
      const now = sim.clock.now();
      if (ready.some((other) => other !== node)) losses.set(uid, { node, at: now });
      else if (loss !== undefined && loss.node !== node && wantsMore(sim, set, node)) {
        if (now - loss.at >= worthMs) givenUp.add(uid);
        if (givenUp.has(uid)) return;
        report(
          `${node} is emptied with the last ready replica of ${kind} ${metadata.name}, and that of ${loss.node} is not back`,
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
        if (action === "uncordon") emptied.delete(node);
        // What went with a removed machine is no loss of ours.
        if (action === "left") losses.clear();
        if (action !== "cordon" || ourActOf(change) === undefined) return;
        for (const set of setsOf(sim)) judge(node, set);
        emptied.add(node);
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

/** What keeps so many pods ready. During a rollout the ReplicaSets of a Deployment count together. */
function setsOf(sim: SimulatedCluster): readonly KubernetesObject[] {
  const { store } = internalsOf(sim);
  const standalone = store
    .peekAll("ReplicaSet")
    .filter((set) => controllerOf(set)?.kind !== "Deployment");
  return [...store.peekAll("Deployment"), ...standalone, ...store.peekAll("StatefulSet")];
}

/** We do not empty a node with the last good copy of a volume that is to have more. */
export const lastCopyStays: Invariant = {
  name: "last-copy-stays",
  watch(sim, report, { volumesWait }) {
    const emptied = new Set<string>();
    // The Longhorn add-on writes dates like Kubernetes; `installLonghorn` of the core counts from 1970.
    const isGone = (failedAt: string): boolean =>
      failedAt !== "" && sim.clock.now() - (Date.parse(failedAt) % beginning) > graceMs;
    const judge = (node: string): void => {
      const copies = volumeCopies(sim);
      const here = copies.filter(
        ({ nodeID, failedAt, wanted }) => nodeID === node && failedAt === "" && wanted > 1,
      );
      for (const { volumeName } of here) {
        const others = copies.filter(
          (copy) => copy.volumeName === volumeName && copy.nodeID !== node,
        );
        if (others.some(({ nodeID }) => emptied.has(nodeID)))
          report(`${node} is emptied beside another node with a copy of volume ${volumeName}`);
        else if (volumesWait && others.every(({ failedAt }) => isGone(failedAt)))
          report(`${node} is emptied with the last good copy of volume ${volumeName}`);
      }
    };
    return {
      onChange(change) {
        const entry = entryOf(change);
        if (entry?.node === undefined) return;
        const { action, node } = entry;
        if (action === "uncordon" || action === "left") emptied.delete(node);
        if (action !== "cordon" || ourActOf(change) === undefined) return;
        judge(node);
        emptied.add(node);
      },
    };
  },
};

/** Never more workers out of service than allowed, with those of others once we could have seen them. */
export const workersDownLimit: Invariant = {
  name: "workers-down-limit",
  watch(sim, report, { workersDown }) {
    const doing = followOurDoing(sim);
    const sickness = followSickness(sim);
    const counts = followWorkers(sim);
    return {
      onChange(change) {
        doing.hear(change);
        sickness.hear(change);
        counts.hear(change);
        const entry = ourEntryOf(change);
        if (entry?.action !== "down" || sim.nodes.get(entry.node ?? "")?.role !== "worker") return;
        const down = [...sim.nodes.values()].filter(
          (node) =>
            node.role === "worker" &&
            isOutOfService(node) &&
            (doing.isOurs(node.name) ||
              node.name === entry.node ||
              (sickness.sickFor(node) ?? 0) >= graceMs),
        );
        const most = mostDown(workersDown, counts.whenBegun(entry.node ?? ""));
        if (down.length > most)
          report(`${down.map(({ name }) => name).join(", ")} are down, ${String(most)} may be`);
      },
    };
  },
};

/** How many workers there were when we began with each: that is when its turn was given. */
function followWorkers(sim: SimulatedCluster) {
  let states = [{ at: sim.clock.now(), workers: workersIn(sim) }];
  const begun = new Map<string, number>();
  const mostLately = (): number => {
    const first = states.findLastIndex(({ at }) => at <= sim.clock.now() - graceMs);
    return Math.max(...states.slice(Math.max(0, first)).map(({ workers }) => workers));
  };
  return {
    hear(change: SimulatedChange): void {
      const workers = workersIn(sim);
      if (states.at(-1)?.workers !== workers)
        states = [...states, { at: sim.clock.now(), workers }];
      const entry = ourActOf(change);
      if (entry?.action === "cordon" && entry.node !== undefined)
        begun.set(entry.node, mostLately());
    },
    whenBegun: (node: string): number => Math.max(begun.get(node) ?? 0, mostLately()),
  };
}

function workersIn({ nodes }: SimulatedCluster): number {
  let workers = 0;
  for (const { role } of nodes.values()) if (role === "worker") workers += 1;
  return workers;
}

function mostDown(allowed: Required<InvariantOptions>["workersDown"], workers: number): number {
  if (typeof allowed === "number") return allowed;
  return Math.max(1, Math.floor((workers * allowed.percent) / 100));
}
