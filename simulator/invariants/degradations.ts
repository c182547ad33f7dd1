import { armedOf } from "../cluster/faults/armed";
import { internalsOf } from "../cluster/internals";
import { hasCondition, nodeNameOf } from "../cluster/kubernetes/read-objects";
import type { SimulatedCluster, SimulatedChange, SimulatedNode } from "../cluster/types";
import { isLocked, isOutOfService } from "./invariant";

/** What is not well in a cluster, and since when. */
export interface Degradations {
  readonly hear: (change: SimulatedChange) => void;
  /** Those that have lasted so many milliseconds. */
  readonly lasting: (ms: number) => readonly string[];
}

/** Begins to follow the problems that `find` tells; those of now have always been. */
export function followDegradations(
  sim: SimulatedCluster,
  find: (sim: SimulatedCluster) => readonly string[] = degradationsOfParts,
): Degradations {
  const since = new Map(find(sim).map((degradation) => [degradation, Number.NEGATIVE_INFINITY]));
  const look = (): void => {
    const now = find(sim);
    for (const known of [...since.keys()]) if (!now.includes(known)) since.delete(known);
    for (const degradation of now)
      if (!since.has(degradation)) since.set(degradation, sim.clock.now());
  };
  return {
    hear(change) {
      if (change.kind === "log" && change.entry.action !== "acts") look();
    },
    lasting(ms) {
      look();
      const until = sim.clock.now() - ms;
      return [...since].flatMap(([degradation, began]) => (began <= until ? [degradation] : []));
    },
  };
}

/** Everything that keeps a cluster from being whole. */
export function allDegradations(sim: SimulatedCluster): readonly string[] {
  return [...degradationsOfMachines(sim), ...etcdDegradations(sim), ...degradationsOfParts(sim)];
}

function degradationsOfMachines({ nodes }: SimulatedCluster): readonly string[] {
  return [...nodes.values()].flatMap((node) =>
    isOutOfService(node) || node.stage !== "running" || !node.ready
      ? [`${node.name} is not well`]
      : [],
  );
}

/** What is no machine and no etcd member: what a machine reports of itself, kube-proxy, CoreDNS. */
export function degradationsOfParts(sim: SimulatedCluster): readonly string[] {
  return [...problems(sim), ...unreadyProxies(sim), ...unreadyDns(sim)];
}

function problems({ nodes }: SimulatedCluster): readonly string[] {
  return [...nodes.values()].flatMap(({ name, diagnostics }) =>
    diagnostics.map(({ message }) => `${name} reports ${message}`),
  );
}

function unreadyProxies(sim: SimulatedCluster): readonly string[] {
  return internalsOf(sim)
    .store.peekAll("Pod", "kube-system")
    .filter((pod) => pod.metadata.name.startsWith("kube-proxy-") && !hasCondition(pod, "Ready"))
    .flatMap((pod) => {
      const node = sim.nodes.get(nodeNameOf(pod) ?? "");
      return node === undefined || isOutOfService(node) ? [] : [`kube-proxy on ${node.name}`];
    });
}

function unreadyDns(sim: SimulatedCluster): readonly string[] {
  const dns = internalsOf(sim).store.peek("Deployment", "kube-system", "coredns");
  if (dns === undefined) return [];
  const { replicas = 1 } = (dns.spec ?? {}) as { replicas?: number };
  const { readyReplicas = 0 } = (dns.status ?? {}) as { readyReplicas?: number };
  return readyReplicas < replicas ? ["coredns"] : [];
}

/** What is wrong in etcd, apart from members that have not started. */
export function etcdDegradations(sim: SimulatedCluster): readonly string[] {
  const { members } = sim.etcd;
  const committed = Math.max(0, ...members.map(({ raftIndex }) => raftIndex));
  const differing = [
    ...[...armedOf(sim, "etcd-lists-differ")].map(({ node }) => node),
    ...[...sim.defects].flatMap((defect) =>
      defect.kind === "differing-member-list" ? [defect.node] : [],
    ),
  ];
  return [
    ...members.flatMap(({ alarms, node }) => alarms.map((alarm) => `${node} raises ${alarm}`)),
    ...members.filter(({ isLearner }) => isLearner).map(({ node }) => `${node} is a learner`),
    ...members
      // One that goes on applying catches up at once.
      .filter(({ isStuck, raftAppliedIndex }) => isStuck && raftAppliedIndex < committed)
      .map(({ node }) => `${node} lags behind`),
    ...(members.length < 2 ? [] : differing.map((node) => `${node} has another member list`)),
  ];
}

/** Since when nodes are not well. */
interface Sickness {
  readonly hear: (change: SimulatedChange) => void;
  /** Milliseconds that a node has been sick; undefined for one that is well. */
  readonly sickFor: (node: SimulatedNode) => number | undefined;
}

/** Begins to follow the health of the nodes; those that are sick now have always been. */
export function followSickness(sim: SimulatedCluster): Sickness {
  const since = new Map<string, number>();
  const look = (node: SimulatedNode): void => {
    if (!isSick(sim, node)) since.delete(node.name);
    else if (!since.has(node.name)) since.set(node.name, sim.clock.now());
  };
  for (const node of sim.nodes.values())
    if (isSick(sim, node)) since.set(node.name, Number.NEGATIVE_INFINITY);
  return {
    hear(change) {
      if (change.kind === "etcd") for (const node of sim.nodes.values()) look(node);
      const node = change.kind === "node" ? sim.nodes.get(change.node) : undefined;
      if (node !== undefined) look(node);
    },
    sickFor: (node) => {
      if (!isSick(sim, node)) return undefined;
      return sim.clock.now() - (since.get(node.name) ?? sim.clock.now());
    },
  };
}

/** A worker that a human keeps out is his concern, such as one that is switched off. */
function isSick(sim: SimulatedCluster, node: SimulatedNode): boolean {
  if (node.role === "worker" && isLocked(sim, node.name)) return false;
  const member = sim.etcd.members.find((one) => one.node === node.name);
  return isOutOfService(node) || !node.ready || member?.isStarted === false;
}
