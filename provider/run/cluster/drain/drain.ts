import { knownAddOns } from "../../../add-ons/catalogue";
import { findAdvice, findPodRule, willFinish } from "../../../add-ons/match";
import {
  type Assessment,
  isOvercome,
  obstaclesOfKind,
  unforcedObstacles,
} from "../../../disruption/assess-node";
import {
  isDeniedByWebhook,
  mustAwaitMember,
  refusingPdbs,
  type Removal,
} from "../../../disruption/force-drain";
import { hasMigrationTarget, leavesByMigrating } from "../../../disruption/migrations";
import { describeBlockingPdb } from "../../../disruption/pdb-advice";
import { statusLagMs } from "../../../disruption/pdb-outlook";
import { readPodOwners } from "../../../disruption/pod-owners";
import { hasClients, type VolumeClients } from "../../../disruption/volume-servers";
import { type FailClosedWebhook, servesWebhook } from "../../../disruption/webhooks";
import { doubleTimeoutCommand } from "../../../errors/commands";
import { UpgradeError } from "../../../errors/upgrade-error";
import { isForced, mayForce, type AllowFields } from "../../../model/allow";
import { type DrainRequest, longestDrainMs, type Request } from "../../../model/request";
import { describeDuration, listed, nameOf } from "../../../model/text";
import {
  type EvictionResult,
  type KubernetesApi,
  type KubernetesNodeFacts,
  type PdbFacts,
  PortError,
  type Ports,
} from "../../../ports";
import { isCoveredBy } from "../../../ports/inspection";
import { watched } from "../../../ports/requests";
import {
  asWaiting,
  callFailedError,
  type PollResult,
  waitFor,
  withRetry,
} from "../../../verify/wait-for";
import type { PodFacts } from "../../../workloads/pod";
import { workloadName } from "../../../workloads/workload";
import type { ReplacedPods } from "../../job/owners/turns";
import { assessLive, type LiveView, namespacesOf, viewOfNodes } from "./assess";
import { evictFailingPod } from "./evict-failing";
import type { Predecessors } from "./eviction-order";
import { type MemberTask, withoutLastMembers } from "./last-member";
import { blockedError, noPlaceError, overlapError, overruledError, pdbsOf } from "./obstacles";
import { evictablePods, isReplacement, podsToEvict, recordEviction } from "./pods";
import { createReplicaTurns, podsInTurn, type ReplicaTurns } from "./replica-turns";
import { evictableNow } from "./webhook-pods";

const intervalMs = 1_000;
const maxBackoffMs = 15_000;
const maxRetryAfterMs = 60_000;
// After the grace period, the kubelet still has to unmount volumes and delete the pod.
const cleanUpMs = 30_000;
// A replacement pod normally becomes ready sooner.
const reportBlockedAfterMs = 30_000;
// An operator that replaces a PDB briefly has both the old and the new one (Rook: clusterdisruption/osd.go).
export const overlapMs = 60_000;

export function allowancesOf({ allow, allowScope }: AllowFields): AllowFields {
  return { allow, allowScope };
}

/** A node to drain. It must already be cordoned. */
export interface DrainTask extends AllowFields, MemberTask {
  readonly node: string;
  readonly settings: DrainRequest;
  /** Replicas that are not expected to become ready, and therefore do not extend the drain. */
  readonly brokenPods: Request["brokenPods"];
  readonly addOns?: Request["addOns"];
  /** All nodes that are being upgraded now, including this one. */
  readonly inFlight?: ReadonlySet<string>;
  /** Called before each poll. Returns an error to cancel the drain. */
  readonly interruption?: () => UpgradeError | undefined;
  /** Like `interruption`, for a reason that takes a read. */
  readonly findFailure?: () => Promise<UpgradeError | undefined>;
  /** Selects the pods that may not go yet. The drain waits for them, until `findFailure` ends it. */
  readonly mustStay?: (pod: PodFacts) => boolean;
  /** Selects the pods that fail with the node's change, and that no PDB may keep there. */
  readonly isFailing?: (pod: PodFacts) => boolean;
  /** Fail-closed webhooks, whose pods are evicted in a safe order. */
  readonly webhooks?: readonly FailClosedWebhook[];
  /** A pod that serves volumes is evicted only after its clients are gone, which cannot unmount without it. */
  readonly volumeClients?: VolumeClients;
  /** Pods that share a PDB and must leave in order. That of `volumeClients` takes precedence. */
  readonly predecessors?: Predecessors;
  /** Leaves out the pods that a load balancer still sends traffic to. */
  readonly withoutTraffic?: (pods: readonly PodFacts[]) => Promise<readonly PodFacts[]>;
  /** UIDs of the pods that run to completion but have no work, so that their eviction needs no warning. */
  readonly idle?: ReadonlySet<string>;
  /** Receives the UID of each evicted pod, even if the drain fails later. */
  readonly evicted: Set<string>;
  /** Receives `namespace/name` of each pod that was deleted despite a PDB. */
  readonly deleted: Set<string>;
  /** Called for each PDB despite which a pod is deleted. */
  readonly onForced?: (pod: PodFacts, pdb: PdbFacts) => void;
  /** Receives the original pods of each controller, to distinguish them from replacements. */
  readonly replaced: ReplacedPods;
}

/** The backoff after a refused eviction: the reason, the time of the next attempt and the delay after that. */
interface Backoff {
  readonly reason: string;
  readonly until: number;
  readonly nextMs: number;
}

/** By pod UID. */
type Backoffs = Map<string, Backoff>;

/** What a drain remembers from one timeout to the next. */
interface DrainState {
  readonly backoffs: Backoffs;
  readonly turns: ReplicaTurns;
  /** By pod UID. */
  readonly terminatingSince: Map<string, number>;
  readonly removals: (Removal & { readonly at: number })[];
  /** UIDs of the pods that their operator moves, and whose eviction was refused during the current timeout. */
  readonly refusedMovers: Set<string>;
  /** Why the last poll could not decide which replica is next, and so evicted nothing. */
  turnFailure?: string | undefined;
}

/**
 * Evicts the node's pods and waits until they are gone. A refused eviction is retried with exponential backoff until
 * the deadline. After that, `force-drain` deletes the pods that a PDB still blocks. It does not wait for a PDB that is
 * not expected to allow the eviction.
 *
 * @throws UpgradeError DRAIN_BLOCKED, DRAIN_HAS_MANY_BUDGETS, DRAIN_HAS_NO_PLACE, DRAIN_OVERRULED,
 * DRAIN_TIMED_OUT, NODE_LEFT_KUBERNETES, CLUSTER_CALL_FAILED.
 */
export async function drain(ports: Ports, drain: DrainTask): Promise<void> {
  const state: DrainState = {
    backoffs: new Map(),
    turns: createReplicaTurns(ports, drain),
    terminatingSince: new Map(),
    removals: [],
    refusedMovers: new Set(),
  };
  const started = ports.clock.now();
  if (await removePods(ports, drain, state)) return;
  const elapsedMs = ports.clock.now() - started;
  const error = await withRetry(ports, {
    node: drain.node,
    what: "Kubernetes to list its remaining pods",
    request: () => timeoutError(ports.kubernetes, drain, { backoffs: state.backoffs, elapsedMs }),
  });
  if (error?.code === "DRAIN_TIMED_OUT" && state.turnFailure !== undefined)
    throw callFailedError(
      `${drain.node}: cannot list the replicas of its pods: ${state.turnFailure}`,
    );
  if (error !== undefined) throw error;
}

/** Returns whether all pods are gone. Deleting the pods of one PDB can open another, such as that of their storage. */
async function removePods(ports: Ports, drain: DrainTask, state: DrainState): Promise<boolean> {
  for (;;) {
    const evicting = await repeatWhileProgressing(ports, drain, { state, attempt: drainInTime });
    if (evicting === "drained" || !mayForce(drain)) return evicting === "drained";
    const { length: removed } = state.removals;
    const forcing = await repeatWhileProgressing(ports, drain, { state, attempt: forceInTime });
    if (forcing !== "yielded") return forcing === "drained";
    if (evicting === "timed-out" && state.removals.length === removed) return false;
  }
}

/**
 * The timeout restarts once for each other node in flight, since pods may be unschedulable until it is back. It also
 * restarts while all remaining pods are making progress.
 */
async function repeatWhileProgressing(
  ports: Ports,
  drain: DrainTask,
  { state, attempt }: { readonly state: DrainState; readonly attempt: typeof drainInTime },
): Promise<Outcome> {
  const others = othersInFlight(drain);
  for (let round = 1; ; round += 1) {
    const hadOthers = othersInFlight(drain) > 0;
    const removals = state.removals.length;
    state.refusedMovers.clear();
    const outcome = await attempt(ports, drain, state);
    if (outcome !== "timed-out") return outcome;
    if (hadOthers && round <= others) continue;
    if (round * drain.settings.timeoutMs >= longestDrainMs(drain.settings)) return outcome;
    if (state.removals.length > removals) continue;
    const isProgressing = await withRetry(ports, {
      node: drain.node,
      what: "Kubernetes to list its remaining pods",
      request: () => areProgressing(ports, drain, state),
    });
    if (!isProgressing) return outcome;
  }
}

/** Whether every remaining pod is within its grace period, is being moved, or waits for a PDB that should recover. */
async function areProgressing(
  { kubernetes, clock }: Ports,
  drain: DrainTask,
  state: DrainState,
): Promise<boolean> {
  const { backoffs, terminatingSince } = state;
  const pods = await podsToEvict(kubernetes, drain);
  if (pods.length === 0) return false;
  // Between two migrations, none has a target.
  const hasMigrated = [...state.refusedMovers].some((uid) => !pods.some((pod) => pod.uid === uid));
  if (!hasMigrated && (await areMigrationsStalled(kubernetes, drain, pods))) return false;
  const blocking = unforcedObstacles(await assess(kubernetes, drain, pods), "pdb", drain);
  // The status of a PDB lags behind an eviction that the last poll has made.
  const hasJustEvicted = pods.some(
    ({ uid, terminating }) => terminating && !terminatingSince.has(uid),
  );
  const opening = blocking.filter(
    ({ outlook }) => hasJustEvicted || (outlook !== "never" && outlook !== "degraded"),
  );
  const moving = await movingPods(kubernetes, drain, { pods, backoffs });
  const progressing = pods.filter((pod) => {
    if (drain.mustStay?.(pod)) return true;
    if (!pod.terminating) return [moving, ...opening.map((each) => each.pods)].flat().includes(pod);
    const elapsedMs = clock.now() - (terminatingSince.get(pod.uid) ?? clock.now());
    return elapsedMs < (pod.deletionGraceSeconds ?? 0) * 1_000 + cleanUpMs;
  });
  const servesOthers = (pod: PodFacts): boolean =>
    progressing.length > 0 && (drain.webhooks ?? []).some((webhook) => servesWebhook(pod, webhook));
  // Its last client or predecessor may have left just before the deadline.
  const awaitsClients = ({ uid, terminating }: PodFacts): boolean =>
    [drain.volumeClients, drain.predecessors].some((order) => order?.has(uid)) &&
    !terminating &&
    !backoffs.has(uid);
  return pods.every((pod) => progressing.includes(pod) || servesOthers(pod) || awaitsClients(pod));
}

function movedByOperator(drain: DrainTask, pods: readonly PodFacts[]): readonly PodFacts[] {
  const addOns = knownAddOns(settingsOf(drain));
  return pods.filter((pod) => findPodRule(addOns, pod)?.leavesOnEviction);
}

/** One target is enough, because an operator migrates only a few pods of a node at a time. */
async function areMigrationsStalled(
  kubernetes: KubernetesApi,
  drain: DrainTask,
  pods: readonly PodFacts[],
): Promise<boolean> {
  const request = settingsOf(drain);
  const owners = await readPodOwners(kubernetes, request, movedByOperator(drain, pods));
  const migrating = pods.filter((pod) => leavesByMigrating(knownAddOns(request), owners, pod));
  if (migrating.length === 0) return false;
  const lists = await Promise.all(namespacesOf(migrating).map((each) => kubernetes.podsIn(each)));
  return !migrating.some((pod) => hasMigrationTarget(pod, lists.flat()));
}

/** The pods whose eviction is refused while their operator moves them. One that a PDB blocks depends on that PDB. */
async function movingPods(
  kubernetes: KubernetesApi,
  drain: DrainTask,
  { pods, backoffs }: { readonly pods: readonly PodFacts[]; readonly backoffs: Backoffs },
): Promise<readonly PodFacts[]> {
  const request = settingsOf(drain);
  const leaving = movedByOperator(drain, pods);
  if (leaving.length === 0) return [];
  const owners = await readPodOwners(kubernetes, request, leaving);
  const pdbs = await kubernetes.pdbs(namespacesOf(leaving));
  return leaving.filter((pod) => {
    const refusal = backoffs.get(pod.uid)?.reason;
    if (refusal === undefined || owners.get(pod.uid)?.eviction === "refused") return false;
    return refusingPdbs(pod, refusal, pdbs).length === 0;
  });
}

function assess(
  kubernetes: KubernetesApi,
  drain: DrainTask,
  pods: readonly PodFacts[],
  nodes?: LiveView["nodes"],
): Promise<Assessment<PodFacts>> {
  return assessLive(kubernetes, { node: drain.node, pods }, { nodes, request: settingsOf(drain) });
}

export function settingsOf(
  task: Pick<DrainTask, keyof AllowFields | "settings" | "brokenPods" | "addOns">,
): LiveView["request"] {
  const { settings, brokenPods, addOns } = task;
  return { drain: settings, ...allowancesOf(task), brokenPods, ...(addOns && { addOns }) };
}

export function othersInFlight({ inFlight, node }: Pick<DrainTask, "inFlight" | "node">): number {
  return [...(inFlight ?? [])].filter((name) => name !== node).length;
}

/** `yielded`: evicting and deleting take turns, and only the other one can make progress now. */
type Outcome = "drained" | "yielded" | "timed-out";

async function drainInTime(ports: Ports, drain: DrainTask, state: DrainState): Promise<Outcome> {
  const { backoffs } = state;
  const { node, settings } = drain;
  const evaluateBlocked = createBlockedEvaluator(ports, drain, backoffs);
  const reportBlocked = createBlockedReporter(ports, node);
  const { kubernetes, clock } = ports;
  const started = clock.now();
  // Nothing is read while every remaining pod only waits for its next attempt.
  let idleUntil = 0;
  let blockedStatus: PollResult<Outcome> | undefined;
  const result = await waitFor(ports, {
    node,
    what: "its pods to leave",
    deadlineMs: settings.timeoutMs,
    intervalMs,
    interruption: drain.interruption,
    poll: async (): Promise<PollResult<Outcome>> => {
      const isLastPoll = clock.now() - started >= settings.timeoutMs;
      if (blockedStatus !== undefined && clock.now() < idleUntil && !isLastPoll)
        return blockedStatus;
      const error =
        overruledError(await kubernetes.nodes(node), node) ?? (await drain.findFailure?.());
      if (error !== undefined) return { kind: "failed", error };
      const pods = await podsToEvict(kubernetes, drain);
      if (pods.length === 0) return { kind: "passed", value: "drained" };
      recordTerminating(pods, state, clock.now());
      // The PDB may have recovered during a backoff, so the last poll retries every eviction.
      if (clock.now() - started >= settings.timeoutMs) backoffs.clear();
      const due = await duePods(ports, drain, { pods, state, started });
      for (const pod of due) await evictOnce(ports, pod, { ...drain, backoffs, pods });
      const blocked = pods.filter(({ uid }) => backoffs.has(uid));
      for (const { uid } of movedByOperator(drain, blocked)) state.refusedMovers.add(uid);
      if (blocked.length === 0) blockedStatus = undefined;
      else if (due.length > 0 || blockedStatus === undefined)
        blockedStatus = await evaluateBlocked(blocked);
      const attempts = pods.map(({ uid }) => backoffs.get(uid)?.until ?? 0);
      idleUntil = Math.min(clock.now() + maxBackoffMs, ...attempts);
      reportBlocked(blockedStatus?.kind === "waiting" ? blockedStatus.reason : undefined);
      return blockedStatus ?? { kind: "waiting", reason: `${pods.length} remaining` };
    },
  });
  return result.kind === "passed" ? result.value : "timed-out";
}

/** The pods whose eviction is attempted now. `started` is the start of the current timeout. */
async function duePods(
  { kubernetes, clock }: Ports,
  drain: DrainTask,
  { pods, state, started }: { pods: readonly PodFacts[]; state: DrainState; started: number },
): Promise<readonly PodFacts[]> {
  const { settings, evicted, webhooks = [], withoutTraffic, volumeClients, mustStay } = drain;
  const unneeded = pods.filter((pod) => !hasClients(pod, pods, volumeClients));
  const staying = unneeded
    .filter((pod) => !pod.terminating && !evicted.has(pod.uid))
    .filter((pod) => !unneeded.some(({ uid }) => drain.predecessors?.get(pod.uid)?.has(uid)));
  // A replica of a webhook that never becomes ready must not use up the whole timeout.
  const awaitsReplicas = clock.now() - started < settings.timeoutMs / 2;
  const released = (await withoutTraffic?.(staying)) ?? staying;
  const inTurn = await podsInTurn(
    state.turns,
    await withoutLastMembers(kubernetes, staying, drain),
  ).catch((error: unknown) => {
    state.turnFailure = asWaiting(error).reason;
    throw error;
  });
  state.turnFailure = undefined;
  // Of a webhook's pods only the first is evictable, which must be the one whose turn it is.
  const ordered = [...new Set([...inTurn, ...staying])];
  return (await evictableNow(kubernetes, ordered, { webhooks, awaitsReplicas })).filter(
    (pod) =>
      inTurn.includes(pod) &&
      mustStay?.(pod) !== true &&
      (released.includes(pod) || !awaitsReplicas) &&
      clock.now() >= (state.backoffs.get(pod.uid)?.until ?? 0),
  );
}

function recordTerminating(
  pods: readonly PodFacts[],
  { terminatingSince }: DrainState,
  now: number,
): void {
  for (const { uid, terminating } of pods)
    if (terminating && !terminatingSince.has(uid)) terminatingSince.set(uid, now);
}

/** Logs the reason for a long-blocked drain once, since it does not fit in the node's status row. */
function createBlockedReporter(
  { clock, reporter }: Ports,
  node: string,
): (reason: string | undefined) => void {
  let since: number | undefined;
  let isReported = false;
  return (reason) => {
    if (reason === undefined) {
      since = undefined;
      return;
    }
    since ??= clock.now();
    if (isReported || clock.now() - since < reportBlockedAfterMs) return;
    isReported = true;
    reporter.info(`${node}: the drain is blocked: ${reason}`, "progress");
  };
}

interface EvictionState extends DrainTask {
  readonly backoffs: Backoffs;
  /** All that are still to leave the node. */
  readonly pods: readonly PodFacts[];
}

async function evictOnce(ports: Ports, pod: PodFacts, state: EvictionState): Promise<void> {
  const backoff = state.backoffs.get(pod.uid);
  const now = ports.clock.now();
  const eviction = state.isFailing?.(pod)
    ? evictFailingPod(ports, pod)
    : ports.kubernetes.evict(pod);
  const result = await eviction.catch((error: unknown): EvictionResult => {
    if (!(error instanceof PortError)) throw error;
    // An API error, such as from an unreachable webhook, counts as a refusal, so that one pod does not delay the others.
    return { kind: "refused", reason: error.message };
  });
  if (result.kind !== "refused") {
    state.backoffs.delete(pod.uid);
    if (result.kind === "accepted" && !state.evicted.has(pod.uid))
      countEviction(ports.reporter, state, pod);
    state.evicted.add(pod.uid);
    recordEviction(state.replaced, pod, state.pods);
    return;
  }
  const ownMs = backoff?.nextMs ?? intervalMs;
  const retryAfterMs = Math.min(result.retryAfterMs ?? 0, maxRetryAfterMs);
  state.backoffs.set(pod.uid, {
    reason: result.reason,
    until: now + Math.max(ownMs, retryAfterMs),
    nextMs: Math.min(ownMs * 2, maxBackoffMs),
  });
}

/** The report keeps only the workloads with the most evictions, but every warning. */
function countEviction(reporter: Ports["reporter"], drain: DrainTask, pod: PodFacts): void {
  reporter.emit({ kind: "pod-evicted", workload: workloadName(pod) });
  if (!willFinish(knownAddOns(settingsOf(drain)), pod)) return;
  const evicted = `${drain.node}: evicted ${workloadName(pod)}`;
  if (drain.idle?.has(pod.uid)) reporter.info(`${evicted}, which was idle`);
  else reporter.warn(`${evicted} before it had finished (pod ${pod.name})`);
}

/** Returns a function that decides whether to keep waiting for the pods whose eviction was refused. */
function createBlockedEvaluator(
  ports: Ports,
  drain: DrainTask,
  backoffs: Backoffs,
): (blocked: readonly PodFacts[]) => Promise<PollResult<Outcome>> {
  const { kubernetes, clock } = ports;
  const { node } = drain;
  let overlapSince: number | undefined;
  let futileSince: number | undefined;
  // Read once per timeout: only whether any other node takes pods matters.
  let nodes: readonly KubernetesNodeFacts[] | undefined;
  let view: LiveView["nodes"];
  return async (blocked) => {
    nodes ??= await watched(kubernetes).nodes();
    view ??= viewOfNodes(nodes, drain.inFlight);
    const assessment = await assess(kubernetes, drain, blocked, view);
    const [unforced] = unforcedObstacles(assessment, "overlapping-pdbs", drain);
    const overlap = unforced ?? obstaclesOfKind(assessment, "overlapping-pdbs")[0];
    overlapSince = overlap && (overlapSince ?? clock.now());
    const isLasting = overlapSince !== undefined && clock.now() - overlapSince >= overlapMs;
    if (overlap !== undefined && !(isLasting && unforced === undefined)) {
      if (isLasting) return { kind: "failed", error: overlapError(node, overlap, drain) };
      const reason = `multiple PodDisruptionBudgets cover ${listed(overlap.pods.map(nameOf))}: ${overlap.pdbs}`;
      return { kind: "waiting", reason };
    }
    const isPermanent = isFutile(drain, assessment, nodes);
    futileSince = isPermanent ? (futileSince ?? clock.now()) : undefined;
    if (futileSince !== undefined && clock.now() - futileSince >= statusLagMs)
      return { kind: "passed", value: "yielded" };
    const [stranded] = unforcedObstacles(assessment, "no-place", drain);
    if (stranded !== undefined)
      return { kind: "failed", error: noPlaceError(node, stranded, drain) };
    const [blocking] = obstaclesOfKind(assessment, "pdb");
    const reason = blocking
      ? describeBlockingPdb(blocking)
      : listed(blocked.map((pod) => describePod(pod, drain, backoffs)));
    return { kind: "waiting", reason };
  };
}

/**
 * Whether none of the PDBs that `force-drain` covers can recover. An unschedulable replacement may be waiting for
 * another node in flight, or for an autoscaler's new worker.
 */
function isFutile(
  drain: DrainTask,
  assessment: Assessment<PodFacts>,
  nodes: readonly KubernetesNodeFacts[],
): boolean {
  const outlooks = [
    ...obstaclesOfKind(assessment, "pdb"),
    ...obstaclesOfKind(assessment, "overlapping-pdbs"),
  ].flatMap((obstacle) => (isOvercome(obstacle, drain) ? obstacle.outlook : []));
  const hasWorkers = nodes.some(({ name, role }) => name !== drain.node && role === "worker");
  const mayGetNode = othersInFlight(drain) > 0 || (hasWorkers && !assessment.isAlone);
  const futile = ["never", "operator", ...(mayGetNode ? [] : ["degraded"])];
  return outlooks.length > 0 && outlooks.every((outlook) => futile.includes(outlook));
}

/** Undefined if the last pod left just after the deadline. */
async function timeoutError(
  kubernetes: KubernetesApi,
  drain: DrainTask,
  { backoffs, elapsedMs }: { readonly backoffs: Backoffs; readonly elapsedMs: number },
): Promise<UpgradeError | undefined> {
  const { node, settings } = drain;
  const overruled = overruledError(await kubernetes.nodes(node), node);
  if (overruled !== undefined) return overruled;
  const pods = await podsToEvict(kubernetes, drain);
  if (pods.length === 0) return undefined;
  const rounds = Math.max(1, Math.floor(elapsedMs / settings.timeoutMs));
  const afterMs = rounds * settings.timeoutMs;
  const longer = doubleTimeoutCommand("drain.timeoutSeconds", settings.timeoutMs);
  const admitted = pods.filter(({ uid }) => !isDeniedByWebhook(backoffs.get(uid)?.reason));
  const assessment = await assess(kubernetes, drain, admitted);
  const [blocking = obstaclesOfKind(assessment, "pdb")[0]] = unforcedObstacles(
    assessment,
    "pdb",
    drain,
  );
  const [advice = ""] = movedByOperator(drain, pods)
    .filter((pod) => !pod.terminating && pod.controller?.kind !== "Pod")
    .flatMap((pod) => findAdvice(knownAddOns(settingsOf(drain)), pod, "eviction") ?? []);
  if (blocking !== undefined && advice === "")
    return blockedError(blocking, { node, afterMs, longer }, settingsOf(drain));
  const names = pods.map((pod) => describePod(pod, drain, backoffs)).join(", ");
  const cause = pods.some(({ uid }) => backoffs.has(uid)) ? "refused" : "";
  return new UpgradeError("DRAIN_TIMED_OUT", {
    values: { node, after: describeDuration(afterMs), pods: names, cause, longer, advice },
  });
}

/** The pod's name, with the known reasons why it is still on the node. */
function describePod(
  pod: PodFacts,
  { replaced, volumeClients, needsOtherMember }: DrainTask,
  backoffs: Backoffs,
): string {
  const refusal = backoffs.get(pod.uid);
  const facts = [
    ...(pod.terminating ? ["terminating"] : []),
    ...(isReplacement(pod, replaced) ? ["rescheduled here because it tolerates the cordon"] : []),
    ...(volumeClients?.has(pod.uid) ? ["leaves after the pods whose volumes it serves"] : []),
    ...(needsOtherMember?.(pod) ? ["leaves once another member is ready elsewhere"] : []),
    ...(pod.finalizers.length === 0 ? [] : [`finalizers: ${pod.finalizers.join(", ")}`]),
    ...(refusal === undefined ? [] : [`eviction: ${refusal.reason}`]),
  ];
  return facts.length === 0 ? nameOf(pod) : `${nameOf(pod)} (${facts.join("; ")})`;
}

/**
 * Finishes a drain that has timed out: retries each eviction, and deletes the pods that a PDB still blocks. The next
 * member of a set waits for the previous one, for at most one timeout. Only the pods of the PDBs that `allow` names are taken.
 */
async function forceInTime(ports: Ports, drain: DrainTask, state: DrainState): Promise<Outcome> {
  const { node, settings, replaced } = drain;
  const { kubernetes, clock } = ports;
  const { backoffs, removals } = state;
  const result = await waitFor(ports, {
    node,
    what: "its last pods to leave",
    deadlineMs: settings.timeoutMs,
    intervalMs,
    interruption: drain.interruption,
    poll: async (): Promise<PollResult<Outcome>> => {
      const error = overruledError(await kubernetes.nodes(node), node);
      if (error !== undefined) return { kind: "failed", error };
      const found = await evictablePods(kubernetes, node);
      const pods = found.filter((pod) => !isReplacement(pod, replaced));
      if (pods.length === 0) return { kind: "passed", value: "drained" };
      recordTerminating(pods, state, clock.now());
      const pdbs = await kubernetes.pdbs(namespacesOf(pods));
      const taken = pods.filter((pod) => isNamedByForce(pod, pdbs, drain));
      if (taken.length === 0) return { kind: "passed", value: "yielded" };
      const due = taken.filter(
        ({ uid, terminating }) => !terminating && clock.now() >= (backoffs.get(uid)?.until ?? 0),
      );
      for (const pod of due) {
        if (hasClients(pod, pods, drain.volumeClients)) continue;
        const recent = removals.filter(({ at }) => clock.now() - at < settings.timeoutMs);
        if (recent.some((removal) => mustAwaitMember(pod, removal, { pods, pdbs }))) continue;
        if (await evictOrDelete(ports, pod, { ...drain, backoffs, pods, pdbs }))
          removals.push({ pod, pdbs: pdbsOf(pod, pdbs), at: clock.now() });
      }
      return { kind: "waiting", reason: `${pods.length} remaining` };
    },
  });
  return result.kind === "passed" ? result.value : "timed-out";
}

function isNamedByForce(pod: PodFacts, pdbs: readonly PdbFacts[], drain: DrainTask): boolean {
  const covering = pdbs.filter((pdb) => isCoveredBy(pod, pdb));
  if (covering.length === 0 || drain.mustStay?.(pod)) return false;
  return covering.every((pdb) => isForced(drain, pdb));
}

/** Returns whether the pod was evicted or deleted. */
async function evictOrDelete(
  ports: Ports,
  pod: PodFacts,
  state: EvictionState & { readonly pdbs: readonly PdbFacts[] },
): Promise<boolean> {
  await evictOnce(ports, pod, state);
  const refusal = state.backoffs.get(pod.uid);
  if (refusal === undefined) return true;
  const refusing = refusingPdbs(pod, refusal.reason, state.pdbs);
  const [pdb] = refusing;
  if (pdb === undefined) return false;
  ports.reporter.warn(
    `${state.node}: deleting pod ${nameOf(pod)} despite PodDisruptionBudget ${nameOf(pdb)}, because allow has "force-drain"`,
  );
  await ports.kubernetes.deletePod(pod);
  state.backoffs.delete(pod.uid);
  countEviction(ports.reporter, state, pod);
  state.deleted.add(nameOf(pod));
  for (const each of refusing) state.onForced?.(pod, each);
  recordEviction(state.replaced, pod, state.pods);
  return true;
}
