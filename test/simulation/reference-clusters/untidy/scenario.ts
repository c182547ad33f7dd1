import { type Random, seededRandom } from "../../../../simulator/cluster/seeded-random";
import { choose, happens, oneOf } from "../../scenario/choose";
import { type Condition, conditions } from "../../connection/conditions";
import { largeShape } from "../../scores/large-cluster";
import { drawApart, lagSeconds, sharedOptions } from "../../scores/options";

export const [secondMs, minuteMs, hourMs] = [1_000, 60_000, 3_600_000];

const workloads = [
  "one pod",
  "single replica",
  "single replica with Recreate",
  "Deployment",
  "StatefulSet",
  "DaemonSet",
  "workloads with a shared dependency",
] as const;
const others = ["storage", "backup", "unchanged node", "another writer"] as const;
const symptoms = ["unready", "crashing", "unable to start", "slow", "without room"] as const;
const schedules = [
  "for days",
  "once",
  "periodically",
  "after every restart",
  "long after a cancelled job",
] as const;

/** Something that goes wrong in a cluster, whichever versions it runs. */
export interface Disturbance {
  readonly who: (typeof workloads | typeof others)[number];
  /** Like `isPinned`, it applies only to workloads. */
  readonly what: (typeof symptoms)[number];
  readonly isPinned?: boolean;
  readonly when: (typeof schedules)[number];
  readonly lengthMs: number;
  /** When it begins, counted from the start of the first job. */
  readonly atMs?: number;
  /** The time between two occurrences of a periodic one. */
  readonly pauseMs?: number;
}

export const running = { talosVersion: "1.13.0", kubernetesVersion: "1.34.1" };

export const requests = {
  Talos: { ...running, talosVersion: "1.13.9" },
  Kubernetes: { ...running, kubernetesVersion: "1.34.3" },
  both: { talosVersion: "1.13.9", kubernetesVersion: "1.34.3" },
  "both, with a minor": { talosVersion: "1.13.9", kubernetesVersion: "1.35.1" },
};

const pinnedWorkloads = [
  "pod on a replicated volume",
  "database on local volumes",
  "database on replicated volumes, next to a pinned pod",
] as const;

export type Pinned = (typeof pinnedWorkloads)[number];

/** A machine that begins to fail by itself, some time after its first change. */
export interface FaultyNode {
  readonly fault: (typeof nodeFaults)[number];
  /** Selects the node. */
  readonly index: number;
  readonly afterMs: number;
  readonly lengthMs: number;
  /** The time from each boot until it fails again. */
  readonly uptimeMs: number;
}

const nodeFaults = ["bad power supply", "full disk"] as const;

export const untidyOptions = [...sharedOptions, "faulty-node"] as const;

export type UntidyOption = (typeof untidyOptions)[number];

/** An upgrade to healthy releases. */
export interface UntidyScenario {
  /** The name of a reference cluster, or a shape such as `3+0` for one without add-ons. */
  readonly cluster: string;
  readonly request: keyof typeof requests;
  readonly healthChecks?: "none" | "the manual's" | "tuppr's";
  readonly disturbances: readonly Disturbance[];
  /** What a cluster without add-ons runs that cannot simply move. Default: nothing. */
  readonly pinned?: Pinned | undefined;
  /** Default: a perfect connection. */
  readonly connection?: { readonly condition: Condition; readonly seed: number };
  /** For how long controllers do nothing after a pod is deleted. Default: 0. */
  readonly lagSeconds?: number;
  readonly faultyNode?: FaultyNode;
}

const largeHopMinutes = 25;

/** New choices are drawn last, so that a seed keeps its meaning. The options apply only on request. */
export function drawUntidyScenario(
  seed: number,
  options: readonly UntidyOption[] = [],
): UntidyScenario {
  const random = seededRandom(Math.imul(seed, 0x9e3779b1) >>> 0);
  // With the minutes that one hop takes. Large clusters are drawn less often, because they are slow to simulate.
  const [cluster, hopMinutes] = choose<[string, number]>(random, [
    [8, ["single node", 4]],
    [3, ["three control planes", 12]],
    [2, ["3+3 with Rook", 20]],
    [1, ["cloud 3+6", 25]],
    [2, ["boards", 15]],
    [14, ["3+0", 7]],
    [10, ["1+2", 7]],
  ]);
  const request = oneOf(random, Object.keys(requests) as UntidyScenario["request"][]);
  const isLarge = options.includes("large");
  const runMs =
    (isLarge ? largeHopMinutes : hopMinutes) * minuteMs * (request.startsWith("both") ? 2 : 1);
  const healthChecks = oneOf(random, ["none", "none", "the manual's", "tuppr's"] as const);
  const disturbances = Array.from({ length: 1 + random.integer(3) }, () =>
    drawDisturbance(random, runMs),
  );
  const condition = oneOf(random, conditions.slice(1));
  const hasPinned = /^\d\+\d$/.test(cluster) && happens(random, 20);
  const pinned = hasPinned ? oneOf(random, pinnedWorkloads) : undefined;
  return {
    cluster: isLarge ? largeShape : cluster,
    ...{ request, healthChecks, disturbances, pinned },
    ...(options.includes("condition") && { connection: { condition, seed } }),
    ...(options.includes("lag") && { lagSeconds: drawApart(seed, "lag", lagSeconds.slice(1)) }),
    ...(options.includes("faulty-node") && { faultyNode: drawFaultyNode(random) }),
  };
}

function drawFaultyNode(random: Random): FaultyNode {
  return {
    fault: oneOf(random, nodeFaults),
    index: random.integer(60),
    afterMs: between(random, minuteMs, 10 * minuteMs),
    lengthMs: between(random, 10 * minuteMs, 3 * hourMs),
    uptimeMs: between(random, 3 * minuteMs, 30 * minuteMs),
  };
}

function drawDisturbance(random: Random, runMs: number): Disturbance {
  const when = oneOf(random, schedules);
  const isRecurring = when === "periodically" || when === "after every restart";
  const lengthMs = between(random, 30 * secondMs, isRecurring ? 30 * minuteMs : 3 * hourMs);
  return {
    who: oneOf(random, [...workloads, ...others]),
    what: oneOf(random, symptoms),
    isPinned: happens(random, 30),
    when,
    lengthMs,
    atMs: random.integer(runMs),
    pauseMs: between(random, 3 * lengthMs, 2 * hourMs),
  };
}

/** Each order of magnitude is equally likely. */
function between(random: Random, least: number, most: number): number {
  return Math.round(least * (most / least) ** (random.integer(1_000_000) / 1_000_000));
}
