import type { RealEtcd } from "../../../simulator/processes/real-etcd";
import type { SimulatedCluster, SimulatedChange } from "../../../simulator/cluster/types";
import { attemptAnnotation } from "../../../provider/model/fallback";
import type { Clock } from "../../../provider/ports";
import type { InProcess } from "../../../simulator/in-process";
import type { FollowedLeaders, Fixture } from "./fixture";

/** Watches the state of the real etcd whenever the engine upgrades a control-plane node. */
export interface Witness {
  /** Current disturbances that make an upgrade unsafe. */
  readonly disturbances: Set<string>;
  /** Upgraded nodes in order. */
  readonly upgraded: readonly string[];
  /** Rejects when a node is upgraded although it is unsafe. */
  readonly unsafeUpgrade: Promise<never>;
}

/** Log entries that the cluster may write between the responses of two members. */
const toleratedLag = 100;

const requests = new Set(["upgrade", "lifecycle-upgrade", "reboot"]);

export function watchRequests({ sim, leaders, etcd }: Fixture): Witness {
  const disturbances = new Set<string>();
  const upgraded: string[] = [];
  let reject: (error: Error) => void = () => undefined;
  const unsafeUpgrade = new Promise<never>((_resolve, fail) => {
    reject = fail;
  });
  unsafeUpgrade.catch(() => undefined);
  const reportUnsafe = (node: string, reasons: readonly string[]): void => {
    if (reasons.length > 0) reject(new Error(`${node} was upgraded while ${reasons.join(", ")}`));
  };
  sim.listeners.add((change) => {
    const node = upgradedNodeIn(sim, change);
    if (node === undefined) return;
    upgraded.push(node);
    reportUnsafe(node, [...disturbances]);
    void isLeader(etcd, leaders, node).then((leads) => {
      reportUnsafe(node, leads ? ["it leads"] : []);
    });
    void farBehind(etcd, leaders, node).then((names) => {
      reportUnsafe(
        node,
        names.map((name) => `${name} is still catching up`),
      );
    });
  });
  return { disturbances, upgraded, unsafeUpgrade };
}

function upgradedNodeIn(sim: SimulatedCluster, change: SimulatedChange): string | undefined {
  if (change.kind !== "log" || !requests.has(change.entry.action)) return undefined;
  const node = sim.nodes.get(change.entry.node ?? "");
  return node?.role === "controlplane" ? node.name : undefined;
}

/**
 * Queries the other members now: the node itself is about to go down, and its last status may be older than a
 * hand-off.
 */
async function isLeader(
  etcd: RealEtcd,
  { statuses }: FollowedLeaders,
  node: string,
): Promise<boolean> {
  const own = statuses.get(node)?.memberId;
  const others = [...etcd.members.values()].filter(({ name }) => name !== node);
  const responses = await Promise.all(
    others.map(({ gateway }) => gateway.status().catch(() => undefined)),
  );
  return own !== undefined && responses.some((status) => status?.leaderId === own);
}

/**
 * Other members that still lack entries known when the node's upgrade was requested. They are queried again, because a
 * member that has just woken up catches up within milliseconds.
 */
async function farBehind(
  etcd: RealEtcd,
  { statuses }: FollowedLeaders,
  node: string,
): Promise<readonly string[]> {
  const newest = Math.max(0, ...[...statuses.values()].map(({ raftIndex }) => raftIndex));
  const others = [...etcd.members.values()].filter(({ name }) => name !== node);
  const lags = await Promise.all(
    others.map(async ({ name, gateway }) => {
      const status = await gateway.status().catch(() => undefined);
      return { name, lag: status === undefined ? 0 : newest - status.raftAppliedIndex };
    }),
  );
  return lags.filter(({ lag }) => lag > toleratedLag).map(({ name }) => name);
}

/** What the engine does, as its ports see it. */
export interface EngineWatch {
  readonly ports: InProcess;
  /** Everything that it has printed. */
  readonly lines: () => readonly string[];
  /** Number of status calls to a member that have begun. */
  readonly statusCalls: (address: string) => number;
  readonly waiting: (address: string) => number;
}

/**
 * The engine's deadlines are this many times longer: operations on real members take real time, more on a busy
 * machine. The intervals of its checks stay the same.
 */
const deadlineFactor = 30;

/** Passes all calls on. `onAttempt` is awaited before a node is upgraded. */
export function watchEngine(
  ports: InProcess,
  onAttempt: (node: string) => Promise<void>,
): EngineWatch {
  const statusCalls = new Map<string, number>();
  const waiting = new Map<string, number>();
  const count = (map: Map<string, number>, address: string, by: number): void => {
    map.set(address, (map.get(address) ?? 0) + by);
  };
  const { talos, kubernetes, reporter } = ports;
  return {
    lines: () => reporter.lines.map(({ text }) => text),
    statusCalls: (address) => statusCalls.get(address) ?? 0,
    waiting: (address) => waiting.get(address) ?? 0,
    ports: {
      ...ports,
      clock: slowClock(ports.clock),
      talos: {
        ...talos,
        etcdStatus: async (address) => {
          count(statusCalls, address, 1);
          count(waiting, address, 1);
          try {
            return await talos.etcdStatus(address);
          } finally {
            count(waiting, address, -1);
          }
        },
      },
      kubernetes: {
        ...kubernetes,
        annotateNode: async (node, annotations) => {
          await kubernetes.annotateNode(node, annotations);
          if (typeof annotations[attemptAnnotation] === "string") await onAttempt(node);
        },
      },
    },
  };
}

function slowClock(clock: Clock): Clock {
  const began = clock.now();
  return { ...clock, now: () => began + (clock.now() - began) / deadlineFactor };
}

export function hasPrinted({ lines }: EngineWatch, words: RegExp): boolean {
  return lines().some((line) => words.test(line));
}
