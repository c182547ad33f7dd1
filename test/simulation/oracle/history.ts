import type { Properties } from "../../../provider/lifecycle/engine/outputs";
import type { SimulatedCluster, SimulatedChange } from "../../../simulator/cluster/types";
import { lockMark } from "../../../provider/model/node";
import { internalsOf } from "../../../simulator/cluster/internals";
import type { Scenario } from "../scenario/scenario";

/** What is known at the end of a run, apart from what the run itself says. */
export interface Seen {
  readonly sim: SimulatedCluster;
  readonly scenario: Scenario;
  readonly request: Properties;
  readonly chronicle: Chronicle;
  /** When the run began, in milliseconds of virtual time. */
  readonly startedAt: number;
  readonly wasKilledBefore: boolean;
  /** Kinds of faults that have fired in the story so far. */
  readonly fired: ReadonlySet<string>;
  /** Kinds of deeds that people have done so far. */
  readonly deeds: ReadonlySet<string>;
}

/** The history of the world, to check our messages against. All times are virtual. */
export interface Chronicle {
  /** When a node or an etcd member was last unwell. Undefined: never. */
  readonly lastUnwellAt: () => number | undefined;
  /** Whether the node, or `etcd`, was unwell at any time since then. */
  readonly wasUnwell: (subject: string, since: number) => boolean;
  /** When upgrades of the node were requested, and with which image. */
  readonly upgradesOf: (node: string) => readonly { readonly at: number; readonly image: string }[];
  /** When a process of ours was last asked to stop. Undefined: never. */
  readonly interruptedAt: () => number | undefined;
  /** Must be called whenever a process of ours is asked to stop. */
  readonly noteInterrupt: () => void;
  /** Whether the node was locked at any time since then. */
  readonly wasLocked: (node: string, since: number) => boolean;
  /** Whether anybody else changed the node, or it joined, since then. */
  readonly wasTouchedByOthers: (node: string, since: number) => boolean;
}

/** Starts recording. It reads the world only, never what our engine says. */
export function keepChronicle(sim: SimulatedCluster): Chronicle {
  const unwell = new Set<string>();
  let lastUnwellAt: number | undefined;
  const unwellAt = new Map<string, number>();
  const judge = (subject: string, isWell: boolean): void => {
    if (!isWell || unwell.has(subject)) unwellAt.set(subject, sim.clock.now());
    if (isWell) unwell.delete(subject);
    if (!isWell || unwell.size > 0) lastUnwellAt = sim.clock.now();
    if (!isWell) unwell.add(subject);
  };
  const lockedAt = new Map<string, number>();
  const noteLocks = (): void => {
    for (const node of sim.nodes.keys())
      if (isLocked(sim, node)) lockedAt.set(node, sim.clock.now());
  };
  const onChange = (change: SimulatedChange): void => {
    noteLocks();
    if (change.kind === "etcd") judge("etcd", isEtcdWhole(sim));
    if (change.kind === "node") judge(change.node, isNodeWell(sim, change.node));
  };
  judge("etcd", isEtcdWhole(sim));
  sim.listeners.add(onChange);
  const logOf = (node: string, actions: readonly string[]): SimulatedCluster["log"] =>
    sim.log.filter((entry) => entry.node === node && actions.includes(entry.action));
  let interruptedAt: number | undefined;
  return {
    interruptedAt: () => interruptedAt,
    noteInterrupt: () => (interruptedAt = sim.clock.now()),
    lastUnwellAt: () => (unwell.size > 0 ? sim.clock.now() : lastUnwellAt),
    wasUnwell: (subject, since) => unwell.has(subject) || (unwellAt.get(subject) ?? -1) >= since,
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

function isLocked(sim: SimulatedCluster, node: string): boolean {
  const found = internalsOf(sim).store.peek("Node", undefined, node);
  return found?.metadata.annotations?.[lockMark] !== undefined;
}

function isEtcdWhole({ etcd }: SimulatedCluster): boolean {
  return etcd.members.every(
    ({ isStarted, isLearner, alarms }) => isStarted && !isLearner && alarms.length === 0,
  );
}

function isNodeWell(sim: SimulatedCluster, name: string): boolean {
  const node = sim.nodes.get(name);
  if (node === undefined) return true;
  return node.isUp && node.stage === "running" && node.ready && node.kubelet.isReporting;
}
