import { type Fields, fieldsOf } from "../../../model/fields";
import { replicaCounts } from "../../../model/kubernetes-objects";
import type { WorkloadRollout } from "../../../model/unresolved";
import { type Clock, pacedMs } from "../../../ports";
import {
  crashLoopRestarts,
  describeUnreadyPod,
  isPullFailing,
  isStalled,
} from "../../../workloads/failing-pods";
import { lastRunMsOf, type PodFacts, restartCount } from "../../../workloads/pod";
import { templateKey } from "../../../workloads/workload";
import { minSteadyMs } from "../../../workloads/pod-symptoms";
import { resumed } from "./paused-rollout";

export interface RolloutFacts
  extends Pick<WorkloadRollout, "kind" | "unavailable">, Pick<Clock, "pace"> {
  readonly object: Fields;
  /** Its active pods. */
  readonly pods: readonly PodFacts[];
  /** How long a pod has been ready without a restart. */
  readonly workingMs: (pod: PodFacts) => number;
  /** How long at least one of the new pods must have worked. */
  readonly steadyMs: number;
}

export interface RolloutProblem {
  /** `failing`: its new pods cannot run, as opposed to being slow or waiting for a registry. */
  readonly kind: "progressing" | "failing";
  readonly reason: string;
  /** The number of pods that have yet to be replaced or to get ready. */
  readonly missing: number;
}

/** Undefined if the rollout is complete and steady, or if nothing can be expected of it. */
export function findRolloutProblem(facts: RolloutFacts): RolloutProblem | undefined {
  const { kind, object, unavailable } = facts;
  const { desired, ready } = replicaCounts(kind, object);
  const status = fieldsOf(object["status"]);
  if (isManual(resumed(object)) || (unavailable > 0 && unavailable >= desired)) return undefined;
  if (isUnobserved(object))
    return { kind: "progressing", reason: "its controller has not seen it yet", missing: Infinity };

  const pods = newestPods(facts.pods);
  const updated = Number(status["updatedNumberScheduled"] ?? status["updatedReplicas"] ?? 0);
  const unready = pods.filter((pod) => !pod.ready);
  const down = Math.max(desired - ready, unready.length);
  const missing = Math.max(0, desired - updated) + Math.max(0, down - unavailable);
  const failing =
    updated > 0 ? pods.filter((pod) => isFailing(pod, facts))[unavailable] : undefined;
  if (failing !== undefined) return { kind: "failing", reason: describeFailing(failing), missing };
  if (missing > 0) {
    const reasons = [
      `${updated} of ${desired} pods are updated`,
      ...unready.slice(0, 1).map(describeUnreadyPod),
    ];
    return { kind: "progressing", reason: reasons.join(", and "), missing };
  }
  return isSteady(pods, facts)
    ? undefined
    : { kind: "progressing", reason: "its new pods must stay ready", missing };
}

/** Whether the controller has yet to see the workload's latest change. */
export function isUnobserved({ metadata, status }: Fields): boolean {
  return (
    Number(fieldsOf(status)["observedGeneration"] ?? 0) < Number(fieldsOf(metadata)["generation"])
  );
}

/** With these settings, the user decides when pods are replaced. */
function isManual({ spec }: Fields): boolean {
  const { paused, updateStrategy } = fieldsOf(spec);
  const { type, rollingUpdate } = fieldsOf(updateStrategy);
  return paused === true || type === "OnDelete" || Number(fieldsOf(rollingUpdate)["partition"]) > 0;
}

/** The pods of the template from which the last one was created, oldest first. */
export function newestPods(pods: readonly PodFacts[]): readonly PodFacts[] {
  const sorted = pods.toSorted((left, right) => (left.createdAt ?? 0) - (right.createdAt ?? 0));
  const newest = sorted.at(-1);
  return sorted.filter((pod) => templateKey(pod) === templateKey(newest ?? pod));
}

function isFailing(pod: PodFacts, facts: RolloutFacts): boolean {
  if (isPullFailing(pod) || pod.unscheduled !== undefined) return false;
  return isStalled(pod) || (restartCount(pod) >= crashLoopRestarts && !hasSettled(pod, facts));
}

function describeFailing(pod: PodFacts): string {
  return pod.ready ? `pod ${pod.name} keeps crashing` : describeUnreadyPod(pod);
}

/** A container that exited after a longer run is in no crash loop. */
const maxShortRunMs = 300_000;

/** A pod without a readiness probe is ready between its crashes, so it must outlive its previous run. */
export function hasSettled(
  pod: PodFacts,
  facts: Pick<RolloutFacts, "workingMs" | "pace">,
): boolean {
  const lastRunMs = lastRunMsOf(pod);
  return (
    facts.workingMs(pod) >=
    pacedMs(facts, minSteadyMs) + (lastRunMs > maxShortRunMs ? 0 : lastRunMs)
  );
}

function isSteady(pods: readonly PodFacts[], facts: RolloutFacts): boolean {
  const unsettled = pods.filter((pod) => restartCount(pod) > 0 && !hasSettled(pod, facts));
  if (unsettled.length > facts.unavailable) return false;
  const steadyMs = pacedMs(facts, facts.steadyMs);
  return pods.length === 0 || pods.some((pod) => facts.workingMs(pod) >= steadyMs);
}
