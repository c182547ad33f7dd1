import { addOperator } from "../../../simulator/cluster/reconcile";
import { type Random, seededRandom } from "../../../simulator/cluster/seeded-random";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { type Connection, connectionOf } from "../../../simulator/in-process/connection";

const [secondMs, minuteMs] = [1_000, 60_000];

interface Scene {
  readonly sim: SimulatedCluster;
  readonly connection: Connection;
  readonly random: Random;
}

const arrangements = {
  perfect: () => undefined,
  latency: ({ connection, random }) => {
    connection.disturb = () => ({ delayMs: 50 + random.integer(600) });
  },
  "2 % of all calls fail": ({ connection, random }) => {
    connection.disturb = () => {
      if (random.integer(100) >= 2) return undefined;
      return { loses: random.integer(2) === 0 ? "request" : "response" };
    };
  },
  "slow after an API server's restart": ({ sim }) => slowAfterRestarts(sim, 5 * secondMs),
  "clock ahead": ({ connection }) => void (connection.clockAheadMs = 5 * minuteMs),
  "clock behind": ({ connection }) => void (connection.clockAheadMs = -5 * minuteMs),
  offline: (scene) =>
    onceUnderWay(scene, () => scene.connection.cut((1 + scene.random.integer(28)) * minuteMs)),
  asleep: (scene) => onceUnderWay(scene, () => scene.connection.sleep(120 * minuteMs, minuteMs)),
} satisfies Record<string, (scene: Scene) => void>;

/** The state of the runner and of its connection to the cluster. */
export type Condition = keyof typeof arrangements;

/** The first is `perfect`. */
export const conditions = Object.keys(arrangements) as readonly Condition[];

/** It has a random sequence of its own, so that a seed's cluster stays the same. */
export function imposeCondition(sim: SimulatedCluster, condition: Condition, seed: number): void {
  const random = seededRandom(Math.imul(seed + 1, 0x85ebca6b) >>> 0);
  arrangements[condition]({ sim, connection: connectionOf(sim), random });
}

/** Acts up to ten minutes after the first backup has begun. */
function onceUnderWay({ sim, connection, random }: Scene, act: () => void): void {
  connection.disturb = ({ name }) => {
    if (name !== "etcdSnapshot") return undefined;
    connection.disturb = undefined;
    sim.clock.after(random.integer(10 * minuteMs), act);
    return undefined;
  };
}

/** Delays every Kubernetes request for a quarter of an hour after an API server has started. */
export function slowAfterRestarts(sim: SimulatedCluster, delayMs: number): void {
  const wasServing = new Map<string, boolean>();
  let slowUntil = 0;
  addOperator(sim, () => {
    for (const { name, isUp, staticPods } of sim.nodes.values()) {
      const serves = isUp && staticPods.get("kube-apiserver")?.isReady === true;
      if (serves && wasServing.get(name) === false) slowUntil = sim.clock.now() + 15 * minuteMs;
      wasServing.set(name, serves);
    }
  });
  connectionOf(sim).disturb = ({ api }) =>
    api === "kubernetes" && sim.clock.now() < slowUntil ? { delayMs } : undefined;
}
