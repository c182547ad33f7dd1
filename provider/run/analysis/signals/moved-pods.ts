import { UpgradeError } from "../../../errors/upgrade-error";
import { groupBy, listed, nameOf } from "../../../model/text";
import { pacedMs, unlessPortError } from "../../../ports";
import { asWaiting, type PollResult, waitFor } from "../../../verify/wait-for";
import { isActive, isServing, needsEviction, type PodFacts } from "../../../workloads/pod";
import { minSteadyMs } from "../../../workloads/pod-symptoms";
import {
  describeWorkload,
  isReplicated,
  parseWorkloadKey,
  templateKey,
  workloadKey,
  workloadOf,
} from "../../../workloads/workload";
import { hostsOfChange, witnessesFor } from "../../job/hop/changed-nodes";
import type { KnownFacts, RunState } from "../../job/run-state";
import { abortError } from "../../job/stopping";
import type { TurnState } from "../../job/owners/turns";
import { excuseOf } from "../../cluster/workloads/excuses";
import { storeBaselines } from "../../cluster/workloads/stored-baselines";
import { requireRecovery } from "../../cluster/workloads/workload-baseline";
import { requirePodsHealthy } from "./detect-regressions";
import { maxBackoffMs } from "./lasting-faults";
import { readPlacement } from "../../cluster/drain/move-pods";
import {
  deadlineMsOf,
  describeFault,
  hasCrashed,
  isOnItsWay,
  type PodFault,
  type PodObservation,
} from "./pod-faults";
import { unchangedMs } from "../../cluster/workloads/pod-history";
import { byTemplate, pollPods } from "./pod-regressions";
import { isWatching } from "./watch-pods";
import { newCachedReads } from "../../cluster/workloads/cached-reads";
import { reattachPods } from "../../cluster/drain/surge";
import type { NodeTurn } from "../../upgrade/node/node-turn";
import { uncordon } from "../../upgrade/node/return-to-service";

/** The turn of the node that is drained. */
interface Drain extends Pick<TurnState, "node" | "drain"> {
  readonly run: RunState;
}

/** A pod that recovers each time the node returns to service fails because of the drain. */
const maxInterruptions = 2;

/** Without a watch, each observation lists all pods, so it is repeated only this often. */
const listIntervalMs = 10_000;

function hasOtherChangedNode(run: KnownFacts, drained: string): boolean {
  return hostsOfChange(run).some((node) => node !== drained);
}

/** Whether the pod can move, and belongs to a workload that the node ran. */
function isDisplaced(run: Pick<RunState, "progress">, pod: PodFacts, drained: string): boolean {
  const { ready = {} } = run.progress.workloadBaselines.get(drained) ?? {};
  return needsEviction(pod) && workloadKey(workloadOf(pod)) in ready;
}

/** The pods of the node's workloads. The faults also include any crash that no other node's absence can explain. */
async function observeMovedPods(turn: Drain): Promise<PodObservation> {
  const { run } = turn;
  const drained = turn.node.name;
  const { pods, faults, hosts, observed } = await pollPods(run, "under-way");
  const { interruptions } = turn.drain;
  const isOnlyDrain = [...run.progress.nodes.inFlight].every((node) => node === drained);
  const isRelevant = (fault: PodFault): boolean => {
    const { pod } = fault;
    if (pod.node === drained) return false;
    if ((interruptions.get(templateKey(pod)) ?? 0) >= maxInterruptions) return false;
    return isDisplaced(run, pod, drained) || (isOnlyDrain && !isOnItsWay(fault));
  };
  const displaced = pods.filter((pod) => isDisplaced(run, pod, drained));
  return { pods: displaced, faults: faults.filter(isRelevant), hosts, observed };
}

/** Undefined if no pod can have moved to a changed node, if it is too early to list again, or if that fails. */
async function observeIfDue(turn: Drain): Promise<PodObservation | undefined> {
  const { run } = turn;
  const drained = turn.node.name;
  if (!hasOtherChangedNode(run, drained)) return undefined;
  const memory = turn.drain;
  const now = run.ports.clock.now();
  memory.listedAt ??= now;
  if (!isWatching(run, drained) && now - memory.listedAt < listIntervalMs) return undefined;
  memory.listedAt = now;
  return unlessPortError(observeMovedPods(turn));
}

/** The faults of the node's workloads that have used up their time. */
function overdueFaults(
  run: KnownFacts,
  drained: string,
  { faults }: PodObservation,
): readonly PodFault[] {
  return faults.filter((fault) => isDisplaced(run, fault.pod, drained) && isOverdue(run, fault));
}

/**
 * Call in each poll of a drain. It keeps the last working replicas on the node, and returns the error that interrupts the
 * drain if one of the node's workloads keeps failing on a changed node.
 */
export async function guardMovedPods(turn: Drain): Promise<UpgradeError | undefined> {
  const { run } = turn;
  const drained = turn.node.name;
  const observation = await observeIfDue(turn);
  if (observation === undefined) return undefined;
  turn.drain.lastWorking = findLastWorking(observation);
  const overdue = overdueFaults(run, drained, observation);
  countInterruption(turn, overdue);
  return overdue[0] && failingPodError(overdue[0]);
}

function failingPodError({ pod }: PodFault): UpgradeError {
  const values = { node: pod.node, symptom: `pod ${nameOf(pod)} does not work` };
  return new UpgradeError("CHANGED_NODE_UNHEALTHY", { values });
}

async function hasFailingMovedPod(turn: Drain): Promise<boolean> {
  const { run } = turn;
  const node = turn.node.name;
  const observation = await observeIfDue(turn);
  return observation !== undefined && overdueFaults(run, node, observation).length > 0;
}

function countInterruption(turn: Drain, faults: readonly PodFault[]): void {
  const { interruptions } = turn.drain;
  for (const template of byTemplate(faults).keys())
    interruptions.set(template, (interruptions.get(template) ?? 0) + 1);
}

function findLastWorking({ pods, faults }: PodObservation): ReadonlySet<string> {
  const failing = new Set(faults.map(({ pod }) => pod.uid));
  const working = pods.filter((pod) => isServing(pod) && !failing.has(pod.uid));
  // A replacement may be waiting for a volume that its sibling still has.
  const independent = faults.filter(
    ({ pod, symptom }) => symptom !== "not-started" || pod.mountedClaims === undefined,
  );
  const templates = byTemplate(independent);
  const last = [...groupBy(working, templateKey)].flatMap(([template, [pod, ...others]]) =>
    templates.has(template) && others.length === 0 ? pod.uid : [],
  );
  return new Set(last);
}

/** By default, a surge gives up on a Deployment at the pod's deadline, so the drain ends a little earlier. */
const shareOfDeadline = 0.9;

function isOverdue(run: KnownFacts, fault: PodFault): boolean {
  if (fault.symptom === "crashing") return true;
  return unchangedMs(run, fault.pod) >= shareOfDeadline * deadlineMsOf(run, fault);
}

/**
 * Call after a drain, while the node can still take its pods back. Waits until each evicted workload that has pods on
 * changed nodes has stayed ready on one. Returns false if a pod keeps failing instead.
 *
 * @throws UpgradeError RUN_STOPPED, LEASE_LOST, CLUSTER_CALL_FAILED.
 */
export async function awaitMovedPods(turn: Drain): Promise<boolean> {
  const { run } = turn;
  const drained = turn.node.name;
  if (!hasOtherChangedNode(run, drained)) return true;
  const { clock } = run.ports;
  const { recoveryMs } = run.request.timeouts;
  const started = clock.now();
  // The wait after the reboot reports a pod that is never created.
  const owedMs = recoveryMs / 2;
  let awaited: readonly PodFault[] = [];
  const poll = async (): Promise<PollResult<boolean>> => {
    const observation = await observeMovedPods(turn);
    awaited = awaitedPods(run, observation);
    const isDue = awaited.length === 0 && clock.now() - started < owedMs;
    const owed = isDue ? await findOwing(run, drained, observation) : [];
    if (owed.length > 0)
      return { kind: "waiting", reason: `${listed(owed)} has yet to create one` };
    if (awaited.length === 0 || (await needsDrainedNode(run, drained, observation)))
      return { kind: "passed", value: true };
    if (awaited.some((fault) => isOverdue(run, fault))) return { kind: "passed", value: false };
    if (!isWatching(run, drained)) await clock.sleep(listIntervalMs);
    return { kind: "waiting", reason: listed(awaited.map(describeFault)) };
  };
  // Only a pod that recovers its data has more time than `recoveryMs`.
  const isOnlySlow = (): boolean => awaited.every(({ symptom }) => symptom === "starting");
  const hasAfterHook = run.request.hooks.afterNode.some(({ kind }) => kind === "command");
  const result = await waitFor(run.ports, {
    node: drained,
    what: "its evicted pods to start on the changed nodes",
    deadlineMs: recoveryMs,
    extension: () => {
      const isWithinLimit = clock.now() - started < run.request.drain.waitMs + maxBackoffMs;
      return awaited.length > 0 && isWithinLimit && !(isOnlySlow() && hasAfterHook)
        ? recoveryMs
        : 0;
    },
    intervalMs: 1_000,
    interruption: () => abortError(run, `before ${drained} went down`),
    poll,
  });
  // A slow pod may need the node's afterNode command. The wait after the reboot gives it more time.
  const haveStarted = result.kind === "passed" ? result.value : isOnlySlow();
  if (!haveStarted) countInterruption(turn, awaited);
  return haveStarted;
}

/** The node's workloads that have fewer pods than before, none of which a new one may be waiting for. Throws PortError. */
async function findOwing(
  run: RunState,
  drained: string,
  { pods }: PodObservation,
): Promise<readonly string[]> {
  // A missing pod may be an admission webhook, without which no other can be created.
  if (pods.some(({ unscheduled }) => unscheduled !== undefined)) return [];
  const { ready = {} } = run.progress.workloadBaselines.get(drained) ?? {};
  const existing = groupBy(pods, (pod) => workloadKey(workloadOf(pod)));
  const { workloads } = newCachedReads(run);
  const owing: string[] = [];
  for (const [key, expected] of Object.entries(ready)) {
    const workload = parseWorkloadKey(key);
    if (!isReplicated(workload) || (existing.get(key)?.length ?? 0) >= expected) continue;
    const live = (await workloads.podsOf(workload)).filter(isActive);
    const { desired = 0 } = (await workloads.replicas(workload)) ?? {};
    if (live.length < Math.min(expected, desired) && live.every(isServing))
      owing.push(describeWorkload(workload));
  }
  return owing;
}

/** One pod that has stayed ready on a changed node is enough for the others of its template that are still starting. */
function awaitedPods(
  run: KnownFacts,
  { pods, faults, hosts }: PodObservation,
): readonly PodFault[] {
  const ready = pods.filter(
    (pod) => pod.ready && hosts.has(pod.node) && excuseOf(run, pod) === undefined,
  );
  const steady = ready.filter(
    (pod) => unchangedMs(run, pod) >= pacedMs(run.ports.clock, minSteadyMs),
  );
  const steadyByTemplate = groupBy(steady, templateKey);
  const isVerified = ({ pod }: PodFault): boolean => {
    const witnesses = steadyByTemplate.get(templateKey(pod)) ?? [];
    return witnesses.map(({ node }) => node).some(witnessesFor(run, [pod.node]));
  };
  const fresh = ready.map((pod): PodFault => ({ pod, symptom: "unsteady" }));
  const starting = [...faults.filter(isOnItsWay), ...fresh];
  return [
    ...faults.filter((fault) => !isOnItsWay(fault)),
    ...starting.filter((fault) => !isVerified(fault)),
  ];
}

/**
 * A pod may need another that can only return with the drained node, such as a database on a local volume. Waiting would
 * prolong that outage, so it is left until after the reboot, unless this is the last node on which it could work.
 */
async function needsDrainedNode(
  run: RunState,
  drained: string,
  { pods, faults, hosts }: PodObservation,
): Promise<boolean> {
  if (pods.every(({ unscheduled }) => unscheduled === undefined)) return false;
  const moved = faults.filter((fault) => hasCrashed(fault) && isDisplaced(run, fault.pod, drained));
  for (const [{ pod }] of byTemplate(moved).values()) {
    const { targets } = await readPlacement(run, pod, hosts);
    if (targets.length === 1 && targets[0] === drained) return false;
  }
  return true;
}

/**
 * Returns the drained node to service, so that a pod which fails on a changed node can be tried on it. If it returns, the
 * pod works, or the change is not the cause.
 *
 * @throws UpgradeError as `requireChangedNodesHealthy`.
 */
export async function testOnDrainedNode(turn: NodeTurn): Promise<void> {
  const { run, node } = turn;
  run.turns.drained.delete(node.name);
  run.ports.reporter.warn(
    `${node.name}: returns to service for now, because one of its pods fails on a changed node`,
  );
  try {
    await uncordon(turn, { staysProtected: false });
    await testMovedPods(turn);
  } finally {
    // Until the verdict, the pod that a surge has detached keeps serving.
    await reattachPods(run.ports, node.name).catch((error: unknown) => void asWaiting(error));
  }
}

async function testMovedPods(turn: Drain): Promise<void> {
  const { run } = turn;
  const drained = turn.node.name;
  // After a kill, the next run must wait for these pods, and not take them for broken before.
  await storeBaselines(run, [drained]);
  const includes = (pod: PodFacts): boolean =>
    run.progress.nodes.inFlight.size === 0 || isDisplaced(run, pod, drained);
  await requirePodsHealthy(run, { stage: "under-way", includes });
  turn.drain.lastWorking = new Set();
}

/**
 * Waits until the workloads of a rebooted node have recovered. A pod that keeps failing on another changed node is tested.
 *
 * @throws UpgradeError as `requireChangedNodesHealthy` and `requireRecovery`.
 */
export async function requireEvictedWorkloads(turn: Drain): Promise<void> {
  const { run } = turn;
  const node = turn.node.name;
  const endsEarly = (): Promise<boolean> => hasFailingMovedPod(turn);
  if ((await requireRecovery(run, [node], "NODE_HAS_LESS", { endsEarly })) === "recovered") return;
  await testMovedPods(turn);
  await requireRecovery(run, [node]);
}
