import { reconcileAfter } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { ContainerRuns, SimulatedCluster, SimulatedNode } from "../types";
import { backoffMs } from "./crash-loops";
import { isPodReady } from "./read-objects";

/** What a container does after one start, in seconds. By default it is ready at once, and runs for good. */
export interface ContainerBehavior {
  readonly readyAfter?: number;
  readonly unreadyAfter?: number;
  readonly exitsAfter?: number;
}

export interface ContainerStart {
  readonly pod: KubernetesObject;
  readonly node: SimulatedNode;
  /** Since the pod's creation or its node's boot. */
  readonly crashes: number;
}

export interface ContainerProgram {
  readonly selects: (pod: KubernetesObject) => boolean;
  readonly behave?: (start: ContainerStart) => ContainerBehavior;
  /** The time in ContainerCreating. */
  readonly creatingSeconds?: (start: ContainerStart) => number;
  /** The container does not start while this holds. Like the next two, it is evaluated after every change of the cluster. */
  readonly cannotStart?: (start: ContainerStart) => boolean;
  /** Makes a running container exit within this many seconds. */
  readonly exitsIn?: (running: ContainerStart) => number | false;
  readonly failsProbe?: (running: ContainerStart) => boolean;
}

interface Life extends ContainerRuns {
  /** The crashes that count for the backoff. */
  streak: number;
  readyAt: number;
  unreadyAt: number;
  exitsAt: number;
  failingSince?: number | undefined;
}

interface InstalledProgram extends ContainerProgram {
  readonly lives: Map<string, Life>;
}

const programs = new WeakMap<SimulatedCluster, readonly InstalledProgram[]>();

/** The kubelet resets the backoff of a container that has run this long. */
const backoffResetMs = 600_000;

/** Lets a test decide what the selected pods do at each start. Returns a function that kills their running containers. */
export function programContainers(sim: SimulatedCluster, program: ContainerProgram): () => void {
  const lives = new Map<string, Life>();
  programs.set(sim, [...(programs.get(sim) ?? []), { ...program, lives }]);
  reconcileAfter(sim, 1);
  return () => {
    for (const life of lives.values()) life.exitsAt = Math.min(life.exitsAt, sim.clock.now());
    reconcileAfter(sim, 1);
  };
}

/** Like `advanceRuns`, for a pod that a program selects. */
export function advanceProgram(
  sim: SimulatedCluster,
  node: SimulatedNode,
  pod: KubernetesObject,
  firstStart: number,
): ContainerRuns | undefined {
  const program = programs.get(sim)?.find(({ selects }) => selects(pod));
  const now = sim.clock.now();
  if (program === undefined || now < firstStart) return undefined;
  const life = currentLife(sim, program, { pod, node, crashes: 0 });
  if (life.restartsAt === undefined && now >= life.exitsAt) exit(sim, life);
  const container = { pod, node, crashes: life.crashes };
  const isDue = life.restartsAt !== undefined && now >= life.restartsAt;
  if (isDue && program.cannotStart?.(container) !== true)
    start(sim, life, program.behave?.(container) ?? {});
  if (life.restartsAt === undefined) advanceRunning(sim, program, life, container);
  const unreadyAt = Math.min(life.unreadyAt, (life.failingSince ?? Infinity) + probeFailureMs);
  life.failsProbe = now < life.readyAt || now >= unreadyAt;
  return life;
}

/** By default, a probe fails three times, 10 s apart, before its pod is unready. */
const probeFailureMs = 25_000;

function advanceRunning(
  sim: SimulatedCluster,
  program: ContainerProgram,
  life: Life,
  container: ContainerStart,
): void {
  const now = sim.clock.now();
  const seconds = program.exitsIn?.(container) ?? false;
  if (seconds !== false && now + seconds * 1_000 < life.exitsAt)
    life.exitsAt = wakeAfter(sim, seconds);
  if (!program.failsProbe?.(container)) life.failingSince = undefined;
  else if (life.failingSince === undefined) {
    life.failingSince = isPodReady(container.pod) ? now : -Infinity;
    reconcileAfter(sim, probeFailureMs);
  }
}

function currentLife(sim: SimulatedCluster, program: InstalledProgram, at: ContainerStart): Life {
  const uid = at.pod.metadata.uid ?? "";
  const known = program.lives.get(uid);
  if (known?.bootId === at.node.bootId) return known;
  const now = sim.clock.now();
  const life: Life = {
    bootId: at.node.bootId,
    restartCount: known?.restartCount ?? 0,
    startedAt: now,
    restartsAt: wakeAfter(sim, program.creatingSeconds?.(at) ?? 0),
    crashes: 0,
    streak: 0,
    readyAt: Infinity,
    unreadyAt: Infinity,
    exitsAt: Infinity,
    ...(known && { lastRun: { startedAt: known.startedAt, finishedAt: now } }),
  };
  program.lives.set(uid, life);
  return life;
}

function exit(sim: SimulatedCluster, life: Life): void {
  const now = sim.clock.now();
  life.crashes += 1;
  life.streak = now - life.startedAt >= backoffResetMs ? 1 : life.streak + 1;
  life.lastRun = { startedAt: life.startedAt, finishedAt: now };
  life.restartsAt = wakeAfter(sim, Math.max(1, backoffMs(life.streak) / 1_000));
}

function start(sim: SimulatedCluster, life: Life, behavior: ContainerBehavior): void {
  if (life.lastRun !== undefined) life.restartCount += 1;
  life.startedAt = sim.clock.now();
  life.restartsAt = undefined;
  life.readyAt = wakeAfter(sim, behavior.readyAfter ?? 0);
  life.unreadyAt = wakeAfter(sim, behavior.unreadyAfter ?? Infinity);
  life.exitsAt = wakeAfter(sim, behavior.exitsAfter ?? Infinity);
}

/** Returns that time. */
function wakeAfter(sim: SimulatedCluster, seconds: number): number {
  if (seconds > 0 && seconds < Infinity) reconcileAfter(sim, seconds * 1_000);
  return sim.clock.now() + seconds * 1_000;
}
