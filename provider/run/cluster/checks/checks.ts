import type { Message } from "../../../errors/message";
import { UpgradeError } from "../../../errors/upgrade-error";
import { warmUpMs } from "../../../health-checks/prometheus";
import {
  describeFailedCheck,
  type FailedCheck,
  logCheckOutput,
  nameOfCheck,
  runHealthChecks,
} from "../../../health-checks/run-health-checks";
import { isPatch } from "../../../model/changes/parts";
import { scopeOf } from "../../../model/changes/patch-traits";
import { leadershipFingerprint } from "../../../model/etcd";
import { schematicIn } from "../../../model/images";
import { getOrCreate } from "../../../model/memoize";
import { isSameMachine, type Node } from "../../../model/node";
import { isOverrulable } from "../../../model/overrulable";
import { hasClusterChanges, isRebootOnly, lastKubernetes } from "../../../model/plan";
import type { HealthCheck } from "../../../model/request";
import type { ClusterSnapshot } from "../../../model/snapshot";
import type { Version } from "../../../model/version";
import type { Focus } from "../../../observe/settled-workers";
import { timeOfDay } from "../../../ports";
import { isRollback } from "../../../state/repair";
import { type Condition, maxPassAgeMs } from "../../../verify/await-conditions";
import {
  type Check,
  type Expectation,
  failedNames,
  failuresOf,
  type NamedResult,
  remedyOf,
  runChecks,
} from "../../../verify/check";
import { checks as allChecks, diagnostics } from "../../../verify/checks";
import { asWaiting, type PollResult, type Wait, waitFor } from "../../../verify/wait-for";
import { overruleCommand, overruledIn, warnOverruled } from "../../job/allow/overruling";
import { unlessComponentFailed } from "../control-plane/failed-components";
import { failingGuards } from "../../job/error-kinds";
import { toleratedChecks } from "../../job/hop/begun-hop";
import { pendingDamage } from "../../job/hop/damage";
import { jobCache, type KnownFacts, type RunState } from "../../job/run-state";
import { ignoringGracefulStops, stopError } from "../../job/stopping";
import { requireConditions } from "../workloads/require-conditions";
import { isTalosLagging } from "../workloads/static-pods";
import { isRecoveringFromReboot } from "../workloads/still-recovering";
import { oneAtATime } from "./shared-observations";
import { allowedSubjects } from "../../../model/allow";
import { dueKubelets } from "../../job/hop/deferred-kubelets";
import { checkClients } from "../../job/check-clients";

/** Time between two polls that must pass consecutively. */
export const checkIntervalMs = 5_000;

export const checkPasses = 2;

/** How often a wait with a focus reads everything live, so that a stale watch cannot make it fail. */
const fullPollMs = 60_000;

interface Polled {
  readonly checks: readonly Check[];
  /** By default every node is read. */
  readonly focus?: Pick<Focus, "isSafetyCheck">;
  /** Talos need not agree yet that the static pods of a rebooted node are ready. */
  readonly toleratesLag?: boolean;
}

type WaitOptions =
  | "node"
  | "what"
  | "deadlineMs"
  | "interruption"
  | "whileWaiting"
  | "whileConfirming"
  | "nextEvent";

interface AwaitedChecks extends Polled, Pick<Wait<Checked>, WaitOptions> {
  /** Required passes in a row, all with the same etcd leader and term. Default: 2, since a cluster may flap. */
  readonly consecutivePasses?: number;
  /** Nothing has changed since the last complete verification, so a recent one counts as the first pass. */
  readonly isRepeated?: boolean;
}

/** Whether etcd was recently seen healthy twice in a row, with this leader and term, and no poll has failed since. */
export function isRecentlyConfirmed(
  { progress, ports }: KnownFacts,
  leaderAndTerm: string,
): boolean {
  const confirmed = progress.health.latest;
  return (
    confirmed?.leaderAndTerm === leaderAndTerm &&
    timeOfDay(ports.clock) - confirmed.at <= maxPassAgeMs
  );
}

/**
 * Polls the cluster until all checks pass, and returns the result of each: passed, or skipped with the reason.
 *
 * @throws UpgradeError CHECKS_FAILED with every reason, or the interruption's error.
 */
export async function waitForChecks(
  run: RunState,
  awaited: AwaitedChecks,
): Promise<readonly NamedResult[]> {
  const { progress } = run;
  const { checks, consecutivePasses = checkPasses, isRepeated = false, ...wait } = awaited;
  // Diagnostics cost a call to several nodes, so a partial observation queries them only once the rest has passed.
  const isStaged = awaited.focus !== undefined && consecutivePasses > 1 && !isRepeated;
  let due = isStaged ? checks.filter((check) => check !== diagnostics) : checks;
  const { clock } = run.ports;
  let fullAt = clock.now();
  const result = await waitFor<Checked>(run.ports, {
    ...wait,
    awaitsResponse: true,
    intervalMs: checkIntervalMs,
    consecutivePasses,
    passedAt: ({ leaderAndTerm }) =>
      isRepeated && progress.health.latest?.isComplete && isRecentlyConfirmed(run, leaderAndTerm)
        ? -Infinity
        : undefined,
    sameIn: ({ leaderAndTerm }) => leaderAndTerm,
    poll: async () => {
      const isFull = clock.now() - fullAt >= fullPollMs;
      if (isFull) fullAt = clock.now();
      const focus = isFull ? undefined : awaited.focus;
      const polled = await unlessComponentFailed(
        run,
        awaited,
        pollChecks(run, { ...awaited, checks: due, focus }),
      );
      if (polled.kind === "passed") due = checks;
      return polled;
    },
  });
  if (result.kind === "passed") {
    const { results, leaderAndTerm } = result.value;
    // The checks skip nodes in flight.
    if (checks === allChecks && consecutivePasses > 1 && progress.nodes.skipped.size === 0)
      progress.health.confirm({ at: timeOfDay(clock), leaderAndTerm, isComplete: true });
    return results;
  }
  const accept = offerToOverrule(run, (await findFailingChecks(run, checks)) ?? []);
  throw checksFailedError(awaited, result.lastReason, result.remedy, accept);
}

/** The names of the checks that fail now. Undefined if the cluster cannot be read. */
export async function findFailingChecks(
  run: RunState,
  checks: readonly Check[],
): Promise<readonly string[] | undefined> {
  const checked = await checkNow(run, checks).catch((error: unknown) => void asWaiting(error));
  return checked && failedNames(checked.results);
}

/** Empty unless one command gets past all of these checks. */
export function offerToOverrule(
  run: Pick<RunState, "hopRecord" | "request">,
  failing: readonly string[],
): Message {
  return failing.length > 0 && failing.every(isOverrulable) ? overruleCommand(run, failing) : "";
}

export function checksFailedError(
  { what, node = "" }: Pick<AwaitedChecks, "what" | "node">,
  reasons: string,
  remedy: Message,
  accept: Message = "",
): UpgradeError {
  return new UpgradeError("CHECKS_FAILED", { values: { what, node, reasons, remedy, accept } });
}

export async function pollChecks(
  run: RunState,
  { checks, focus, toleratesLag = false }: Polled,
): Promise<PollResult<Checked>> {
  const checked = await checkNow(run, checks, focus).catch((error: unknown) => {
    run.progress.health.invalidate();
    throw error;
  });
  const failures = failuresOf(checked.results);
  if (failures.length === 0) return { kind: "passed", value: checked };
  run.progress.health.invalidate();
  const reason = failures.join("; ");
  const lagging = checked.results.flatMap(({ result }) =>
    result.kind === "failed" ? result.laggingNodes : [],
  );
  if (!lagging.every((node) => node !== undefined))
    return { kind: "waiting", reason, remedy: remedyOf(checked.results) };
  const isTolerated =
    toleratesLag &&
    (await Promise.all(lagging.map((node) => isTalosLagging(run, node)))).every(Boolean);
  return { kind: "passed", value: checked, ...(!isTolerated && { lagging: reason }) };
}

/** The check results for one observation of the cluster. */
interface Checked {
  readonly results: readonly NamedResult[];
  /** The etcd leader and term. */
  readonly leaderAndTerm: string;
}

type CheckNow = () => Promise<Checked>;

const sharedChecks = jobCache(() => new Map<string, CheckNow>());

/**
 * Observes the cluster and runs the checks. Nodes that are upgraded in parallel share a result, provided its
 * observation started after their call. Throws the observation's PortError or UpgradeError.
 */
export function checkNow(run: RunState, checks: readonly Check[], focus?: Focus): Promise<Checked> {
  const key = JSON.stringify([checks.map(({ name }) => name), focus]);
  return getOrCreate(sharedChecks(run), key, () =>
    oneAtATime(() => checkOnce(run, checks, focus)),
  )();
}

async function checkOnce(run: RunState, checks: readonly Check[], focus?: Focus): Promise<Checked> {
  const skippedAtStart = [...run.progress.nodes.skipped];
  const outOfServiceAtStart = [...run.progress.nodes.outOfService];
  const snapshot = await run.observe(focus);
  const { talos, kubernetes } = run.ports;
  const expected = expectationOf(run, snapshot);
  // A node whose upgrade finished during the observation may have been read before it finished.
  const inFlight = new Set([...expected.inFlight, ...skippedAtStart]);
  const outOfService = new Set([...run.progress.nodes.outOfService, ...outOfServiceAtStart]);
  const subject = {
    snapshot,
    expected: { ...expected, inFlight, outOfService },
    talos,
    kubernetes,
  };
  const results = await runChecks(checks, subject);
  for (const { name, result } of results) {
    if (result.kind === "skipped" && result.overruledFailure !== undefined)
      warnOverruled(run, name, result.overruledFailure);
  }
  return { results, leaderAndTerm: leadershipFingerprint(snapshot.etcd) };
}

/**
 * The expected state of the cluster: the run's changes applied, and everything else as it was. A removed worker is
 * tolerated, a removed control-plane node is not. Nodes that joined are checked from the next plan on.
 */
export function expectationOf(run: KnownFacts, now: ClusterSnapshot = run.snapshot): Expectation {
  const upgraded = [...run.changes.upgraded];
  const earlier = nodesByName(run.before);
  const schematics = upgraded.flatMap(([node, { image }]) =>
    image === undefined ? [] : [[node, schematicIn(image)] as const],
  );
  return {
    before: withoutRemovedWorkers(withoutRolledBack(run), now),
    talosVersions: new Map(upgraded.map(([node, { to }]) => [node, to])),
    schematics: new Map(schematics.filter(([node, id]) => id !== earlier.get(node)?.schematic?.id)),
    previousBootIds: new Map(upgraded.map(([node, each]) => [node, each.previousBootId])),
    droppedExtensions: allowedSubjects(run.request, "generic-image"),
    // A replacement also applies to every later version, so the last upgrade lists them all.
    replacedExtensions: run.changes.begun
      .filter((change) => "image" in change)
      .findLast((change) => !isRebootOnly(change) && !isPatch(change))?.replacedExtensions,
    kubernetesVersion: run.progress.verification.kubernetesVersion ?? requestedIfReached(run),
    dueKubelets: dueKubelets(run),
    inFlight: withNewNodes(new Set(run.progress.nodes.skipped), run.snapshot, now),
    damage: pendingDamage(run, now),
    overruled: overruledIn(run),
  };
}

/** With no Kubernetes hop left, every component must run the requested version. */
function requestedIfReached({
  planned,
  request,
}: Pick<RunState, "planned" | "request">): Version | undefined {
  const { hops, waiting = [], keptKubernetes } = planned.plan;
  const [next] = hops;
  const deferred = next?.kind === "talos" ? lastKubernetes(next.changes) : undefined;
  if (deferred !== undefined) return deferred;
  const isMoving = [...hops, ...waiting].some(({ kind }) => kind === "kubernetes");
  return isMoving || keptKubernetes !== undefined ? undefined : request.kubernetesVersion;
}

/** A run that finishes a rollback has begun with the system that failed. */
function withoutRolledBack({
  before,
  changes,
}: Pick<RunState, "before" | "changes">): ClusterSnapshot {
  const nodes = before.nodes.filter(({ name }) => !changes.upgraded.get(name)?.isRolledBack);
  return nodes.length === before.nodes.length ? before : { ...before, nodes };
}

function withoutRemovedWorkers(before: ClusterSnapshot, now: ClusterSnapshot): ClusterSnapshot {
  const nodes = nodesByName(now);
  const unreadable = new Set(now.unreadable.map(({ name }) => name));
  const isThere = (node: Node): boolean => {
    const found = nodes.get(node.name);
    if (found !== undefined) return isSameMachine(found, node);
    return unreadable.has(node.name) || node.role === "controlplane";
  };
  return before.nodes.every(isThere) ? before : { ...before, nodes: before.nodes.filter(isThere) };
}

function withNewNodes(
  inFlight: ReadonlySet<string>,
  known: ClusterSnapshot,
  now: ClusterSnapshot,
): ReadonlySet<string> {
  if (known === now) return inFlight;
  const nodes = nodesByName(known);
  const unreadable = new Set(known.unreadable.map(({ name }) => name));
  const newNodes = [
    ...now.nodes.filter((node) => {
      const last = nodes.get(node.name);
      return last === undefined ? !unreadable.has(node.name) : !isSameMachine(last, node);
    }),
    ...now.unreadable.filter(({ name }) => !nodes.has(name) && !unreadable.has(name)),
  ];
  if (newNodes.length === 0) return inFlight;
  return new Set([...inFlight, ...newNodes.map(({ name }) => name)]);
}

function nodesByName({ nodes }: ClusterSnapshot): ReadonlyMap<string, Node> {
  return new Map(nodes.map((node) => [node.name, node]));
}

// Something that has only just recovered, such as a quorum, may fail again.
const confirmMs = 10_000;

/** Time for an evicted Prometheus to be scheduled and start. */
const rescheduleMs = 5 * 60_000;

/** What is added to a check's timeout, because the run itself may have restarted the check's Prometheus. */
function graceFor({ monitoring }: FailedCheck, { changes }: Pick<RunState, "changes">): number {
  if (monitoring === "warming-up") return rescheduleMs + warmUpMs;
  return monitoring === "unavailable" && changes.begun.length > 0 ? rescheduleMs : 0;
}

/** Decides whether a check has failed for too long. A grace period, once granted, lasts for the rest of the wait. */
function timeoutTracker(
  run: Pick<RunState, "changes" | "progress">,
): (failure: FailedCheck, failingMs: number) => boolean {
  const granted = new Map<HealthCheck, number>();
  return (failure, failingMs) => {
    const { check, monitoring } = failure;
    // A Prometheus with a local volume cannot return before its node does.
    const awaitsNode = monitoring === "unavailable" && run.progress.nodes.inFlight.size > 0;
    const graceMs = Math.max(
      granted.get(check) ?? 0,
      awaitsNode ? failingMs + rescheduleMs : graceFor(failure, run),
    );
    granted.set(check, graceMs);
    return failingMs >= check.timeoutMs + graceMs;
  };
}

/**
 * Waits until all of the user's health checks pass: twice in a row after a failure, and at the end. Each check's timeout counts
 * from its first failure, once storage and operators have recovered. `before` names the operation that is waiting,
 * such as `before cp-1 went down`.
 *
 * @throws UpgradeError HEALTH_CHECK_CLOSED with the failures, RUN_STOPPED.
 */
export async function requireHealthChecks(run: RunState, before: string): Promise<void> {
  const condition = await healthChecksPass(run, before);
  if (condition !== undefined) await requireConditions(run, [condition], { before });
}

/** Like `requireHealthChecks`, to verify a change: without the checks that only guard the next one, and past a graceful stop. */
export function requireChecksOfChange(run: RunState, when: string): Promise<void> {
  const healthChecks = run.request.healthChecks.filter(({ guardOnly }) => guardOnly !== true);
  return requireHealthChecks(
    { ...ignoringGracefulStops(run), request: { ...run.request, healthChecks } },
    when,
  );
}

/** The condition of `requireHealthChecks`; undefined if no check applies. */
export async function healthChecksPass(
  run: RunState,
  before: string,
  node?: string,
  excused: ReadonlySet<HealthCheck> = new Set(),
): Promise<Condition | undefined> {
  const { ports, request, progress } = run;
  const tolerated = await toleratedChecks(run);
  // Between two nodes a new version gives even these their time: they may also guard data that is being rebuilt.
  const waitsForAll = node !== undefined && hasChangedNode(run) && !isRollback(run.plannedHop);
  let checks = request.healthChecks
    .filter(({ skipAfterHooks }) => !(skipAfterHooks && progress.areHooksOpen))
    .filter((check) => !excused.has(check))
    .filter((check) => waitsForAll || !tolerated.includes(check));
  if (checks.length === 0) return undefined;
  // When each check started failing, kept for two polls so that a flapping check still counts as failing.
  let last = new Map<HealthCheck, number>();
  let beforeLast = last;
  const isLastWait =
    !hasClusterChanges(run.planned.plan) && !progress.verification.isPending("kubernetes");
  // Earlier waits are confirmed by the next one. The last confirms the verification of a Kubernetes hop.
  let needsConfirmation = isLastWait && run.plannedHop?.kind !== "kubernetes";
  const isOverdue = timeoutTracker(run);
  const failedError = (failed: readonly FailedCheck[]): UpgradeError =>
    new UpgradeError("HEALTH_CHECK_CLOSED", {
      values: {
        before,
        checks: describe(failed),
        failingChecks: failed.map(({ check }) => nameOfCheck(check)).join(),
      },
      ...(failed.every(({ check }) => check.guardOnly) && { cause: failingGuards }),
    });
  return {
    what: "your health checks",
    intervalMs: confirmMs,
    confirmMs: isLastWait ? checkIntervalMs : confirmMs,
    probe: async ({ blockedMs: now }) => {
      const failed = await runHealthChecks(checks, {
        ...checkClients(run),
        detectRestart: true,
      });
      const since = new Map(
        failed.map(({ check }) => [check, last.get(check) ?? beforeLast.get(check) ?? now]),
      );
      [beforeLast, last] = [last, since];
      if (failed.length === 0) return { kind: "passed", isConfirmed: !needsConfirmation };
      needsConfirmation = true;
      // The failure of an interrupted check is meaningless.
      const stopped = stopError(run, before);
      if (stopped !== undefined) return { kind: "failed", error: stopped };
      // Before a node goes down, its other conditions wait for the same.
      if (node === undefined && now < request.drain.waitMs && (await isRecoveringFromReboot(run)))
        for (const check of since.keys()) since.set(check, now);
      const overdue = failed.filter((failure) =>
        isOverdue(failure, now - (since.get(failure.check) ?? now)),
      );
      logCheckOutput(overdue, ports.reporter);
      const fatal = overdue.filter(({ check }) => !tolerated.includes(check));
      if (fatal.length > 0) return { kind: "failed", error: failedError(fatal) };
      checks = checks.filter((check) => overdue.every((failure) => failure.check !== check));
      return { kind: "waiting", reason: describe(failed) };
    },
  };
}

/** The control plane of a Kubernetes hop does not count, so that the first kubelet is treated as the first node. */
function hasChangedNode({ changes }: Pick<RunState, "changes">): boolean {
  return changes.begun.some((change) =>
    isPatch(change) ? scopeOf(change.part) === "node" : "node" in change,
  );
}

function describe(failed: readonly FailedCheck[]): string {
  return failed.map(describeFailedCheck).join("; ");
}
