import type { Properties } from "../../../provider/lifecycle/engine/properties";
import type { SimulatedCluster, SimulatedChange } from "../../../simulator/cluster/types";
import { lockAnnotation } from "../../../provider/model/node";
import { internalsOf } from "../../../simulator/cluster/internals";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import type { Scenario } from "../scenario/scenario";

/** The ground truth at the end of a run, independent of what the run reports. */
export interface GroundTruth {
  readonly sim: SimulatedCluster;
  readonly scenario: Scenario;
  readonly request: Properties;
  readonly history: ClusterHistory;
  /** When the run began, in milliseconds of virtual time. */
  readonly startedAt: number;
  readonly wasKilledBefore: boolean;
  /** Kinds of faults that have fired in the scenario so far. */
  readonly fired: ReadonlySet<string>;
  /** Kinds of external actions that have begun so far. */
  readonly actions: ReadonlySet<string>;
}

/** The history of the simulated cluster, to check our messages against. All times are virtual. */
export interface ClusterHistory {
  /** When a node or an etcd member was last unhealthy. Undefined: never. */
  readonly lastUnhealthyAt: () => number | undefined;
  /** Whether the node, or `etcd`, was unhealthy at any time since then. */
  readonly wasUnhealthy: (subject: string, since: number) => boolean;
  /** When upgrades of the node were requested, and with which image. */
  readonly upgradesOf: (node: string) => readonly { readonly at: number; readonly image: string }[];
  /** When a process of ours was last asked to stop. Undefined: never. */
  readonly interruptedAt: () => number | undefined;
  /** Must be called whenever a process of ours is asked to stop. */
  readonly noteInterrupt: () => void;
  /** When the last snapshot was taken at which the nodes ran what they run now. Undefined: never. */
  readonly backedUpAt: () => number | undefined;
  /** Whether the node was locked at any time since then. */
  readonly wasLocked: (node: string, since: number) => boolean;
  /** Whether anybody else changed the node, or it joined, since then. */
  readonly wasTouchedByOthers: (node: string, since: number) => boolean;
  /** The pods that existed at any time since then. */
  readonly podsSince: (since: number) => readonly KubernetesObject[];
}

/** Starts recording. It observes only the simulated cluster, never the engine's output. */
export function recordHistory(sim: SimulatedCluster): ClusterHistory {
  const unhealthy = new Set<string>();
  let lastUnhealthyAt: number | undefined;
  const unhealthyAt = new Map<string, number>();
  const record = (subject: string, isHealthy: boolean): void => {
    if (!isHealthy || unhealthy.has(subject)) unhealthyAt.set(subject, sim.clock.now());
    if (isHealthy) unhealthy.delete(subject);
    if (!isHealthy || unhealthy.size > 0) lastUnhealthyAt = sim.clock.now();
    if (!isHealthy) unhealthy.add(subject);
  };
  const lockedAt = new Map<string, number>();
  const noteLocks = (): void => {
    for (const node of sim.nodes.keys())
      if (isLocked(sim, node)) lockedAt.set(node, sim.clock.now());
  };
  const backedUpAt = new Map<string, number>();
  const onChange = (change: SimulatedChange): void => {
    if (change.kind === "log" && change.entry.action === "etcd-snapshot")
      backedUpAt.set(versionsIn(sim), sim.clock.now());
    noteLocks();
    if (change.kind === "etcd") record("etcd", isEtcdHealthy(sim));
    if (change.kind === "node") record(change.node, isNodeHealthy(sim, change.node));
  };
  record("etcd", isEtcdHealthy(sim));
  sim.listeners.add(onChange);
  const logOf = (node: string, actions: readonly string[]): SimulatedCluster["log"] =>
    sim.log.filter((entry) => entry.node === node && actions.includes(entry.action));
  const deletedPods: { readonly at: number; readonly pod: KubernetesObject }[] = [];
  internalsOf(sim).store.watch(({ type, object }) => {
    if (type === "DELETED" && object.kind === "Pod")
      deletedPods.push({ at: sim.clock.now(), pod: object });
  });
  let interruptedAt: number | undefined;
  return {
    podsSince: (since) => [
      ...peekAll(sim, "Pod"),
      ...deletedPods.filter(({ at }) => at >= since).map(({ pod }) => pod),
    ],
    backedUpAt: () => backedUpAt.get(versionsIn(sim)),
    interruptedAt: () => interruptedAt,
    noteInterrupt: () => (interruptedAt = sim.clock.now()),
    lastUnhealthyAt: () => (unhealthy.size > 0 ? sim.clock.now() : lastUnhealthyAt),
    wasUnhealthy: (subject, since) =>
      unhealthy.has(subject) || (unhealthyAt.get(subject) ?? -1) >= since,
    upgradesOf: (node) =>
      logOf(node, ["upgrade", "lifecycle-upgrade"]).map(({ at, detail }) => ({
        at,
        image: detail,
      })),
    wasLocked: (node, since) => isLocked(sim, node) || (lockedAt.get(node) ?? -1) >= since,
    wasTouchedByOthers: (node, since) =>
      sim.log.some(
        (entry) =>
          entry.node === node &&
          entry.at >= since &&
          (entry.by !== undefined || entry.action === "joined"),
      ),
  };
}

/** Reads the simulator's store directly, because the Kubernetes API may be down when a run ends. */
export function peekAll(
  sim: SimulatedCluster,
  kind: string,
  namespace?: string,
): readonly KubernetesObject[] {
  return internalsOf(sim).store.peekAll(kind, namespace);
}

function isLocked(sim: SimulatedCluster, node: string): boolean {
  const found = internalsOf(sim).store.peek("Node", undefined, node);
  return found?.metadata.annotations?.[lockAnnotation] !== undefined;
}

function isEtcdHealthy({ etcd }: SimulatedCluster): boolean {
  return etcd.members.every(
    ({ isStarted, isLearner, alarms }) => isStarted && !isLearner && alarms.length === 0,
  );
}

function isNodeHealthy(sim: SimulatedCluster, name: string): boolean {
  const node = sim.nodes.get(name);
  if (node === undefined) return true;
  return node.isUp && node.stage === "running" && node.ready && node.kubelet.isReporting;
}

function versionsIn({ nodes }: SimulatedCluster): string {
  return [...nodes.values()]
    .toSorted((left, right) => (left.name < right.name ? -1 : 1))
    .flatMap(({ running, kubelet, staticPods }) => [running, kubelet, ...staticPods.values()])
    .map(({ image }) => image)
    .join(" ");
}
