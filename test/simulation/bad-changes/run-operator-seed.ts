import assert from "node:assert/strict";
import { operations } from "../../../simulator/cluster/operations";
import { type Random, seededRandom } from "../../../simulator/cluster/seeded-random";
import type { SimulatedNode } from "../../../simulator/cluster/types";
import { existingStack, type Stack, versions } from "../cases/existing-stack";
import { happens, oneOf } from "../scenario/choose";
import type { JobResult } from "../simulated-stack";
import { breakages, cordonedNodes, hasBadSetting } from "./breakages";
import { watchSafety } from "./invariants";
import { byHand } from "./operator";
import {
  type Action,
  actions,
  type BadChange,
  immediateActions,
  type Situation,
} from "./operator-actions";

const [minuteMs, hourMs] = [60_000, 3_600_000];
const kinds = ["version", "configuration"] as const;
const roles = ["worker", "controlplane"] as const;
const betweenJobs = Object.keys(actions) as readonly Action[];
const duringJobs = Object.keys(immediateActions) as readonly Action[];

/** The events that a set of seeds must reach. */
export const operatorEvents: readonly string[] = [
  ...kinds.flatMap((kind) => roles.map((role) => `a bad ${kind} on a ${role}`)),
  ...betweenJobs.map((action) => `${action} between jobs`),
  ...duringJobs.map((action) => `${action} during a job`),
  "killed",
];

/**
 * An hourly job meets a change that breaks nodes, and may be killed, while an operator and an autoscaler act during and
 * between the jobs. Returns the events and the jobs' results.
 */
export async function runOperatorSeed(seed: number): Promise<readonly string[]> {
  const random = seededRandom(Math.imul(seed, 0x9e3779b1));
  const situation = await arrange(seed, random);
  const { stack, request, change, arrivals } = situation;
  const checker = watchSafety(stack);
  const events = [`a bad ${change.kind} on a ${change.role}`];
  const scenario = () => `seed ${seed}: ${events.join(", ")}`;
  // After a rollback by request, requesting the failed version is a new attempt (docs/troubleshooting.md, "Roll back").
  // A DaemonSet that recovers after an automatic rollback earns the version a second one.
  let attempts = change.kind === "version" && request["rollbackOnFailure"] ? 2 : 1;
  const isInstalled = (): boolean => nodesOf(stack, change.role).some(change.affects);
  const act = async (action: Action, when: string): Promise<void> => {
    if (events.some((event) => event.startsWith(action))) return;
    const isRevert = action === "revert the request for one job" && change.kind === "version";
    // The request also ends an upgrade that has its second try left.
    const mayRollBack =
      isRevert && (request["rollbackOnFailure"] ? arrivals.length === 1 : isInstalled());
    if (await actions[action](situation)) events.push(`${action} ${when}`);
    if (mayRollBack && !isInstalled()) attempts += 1;
  };

  // A version is not rejected if its node leaves before any run has seen it fail.
  let isUnseen = false;
  let isFirstJob = true;
  const duringFirstJob = (work: () => unknown): void => {
    const delayMs = minuteMs + random.integer(7 * minuteMs);
    stack.at("down", 1, () => stack.clock.after(delayMs, () => isFirstJob && work()));
  };
  if (happens(random, 60)) duringFirstJob(() => act(oneOf(random, duringJobs), "during a job"));
  if (happens(random, 40)) duringFirstJob(stack.kill);
  for (let job = 0; job < 4; job += 1) {
    events.push((await stack.up(request)).code ?? "");
    isFirstJob = false;
    await act(oneOf(random, betweenJobs), "between jobs");
    await stack.wait(hourMs);
    if (job === 0) isUnseen = events.includes("killed") && hasLeftWithVersion(situation);
  }
  // Neither a further node, nor the same one again.
  assert.ok(arrivals.length >= 1 && arrivals.length <= attempts + Number(isUnseen), scenario());

  await removeCause(situation);
  const { code, text } = await acceptAndFinish(situation);
  const ending = `${scenario()}, ${code}\n${text}`;
  assert.ok(code === "done" || code === "same", ending);
  for (const node of nodesOf(stack, change.role)) {
    if (change.kind === "version") assert.ok(change.affects(node), ending);
    else assert.ok(!change.affects(node) && correction.test(node.machineConfig), ending);
  }
  assert.deepEqual(cordonedNodes(stack), [], ending);
  assert.deepEqual(checker.finish(), [], ending);
  return events;
}

const settings = {
  worker: {
    path: ["machine", "kubelet", "extraConfig", "featureGates"],
    bad: { NoSuchGate: true },
    good: { GracefulNodeShutdown: true },
  },
  controlplane: {
    path: ["cluster", "etcd", "extraArgs"],
    bad: { "no-such-flag": "true" },
    good: { "election-timeout": "2000" },
  },
};
const correction = /GracefulNodeShutdown|election-timeout/;

async function arrange(seed: number, random: Random): Promise<Situation> {
  const workloads = [{ namespace: "default", name: "web", replicas: 3, minAvailable: 1 }];
  const stack = await existingStack({ seed, workers: 3, workloads });
  const originals = new Map([...stack.sim.nodes].map(([name, node]) => [name, { ...node }]));
  const [kind, role] = [oneOf(random, kinds), oneOf(random, roles)];
  const names = () => nodesOf(stack, role).map(({ name }) => name);
  const request: Record<string, unknown> = {
    rollbackOnFailure: happens(random, 60),
    timeouts: { verifySeconds: 180, recoverySeconds: 180, healthSeconds: 60, nodeSeconds: 600 },
  };
  let change: BadChange;
  if (kind === "version") {
    const breakage = breakages["a DaemonSet crashes"];
    Object.assign(request, breakage.arrange(stack));
    if (role === "worker")
      request["overrides"] = [
        { nodes: stack.names.slice(0, 3), talosVersion: versions.talosVersion },
      ];
    change = { kind, role, affects: breakage.affects, stageCorrection: () => stack.stage(names()) };
  } else {
    const { path, bad, good } = settings[role];
    stack.stage(names(), path, bad);
    request["rebootIfStaged"] = true;
    change = {
      kind,
      role,
      affects: hasBadSetting,
      stageCorrection: () => stack.stage(names(), path, good),
    };
  }
  await stack.wait(minuteMs);
  return { stack, request, change, originals, arrivals: watchArrivals(stack, change) };
}

function hasLeftWithVersion({ stack, change, arrivals }: Situation): boolean {
  const departed = arrivals.filter((node) => stack.sim.nodes.get(node.name) !== node);
  return change.kind === "version" && departed.some(change.affects);
}

function nodesOf({ sim }: Stack, role: SimulatedNode["role"]): readonly SimulatedNode[] {
  return [...sim.nodes.values()].filter((node) => node.role === role);
}

function watchArrivals({ sim }: Stack, { affects }: BadChange): readonly SimulatedNode[] {
  const arrivals: SimulatedNode[] = [];
  const wasAffected = new Map<SimulatedNode, boolean>();
  sim.listeners.add(() => {
    for (const node of sim.nodes.values()) {
      const isAffected = affects(node);
      if (isAffected && wasAffected.get(node) === false) arrivals.push(node);
      wasAffected.set(node, isAffected);
    }
  });
  return arrivals;
}

/** What has crashed starts again with its node. */
async function removeCause({ stack, change }: Situation): Promise<void> {
  if (change.kind === "version") stack.sim.defects.clear();
  else change.stageCorrection();
  for (const node of [...stack.sim.nodes.values()].filter(change.affects))
    byHand(stack, () => operations.reboot(stack.sim, node, "default"));
  await stack.wait(hourMs);
}

/** The first job may only release a node or end a rollback. The last has the entries of `allow` that the second printed. */
async function acceptAndFinish({ stack, request, change }: Situation): Promise<JobResult> {
  await stack.up(request);
  const { text } = await stack.up(request);
  // A corrected configuration must need no entry. One that was rolled back with a version is held with it.
  const entry =
    change.kind === "version"
      ? /retry-(?:fallback|configuration):[\w.-]*\w/g
      : /retry-fallback:[\w.-]*\w/g;
  const allow = [...new Set(text.match(entry))];
  return stack.up({ ...request, allow });
}
