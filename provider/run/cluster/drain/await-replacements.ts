import { configSetCommand } from "../../../errors/commands";
import { UpgradeError } from "../../../errors/upgrade-error";
import { reportedDenial } from "../../../model/admission";
import { type Fields, fieldsOf, listOf, textIn } from "../../../model/fields";
import { replicaCounts } from "../../../model/kubernetes-objects";
import { longestDrainMs } from "../../../model/request";
import { describeDuration, listed, singleLine } from "../../../model/text";
import { PortError, unlessPortError } from "../../../ports";
import { asWaiting, type PollResult, waitFor } from "../../../verify/wait-for";
import { stallReason, isPullFailing } from "../../../workloads/failing-pods";
import { isActive, type PodFacts } from "../../../workloads/pod";
import { workloadName, workloadOf } from "../../../workloads/workload";
import type { RunState } from "../../job/run-state";
import { beforeDown, stopError } from "../../job/stopping";
import { type DrainTask, othersInFlight } from "./drain";
import { type EarlyEviction, evictReplaced } from "./evict-replaced";
import { overruledError } from "./obstacles";
import { isPulling } from "../images/is-pulling";

const intervalMs = 2_000;
/** Gives proxies time to learn the new endpoint before they lose the old one. */
const confirmationMs = 1_000;

/** A Deployment that gets an additional pod. */
export interface Surge {
  /** The pod that is detached, and serves until its replacement is available. */
  readonly pod: PodFacts;
  /** The Deployment's ready replicas before, including that pod. */
  readonly readyBefore: number;
}

export type SurgeTask = EarlyEviction & Pick<DrainTask, "findFailure">;

interface Delay {
  readonly pod: PodFacts;
  readonly reason: string;
  /** How long the Deployment lets a pod start, if one is starting. */
  readonly startMs?: number;
  /** Admission denies its new pods, so an eviction would take it down for good. */
  readonly isDenied?: boolean;
  readonly cannotPull?: boolean;
  /** The scheduler has no node for the replacement. */
  readonly lacksRoom?: boolean;
}

/**
 * Detaches the pods, and waits until each Deployment is as available as before without its pod. One that is ready
 * before the others loses its old pod meanwhile. One without room is left to the drain.
 *
 * @throws UpgradeError REPLACEMENT_NOT_READY, DRAIN_OVERRULED, NODE_LEFT_KUBERNETES, RUN_STOPPED, LEASE_LOST.
 */
export async function detachAndAwaitReplacements(
  run: RunState,
  task: SurgeTask,
  surges: readonly Surge[],
): Promise<void> {
  const { node, findFailure } = task;
  const { ports, request, progress } = run;
  const { clock, kubernetes } = ports;
  const advance = createAdvancer(run);
  const started = clock.now();
  const failure = (reason: string, delays: readonly Delay[]): UpgradeError =>
    notReadyError({ node, reason, delays, waitedMs: clock.now() - started });
  const abandoned = new Set<PodFacts>();
  let aloneSince = started;
  let delays: readonly Delay[] = surges.map(({ pod }) => ({ pod, reason: "not detached yet" }));
  const poll = async (): Promise<PollResult<undefined>> => {
    const error = overruledError(await kubernetes.nodes(node), node) ?? (await findFailure?.());
    if (error !== undefined) return { kind: "failed", error };
    // A replacement may need a node that is being upgraded too.
    if (othersInFlight({ node, inFlight: progress.nodes.inFlight }) > 0) aloneSince = clock.now();
    const waitedMs = clock.now() - aloneSince;
    const pending = surges.filter(({ pod }) => !task.evicted.has(pod.uid) && !abandoned.has(pod));
    const earlier = delays;
    delays = await advance(pending);
    if (delays.length === 0) return { kind: "passed", value: undefined };
    // Two polls in a row give proxies time to learn the new endpoint.
    const delayed = [...earlier, ...delays].map(({ pod }) => pod);
    const replaced = pending.map(({ pod }) => pod).filter((pod) => !delayed.includes(pod));
    await unlessPortError(evictReplaced(ports, task, replaced));
    const overdue: Delay[] = [];
    for (const delay of delays)
      if (waitedMs >= deadlineMsOf(run, delay) && !(await awaitsImage(run, delay)))
        overdue.push(delay);
    const failed = overdue.filter(({ lacksRoom }) => !lacksRoom);
    if (failed.length > 0)
      return { kind: "failed", error: failure(describeDelays(failed), failed) };
    for (const { pod } of overdue) {
      // Back in its ReplicaSet, the pod counts for its PDB as it would without a surge.
      await kubernetes.setPodDetached(pod, false);
      abandoned.add(pod);
      ports.reporter.warn(
        `${node}: no node has room for a replacement of ${workloadName(pod)}, so its pod is evicted without one`,
      );
    }
    return { kind: "waiting", reason: describeDelays(delays) };
  };
  const result = await waitFor(ports, {
    node,
    what: "replacements of its pods to be ready",
    deadlineMs: longestDrainMs(request.drain),
    intervalMs,
    consecutivePasses: 2,
    passIntervalMs: confirmationMs,
    interruption: () => stopError(run, beforeDown(node)),
    poll,
  });
  if (result.kind === "timed-out") throw failure(result.lastReason, delays);
}

/** A replacement may be as slow as the old pod was. An autoscaler gets `drain.timeoutSeconds` to add a node for it. */
function deadlineMsOf(
  { request: { drain } }: Pick<RunState, "request">,
  { pod, startMs = 0, lacksRoom, isDenied }: Delay,
): number {
  const tookMs = (pod.readyChangedAt ?? 0) - (pod.createdAt ?? Infinity);
  const isComparable = !lacksRoom && !isDenied && tookMs <= drain.waitMs;
  return Math.max(startMs, drain.timeoutMs, isComparable ? 1.5 * tookMs : 0);
}

/** The old pod serves meanwhile, and a new attempt would begin the pull again. Throws PortError. */
async function awaitsImage(run: RunState, { pod }: Delay): Promise<boolean> {
  const replacements = run.inFlight.replacements.filter(
    (each) => workloadName(each) === workloadName(pod) && !isPullFailing(each),
  );
  return (await Promise.all(replacements.map((each) => isPulling(run, each)))).includes(true);
}

/** Returns a function that detaches each pod once, and gives the reasons to keep waiting. */
function createAdvancer(run: RunState): (surges: readonly Surge[]) => Promise<readonly Delay[]> {
  const detached = new Set<Surge>();
  return async (surges) => {
    const delays: Delay[] = [];
    for (const surge of surges) {
      try {
        if (!detached.has(surge)) await run.ports.kubernetes.setPodDetached(surge.pod, true);
        detached.add(surge);
        const delay = await pollSurge(run, surge);
        if (delay !== undefined) delays.push(delay);
      } catch (error) {
        if (!(error instanceof PortError)) throw error;
        delays.push({ pod: surge.pod, reason: asWaiting(error).reason });
      }
    }
    return delays;
  };
}

function describeDelays(delays: readonly Delay[]): string {
  return listed(delays.map(({ pod, reason }) => `${workloadName(pod)} (${reason})`));
}

interface Failure {
  readonly node: string;
  readonly reason: string;
  readonly delays: readonly Delay[];
  readonly waitedMs: number;
}

function notReadyError({ node, reason, delays, waitedMs }: Failure): UpgradeError {
  const namespace = delays[0]?.pod.namespace ?? "default";
  let cause = delays.length > 0 && delays.every(({ cannotPull }) => cannotPull) ? "image-pull" : "";
  if (delays.some(({ isDenied }) => isDenied)) cause = "denied";
  const longer = configSetCommand("drain.timeoutSeconds", 120 * Math.ceil(waitedMs / 60_000));
  const values = { node, reason, namespace, after: describeDuration(waitedMs), longer, cause };
  return new UpgradeError("REPLACEMENT_NOT_READY", { values });
}

/**
 * The status is live, and counts a pod only after `minReadySeconds`, but at first it still counts the detached pod. So
 * the pods must agree. Detaches a further pod if no replacement would start otherwise. Throws PortError.
 */
async function pollSurge(run: RunState, { pod, readyBefore }: Surge): Promise<Delay | undefined> {
  const {
    ports: { kubernetes },
    progress,
  } = run;
  const { namespace } = pod;
  const { name } = workloadOf(pod);
  const selection = { apiVersion: "apps/v1", kind: "Deployment", namespace, name };
  const [deployment] = (await kubernetes.objects(selection)) ?? [];
  if (deployment === undefined) return undefined;
  // An autoscaler may have scaled it down meanwhile.
  const desired = replicaCounts("Deployment", deployment).desired;
  const wanted = Math.min(readyBefore, desired);
  if (wanted === 0) {
    // A PDB that expects no pods allows no eviction. Back in its ReplicaSet, the pod is deleted.
    await kubernetes.setPodDetached(pod, false);
    return undefined;
  }
  const isAvailable = Number(fieldsOf(deployment["status"])["availableReplicas"] ?? 0) >= wanted;
  const others = (await kubernetes.podsIn(namespace, isAvailable ? "live" : "watch"))
    .filter((each) => workloadName(each) === workloadName(pod) && each.uid !== pod.uid)
    .filter((each) => !each.isDetached && isActive(each));
  const ready = others.filter((each) => each.ready);
  const isElsewhere = ready.some(
    ({ node }) => node !== pod.node && !progress.nodes.inFlight.has(node),
  );
  const isReplaced = isAvailable && ready.length >= wanted && isElsewhere;
  run.inFlight.noteReplacements(workloadName(pod), isReplaced ? [] : others);
  if (isReplaced) return undefined;
  // After a scale-down, the ReplicaSet may be content with its other pods on this node.
  const [sibling] = others;
  if (
    isAvailable &&
    sibling &&
    others.length >= desired &&
    others.every(({ node, ready }) => ready && node === pod.node)
  )
    await kubernetes.setPodDetached(sibling, true);
  return { pod, ...explainDelay(deployment, others, wanted) };
}

function explainDelay(
  { spec, status }: Fields,
  others: readonly PodFacts[],
  wanted: number,
): Omit<Delay, "pod"> {
  const unready = others.find(({ ready }) => !ready);
  const stall = unready && stallReason(unready);
  if (unready && stall)
    return {
      reason: `pod ${unready.name}: ${stall}`,
      lacksRoom: stall === "Unschedulable",
      cannotPull: isPullFailing(unready),
    };
  if (others.length < wanted) {
    const denial = reportedDenial({ status });
    if (denial !== undefined) return { reason: denial, isDenied: true };
    const conditions = listOf(fieldsOf(status)["conditions"]);
    const failure = conditions.find(({ type }) => type === "ReplicaFailure");
    return { reason: singleLine(textIn(failure?.["message"]) ?? "no pod has been created") };
  }
  const { progressDeadlineSeconds = 600, minReadySeconds = 0 } = fieldsOf(spec);
  const startMs = (Number(progressDeadlineSeconds) + Number(minReadySeconds)) * 1_000;
  if (unready !== undefined) return { reason: `pod ${unready.name} is not ready`, startMs };
  return { reason: "no new pod is available on another node", startMs };
}
