import { armedOf } from "../cluster/faults/armed";
import { internalsOf } from "../cluster/internals";
import { hasCondition, nodeNameOf } from "../cluster/kubernetes/read-objects";
import type { SimulatedCluster, SimulatedChange, SimulatedNode } from "../cluster/types";
import { isLocked, isOutOfService } from "./invariant";

/** Tracks a cluster's problems and when each began. */
export interface Degradations {
  readonly observe: (change: SimulatedChange) => void;
  /** The problems that have lasted at least `ms`. */
  readonly lasting: (ms: number) => readonly string[];
}

/** Starts tracking the problems that `find` returns. Current problems count as having always existed. */
export function trackDegradations(
  sim: SimulatedCluster,
  find: (sim: SimulatedCluster) => readonly string[] = componentDegradations,
): Degradations {
  const since = new Map(find(sim).map((degradation) => [degradation, Number.NEGATIVE_INFINITY]));
  const refresh = (): void => {
    const now = find(sim);
    for (const known of [...since.keys()]) if (!now.includes(known)) since.delete(known);
    for (const degradation of now)
      if (!since.has(degradation)) since.set(degradation, sim.clock.now());
  };
  return {
    observe(change) {
      if (change.kind === "log" && change.entry.action !== "acts") refresh();
    },
    lasting(ms) {
      refresh();
      const until = sim.clock.now() - ms;
      return [...since].flatMap(([degradation, began]) => (began <= until ? [degradation] : []));
    },
  };
}

/** Every reason why a cluster is not healthy. */
export function allDegradations(sim: SimulatedCluster): readonly string[] {
  return [...degradationsOfMachines(sim), ...etcdDegradations(sim), ...componentDegradations(sim)];
}

function degradationsOfMachines({ nodes }: SimulatedCluster): readonly string[] {
  return [...nodes.values()].flatMap((node) =>
    isOutOfService(node) || node.stage !== "running" || !node.ready
      ? [`${node.name} is not healthy`]
      : [],
  );
}

/** Problems other than those of machines and etcd: diagnostics, kube-proxy and CoreDNS. */
export function componentDegradations(sim: SimulatedCluster): readonly string[] {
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

/** etcd problems, other than members that have not started. */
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
      // A member that is not stuck catches up immediately.
      .filter(({ isStuck, raftAppliedIndex }) => isStuck && raftAppliedIndex < committed)
      .map(({ node }) => `${node} lags behind`),
    ...(members.length < 2 ? [] : differing.map((node) => `${node} has another member list`)),
  ];
}

/** Tracks since when each node has been unhealthy. */
interface NodeHealth {
  readonly observe: (change: SimulatedChange) => void;
  /** Milliseconds for which a node has been unhealthy, or undefined if it is healthy. */
  readonly unhealthyFor: (node: SimulatedNode) => number | undefined;
}

/** Starts tracking node health. Nodes that are unhealthy now count as having always been. */
export function trackNodeHealth(sim: SimulatedCluster): NodeHealth {
  const since = new Map<string, number>();
  const refresh = (node: SimulatedNode): void => {
    if (!isUnhealthy(sim, node)) since.delete(node.name);
    else if (!since.has(node.name)) since.set(node.name, sim.clock.now());
  };
  for (const node of sim.nodes.values())
    if (isUnhealthy(sim, node)) since.set(node.name, Number.NEGATIVE_INFINITY);
  return {
    observe(change) {
      // A machine that replaces it under its name starts like any other that joins.
      if (change.kind === "log" && change.entry.action === "left")
        since.delete(change.entry.node ?? "");
      if (change.kind === "etcd") for (const node of sim.nodes.values()) refresh(node);
      const node = change.kind === "node" ? sim.nodes.get(change.node) : undefined;
      if (node !== undefined) refresh(node);
    },
    unhealthyFor: (node) => {
      if (!isUnhealthy(sim, node)) return undefined;
      return sim.clock.now() - (since.get(node.name) ?? sim.clock.now());
    },
  };
}

/** A locked worker is ignored, since the operator may have switched it off deliberately. */
function isUnhealthy(sim: SimulatedCluster, node: SimulatedNode): boolean {
  if (node.role === "worker" && isLocked(sim, node.name)) return false;
  const member = sim.etcd.members.find((one) => one.node === node.name);
  return isOutOfService(node) || !node.ready || member?.isStarted === false;
}
