import { isLossAccepted } from "../../disruption/startup/exemptions";
import { timeOfDay } from "../../ports";
import { perRun, type RunState } from "../run-state";
import { type ObservedNode, unchangedNodes } from "./changed-nodes";
import { minSteadyMs, type Symptom, symptomOf } from "./pod-symptoms";
import { knownAddOns } from "../../add-ons/catalogue";
import { willFinish } from "../../add-ons/match";
import { isSelected } from "../../model/kubernetes-objects";
import { getOrCreate } from "../../model/memoize";
import { failureReason, isCrashLooping } from "../../workloads/failing-pods";
import {
  isActive,
  isServing,
  lastStartedAt,
  needsEviction,
  type PodFacts,
  restartCount,
} from "../../workloads/pod";
import { isNodeBound, templateKey, workloadOf } from "../../workloads/workload";

/** A pod on a changed node that does not work, although its workload did before the change. */
export interface PodFault {
  readonly pod: PodFacts;
  readonly symptom: Exclude<Symptom, "none">;
}

/** The sets hold values of `templateKey`. */
const memory = perRun(() => ({
  /** A pod was seen working. Any other template is new, and its failure is the user's rollout. */
  working: new Set<string>(),
  /** A pod has failed without the change, so a failure with it proves nothing. */
  unhealthy: new Set<string>(),
  /** The restart counts of pods when their node was verified, by UID. */
  restarts: new Map<string, number>(),
  /** Since when each pod on a changed node has been seen without a running container, by UID. */
  notStartedSince: new Map<string, number>(),
  /** Since when each ready pod on a changed node has been seen with this restart count, by UID. */
  readySince: new Map<string, { readonly at: number; readonly restarts: number }>(),
}));

/** All pods, and the faults among them. */
export interface PodObservation {
  readonly pods: readonly PodFacts[];
  readonly faults: readonly PodFault[];
}

/**
 * Compares the pods of the changed nodes with what is known of their templates. While they work, it reads only the watch, so
 * it costs no request however many nodes have changed. Throws PortError.
 */
export async function observePods(
  run: RunState,
  changed: readonly ObservedNode[],
): Promise<PodObservation> {
  const { request, ports, progress } = run;
  const { working, unhealthy, restarts } = memory(run);
  const addOns = knownAddOns(request);
  const now = timeOfDay(ports.clock);
  const hosts = new Set(changed.map(({ node }) => node));
  const isObserved = (pod: PodFacts): boolean => isActive(pod) && !willFinish(addOns, pod);
  const isSuspect = (pod: PodFacts): boolean => {
    if (!hosts.has(pod.node) || !isObserved(pod) || isExempt(run, pod)) return false;
    const symptom = symptomOf(pod, restarts.get(pod.uid) ?? 0, now);
    if (symptom === "none" || symptom === "starting" || !wasHealthy(run, pod)) return false;
    return symptom !== "not-started" || isSlowToStart(run, pod);
  };
  const pods = (await listConfirmed(run, isSuspect)).filter(isObserved);
  for (const { verified } of changed) for (const key of verified.unhealthy) unhealthy.add(key);
  // An interrupted run may have moved every replica to a changed node. Only the counter-test shows whether they worked.
  const isResuming = progress.begun.length === 0 && unchangedNodes(run).length > 0;
  const mayHaveMoved = (pod: PodFacts): boolean =>
    isResuming && hosts.has(pod.node) && pod.controller !== undefined && needsEviction(pod);
  for (const pod of pods) {
    if (worksSteadily(pod, now) || mayHaveMoved(pod)) working.add(templateKey(pod));
    // Later, a pod may also fail because a node that it needs is down.
    else if (progress.begun.length === 0 && isFailingWithoutChange(pod, hosts, now))
      unhealthy.add(templateKey(pod));
  }
  const faults: PodFault[] = [];
  for (const pod of pods.filter(({ node }) => hosts.has(node))) {
    trackReadiness(run, pod);
    const symptom = symptomOf(pod, restarts.get(pod.uid) ?? 0, now);
    if (symptom === "none" || isExempt(run, pod)) continue;
    if (wasHealthy(run, pod)) faults.push({ pod, symptom });
  }
  return { pods, faults };
}

/** Every new pod is without a running container for a while. No verdict is reached within this time. */
const usualStartMs = 30_000;

function isSlowToStart(run: RunState, pod: PodFacts): boolean {
  return notStartedMs(run, pod) >= Math.min(usualStartMs, run.request.timeouts.recoveryMs);
}

/** The time since the pod was first seen without a running container. */
export function notStartedMs(run: RunState, { uid }: PodFacts): number {
  const now = run.ports.clock.now();
  return now - getOrCreate(memory(run).notStartedSince, uid, () => now);
}

/** A stale watch shows a pod as failing long after it has started, so the nodes of suspect pods are read live. */
async function listConfirmed(
  { ports: { kubernetes } }: RunState,
  isSuspect: (pod: PodFacts) => boolean,
): Promise<readonly PodFacts[]> {
  const watched = await kubernetes.listPods({}, "watch");
  const nodes = new Set(watched.filter(isSuspect).map(({ node }) => node));
  const live = await Promise.all([...nodes].map((node) => kubernetes.listPods({ node })));
  return [...watched.filter(({ node }) => !nodes.has(node)), ...live.flat()];
}

/** A pod without a probe is also Ready in the moments between its crashes. */
function worksSteadily(pod: PodFacts, now: number): boolean {
  const runningMs = now - (lastStartedAt(pod) ?? -Infinity);
  return isServing(pod) && !isCrashLooping(pod, now) && runningMs >= minSteadyMs;
}

/** Whether the pod's template was seen working, and has not failed without the change. */
export function wasHealthy(run: RunState, pod: PodFacts): boolean {
  const { working, unhealthy } = memory(run);
  return working.has(templateKey(pod)) && !unhealthy.has(templateKey(pod));
}

function trackReadiness(run: RunState, pod: PodFacts): void {
  const { readySince } = memory(run);
  const restarts = restartCount(pod);
  if (!pod.ready) readySince.delete(pod.uid);
  else if (readySince.get(pod.uid)?.restarts !== restarts)
    readySince.set(pod.uid, { at: run.ports.clock.now(), restarts });
}

/** Whether the pod is on a changed node, and has stayed ready there. This uses the run's clock, as the node's may differ. */
export function hasStayedReady(run: RunState, { uid }: PodFacts): boolean {
  const { at = Infinity } = memory(run).readySince.get(uid) ?? {};
  return run.ports.clock.now() - at >= minSteadyMs;
}

function isFailingWithoutChange(pod: PodFacts, hosts: ReadonlySet<string>, now: number): boolean {
  return pod.node !== "" && !hosts.has(pod.node) && failureReason(pod, now) !== undefined;
}

/** Whether `brokenPods` or an entry of `allow` says that the pod may fail. */
export function isExempt({ request }: RunState, pod: PodFacts): boolean {
  return isSelected(request.brokenPods, pod.labels) || isLossAccepted(request, workloadOf(pod));
}

/** Records that the pod's template also fails without the change. */
export function recordUnhealthy(run: RunState, pod: PodFacts): void {
  memory(run).unhealthy.add(templateKey(pod));
}

/** The run record has room for this many templates per node. */
const maxRecorded = 20;

/**
 * Takes the pods of a node that has passed its verification as its normal state. Returns the templates that a later run
 * must know to be unhealthy, other than the `recorded` ones. Throws PortError.
 */
export async function acceptPods(
  run: RunState,
  node: string,
  recorded: readonly string[],
): Promise<readonly string[]> {
  const { unhealthy, restarts } = memory(run);
  for (const pod of await run.ports.kubernetes.listPods({ node }, "watch")) {
    restarts.set(pod.uid, restartCount(pod));
    // The verification has not expected this pod, so it was unready before the change too.
    if (isActive(pod) && !pod.ready && isNodeBound(workloadOf(pod)))
      unhealthy.add(templateKey(pod));
  }
  return [...unhealthy].filter((key) => !recorded.includes(key)).slice(0, maxRecorded);
}
