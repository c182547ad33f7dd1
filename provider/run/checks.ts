import { UpgradeError } from "../errors/upgrade-error";
import { steadinessOf } from "../model/etcd";
import { isSameMachine, type Node } from "../model/node";
import type { ClusterSnapshot } from "../model/snapshot";
import type { Version } from "../model/version";
import {
  type Check,
  type Expectation,
  failuresOf,
  type NamedResult,
  remedyOf,
  runChecks,
} from "../verify/check";
import { waitFor } from "../verify/wait-for";
import { runHealthChecks, type Closed, nameOfCheck } from "../health-checks/run-health-checks";
import { warmUpMs } from "../health-checks/prometheus";
import type { HealthCheck } from "../model/request";
import type { RunState } from "./run-state";
import { stopError } from "./stopping";

/** Between two looks that are to pass in a row, in milliseconds. */
export const checkIntervalMs = 5_000;

export const checkPasses = 2;

interface AwaitedChecks {
  /** The node it is about, where it is about one. */
  readonly node?: string;
  /** What the checks prove together, such as `the cluster to be healthy`. */
  readonly what: string;
  readonly checks: readonly Check[];
  readonly deadlineMs: number;
  /** Ends the wait with an error, asked before each look; by default nothing does. */
  readonly interruption?: () => UpgradeError | undefined;
  /** Wanted in a row, all under the same etcd leader in the same term; 2 by default, since a cluster may flap. */
  readonly consecutivePasses?: number;
}

/**
 * Observes the cluster again and again until all the checks pass.
 *
 * @throws UpgradeError CHECKS_FAILED with every reason, and that of the interruption.
 */
export async function waitForChecks(run: RunState, awaited: AwaitedChecks): Promise<void> {
  await waitForResults(run, awaited);
}

/** The same, and gives what came of each check: passed, or skipped with the reason. */
export async function waitForResults(
  run: RunState,
  awaited: AwaitedChecks,
): Promise<readonly NamedResult[]> {
  const result = await waitFor<Checked>(run.ports, {
    node: awaited.node,
    what: awaited.what,
    deadlineMs: awaited.deadlineMs,
    intervalMs: checkIntervalMs,
    consecutivePasses: awaited.consecutivePasses ?? checkPasses,
    sameIn: ({ steadiness }) => steadiness,
    ...(awaited.interruption === undefined ? {} : { interruption: awaited.interruption }),
    look: async () => {
      const look = await checkNow(run, awaited.checks);
      const failures = failuresOf(look.results);
      if (failures.length === 0) return { kind: "passed", value: look };
      return { kind: "waiting", reason: failures.join("; "), remedy: remedyOf(look.results) };
    },
  });
  if (result.kind === "passed") return result.value.results;
  throw new UpgradeError("CHECKS_FAILED", {
    values: {
      what: awaited.what,
      node: awaited.node ?? "",
      reasons: result.lastAnswer,
      remedy: result.remedy,
    },
  });
}

/** What checks say of the cluster as one look found it. */
interface Checked {
  readonly results: readonly NamedResult[];
  /** Who leads etcd, in which term. */
  readonly steadiness: string;
}

type CheckNow = () => Promise<Checked>;

const sharedChecks = new WeakMap<RunState, Map<readonly Check[], CheckNow>>();

/**
 * Observes the cluster and runs the checks on it. Nodes that are upgraded together share the answer, unless
 * it was begun before they asked. Throws PortError and UpgradeError of the observation.
 */
export function checkNow(run: RunState, checks: readonly Check[]): Promise<Checked> {
  const looks = sharedChecks.get(run) ?? new Map<readonly Check[], CheckNow>();
  sharedChecks.set(run, looks);
  const look = looks.get(checks) ?? oneAtATime(() => checkOnce(run, checks));
  looks.set(checks, look);
  return look();
}

async function checkOnce(run: RunState, checks: readonly Check[]): Promise<Checked> {
  const awayAtFirst = [...run.record.inFlight];
  const snapshot = await run.observe();
  const { talos, kubernetes } = run.ports;
  const expected = expectationOf(run, snapshot);
  // A node whose upgrade ended during the look may have been seen before its end.
  const inFlight = new Set([...expected.inFlight, ...awayAtFirst]);
  const subject = { snapshot, expected: { ...expected, inFlight }, talos, kubernetes };
  return { results: await runChecks(checks, subject), steadiness: steadinessOf(snapshot.etcd) };
}

/**
 * Has one call run at a time. Those who ask meanwhile share the next one, so that no answer is older than its
 * question.
 */
export function oneAtATime<T>(look: () => Promise<T>): () => Promise<T> {
  let running: Promise<void> | undefined;
  let next: Promise<T> | undefined;
  const begin = (): Promise<T> => {
    const answer = look();
    const ended = answer.then(
      () => undefined,
      () => undefined,
    );
    running = ended.then(() => {
      running = undefined;
    });
    return answer;
  };
  return () => {
    if (next !== undefined) return next;
    if (running === undefined) return begin();
    next = running.then(() => {
      next = undefined;
      return begin();
    });
    return next;
  };
}

/**
 * What the cluster should look like now: what the run has done, and everything else as it was. A worker that
 * was taken out is not missed, a control-plane node is. Machines that joined count from the next plan on.
 */
export function expectationOf(run: RunState, now: ClusterSnapshot = run.snapshot): Expectation {
  return {
    before: stillThere(run.before, now),
    talosVersions: run.record.upgraded,
    schematics: run.record.schematics,
    leftBoots: run.record.leftBoots,
    extensionsMayGo: run.request.allow.includes("generic-image"),
    // A replacement also applies to every later version, so the last upgrade lists them all.
    replacedExtensions: run.record.begun.findLast((change) => "image" in change)
      ?.replacedExtensions,
    kubernetesVersion: run.record.kubernetesVersion ?? requestedIfReached(run),
    inFlight: withStrangers(run.record.inFlight, run.snapshot, now),
  };
}

/** Where no hop of Kubernetes is left, all of it runs the requested version. */
function requestedIfReached({ planned, request }: RunState): Version | undefined {
  const isMoving = planned.plan.hops.some(({ kind }) => kind === "kubernetes");
  return isMoving ? undefined : request.kubernetesVersion;
}

function stillThere(before: ClusterSnapshot, now: ClusterSnapshot): ClusterSnapshot {
  const nodes = nodesByName(now);
  const unreadable = new Set(now.unreadable.map(({ name }) => name));
  const isThere = (node: Node): boolean => {
    const found = nodes.get(node.name);
    if (found !== undefined) return isSameMachine(found, node);
    return unreadable.has(node.name) || node.role === "controlplane";
  };
  return before.nodes.every(isThere) ? before : { ...before, nodes: before.nodes.filter(isThere) };
}

function withStrangers(
  inFlight: ReadonlySet<string>,
  known: ClusterSnapshot,
  now: ClusterSnapshot,
): ReadonlySet<string> {
  if (known === now) return inFlight;
  const nodes = nodesByName(known);
  const unreadable = new Set(known.unreadable.map(({ name }) => name));
  const strangers = [
    ...now.nodes.filter((node) => {
      const last = nodes.get(node.name);
      return last === undefined ? !unreadable.has(node.name) : !isSameMachine(last, node);
    }),
    ...now.unreadable.filter(({ name }) => !nodes.has(name) && !unreadable.has(name)),
  ];
  if (strangers.length === 0) return inFlight;
  return new Set([...inFlight, ...strangers.map(({ name }) => name)]);
}

function nodesByName({ nodes }: ClusterSnapshot): ReadonlyMap<string, Node> {
  return new Map(nodes.map((node) => [node.name, node]));
}

// What has only just turned good, such as a quorum, may turn back.
const confirmMs = 10_000;

/** Time for an evicted Prometheus to be scheduled and start. */
const rescheduleMs = 5 * 60_000;

/** What is added to a check's timeout, because the run itself may have restarted the check's Prometheus. */
function graceFor({ monitoring }: Closed, { record }: RunState): number {
  if (monitoring === "warming-up") return rescheduleMs + warmUpMs;
  return monitoring === "unavailable" && record.begun.length > 0 ? rescheduleMs : 0;
}

/** Decides whether a check has failed for too long. A grace period, once granted, lasts for the rest of the wait. */
function timeoutTracker(run: RunState): (failure: Closed, failingMs: number) => boolean {
  const granted = new Map<HealthCheck, number>();
  return (failure, failingMs) => {
    const { check, monitoring } = failure;
    // A Prometheus with a local volume cannot return before its node does.
    const awaitsNode = monitoring === "unavailable" && run.record.inFlight.size > 0;
    const graceMs = Math.max(
      granted.get(check) ?? 0,
      awaitsNode ? failingMs + rescheduleMs : graceFor(failure, run),
    );
    granted.set(check, graceMs);
    return failingMs >= check.timeoutMs + graceMs;
  };
}

/**
 * Waits until the user's health checks have all passed twice in a row. Each has its own time from when it
 * began to fail. `before` names what waits for them, such as `before cp-1 went down`.
 *
 * @throws UpgradeError HEALTH_CHECK_CLOSED with what was found, RUN_STOPPED.
 */
export async function requireOwnChecks(
  run: RunState,
  before: string,
  node?: string,
): Promise<void> {
  const { ports, request, record } = run;
  const checks = request.healthChecks.filter(
    ({ skipAfterHooks }) => !(skipAfterHooks && record.areHooksOpen),
  );
  if (checks.length === 0) return;
  // Since when each fails, of the last two looks: one that passes every now and then goes on failing.
  let last = new Map<HealthCheck, number>();
  let beforeLast = last;
  const isOverdue = timeoutTracker(run);
  const closedError = (closed: readonly Closed[]): UpgradeError =>
    new UpgradeError("HEALTH_CHECK_CLOSED", { values: { before, checks: describe(closed) } });
  await waitFor(ports, {
    ...(node === undefined ? {} : { node }),
    what: "your health checks",
    // Each check has its own time.
    deadlineMs: Infinity,
    intervalMs: confirmMs,
    consecutivePasses: 2,
    passIntervalMs: confirmMs,
    interruption: () => stopError(run, before),
    look: async () => {
      const now = ports.clock.now();
      const closed = await runHealthChecks(checks, {
        ...ports,
        signal: run.stopping.signal,
        detectRestart: true,
      });
      const since = new Map(
        closed.map(({ check }) => [check, last.get(check) ?? beforeLast.get(check) ?? now]),
      );
      [beforeLast, last] = [last, since];
      if (closed.length === 0) return { kind: "passed", value: undefined };
      // What was interrupted tells nothing.
      const stopped = stopError(run, before);
      if (stopped !== undefined) return { kind: "hopeless", error: stopped };
      const overdue = closed.filter((failure) =>
        isOverdue(failure, now - (since.get(failure.check) ?? now)),
      );
      if (overdue.length > 0) return { kind: "hopeless", error: closedError(overdue) };
      return { kind: "waiting", reason: describe(closed) };
    },
  });
}

function describe(closed: readonly Closed[]): string {
  return closed.map(({ check, reason }) => `${nameOfCheck(check)}: ${reason}`).join("; ");
}
