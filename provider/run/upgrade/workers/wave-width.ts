import { storableImage } from "../../../errors/redact";
import { type Change, ownChanges } from "../../../model/changes/hop-changes";
import { isPatch } from "../../../model/changes/parts";
import type { UpgradeNode } from "../../../model/plan";
import { groupBy } from "../../../model/text";
import type { BegunHop } from "../../../model/unresolved";
import { waveWidth, workerLimit } from "../../../model/waves";
import { pacedMs } from "../../../ports";
import { needsOneAtATime } from "../../../storage/wave-storage";
import { isApplicationPod } from "../../../workloads/kubelet-watch";
import { isActive, type PodFacts } from "../../../workloads/pod";
import { minSteadyMs } from "../../../workloads/pod-symptoms";
import { excuseOf } from "../../cluster/workloads/excuses";
import { workingMs } from "../../cluster/workloads/pod-history";
import { continuedHop } from "../../job/hop/begun-hop";
import { pendingTurns } from "../../job/progress";
import type { KnownFacts, RunState } from "../../job/run-state";

/** The most workers that may be in flight. */
export async function readWorkerLimit({ ports, request, snapshot }: RunState): Promise<number> {
  const limit = workerLimit(request.workersParallel, snapshot.nodes);
  return limit === 1 || (await needsOneAtATime(ports.kubernetes, request)) ? 1 : limit;
}

export interface PassView {
  /** The workers that have yet to finish their turns. */
  readonly unfinished: ReadonlySet<string>;
  /** After a failure, the workers that have finished in this job. What had passed before did not prevent that failure. */
  readonly sinceFailure: ReadonlySet<string> | undefined;
}

/** The workers that have passed their turns with the same change as `next`, in this job or an earlier one. */
export function passedWorkers(
  hop: BegunHop | undefined,
  next: UpgradeNode,
  { unfinished, sinceFailure }: PassView,
): readonly string[] {
  const hasPassed = ({ verified, hasFailed, isSuspect, rollback, patched }: Change): boolean => {
    if (verified === undefined || hasFailed || isSuspect || rollback !== undefined) return false;
    // Pods stay ready under a broken kubelet until their probes fail. An older kubelet is not watched.
    return patched === undefined || patched.isWatched === true || hop?.isUpgrade === false;
  };
  return ownChanges(hop)
    .filter((changed) => !changed.isControlPlane && hasPassed(changed))
    .filter(({ image }) => isPatch(next) || image === storableImage(next.image))
    .map(({ node }) => node)
    .filter((node) => !unfinished.has(node) && sinceFailure?.has(node) !== false);
}

/** What an application's pod shows of its node. One that is excused, or has yet to run its work, shows `nothing`. */
export type PodEvidence = "works" | "open" | "nothing";

/** A node is empty after its drain, so it has shown nothing until later drains move applications to it. */
export function hasRunWorkloads(evidence: readonly PodEvidence[]): boolean {
  return evidence.includes("works") && !evidence.includes("open");
}

function evidenceOf(run: KnownFacts, pod: PodFacts): PodEvidence {
  if (excuseOf(run, pod) !== undefined) return "nothing";
  if (workingMs(run, pod) >= pacedMs(run.ports.clock, minSteadyMs)) return "works";
  return pod.runsToCompletion ? "nothing" : "open";
}

/** What a roll knows of its workers. */
export interface WidthView {
  readonly limit: number;
  readonly running: readonly string[];
  readonly done: ReadonlySet<string>;
  /** The workers that have been seen to run workloads. Pods that arrive later do not narrow the wave again. */
  readonly exercised: Set<string>;
  readonly pods: readonly PodFacts[];
}

/**
 * How many workers may be in flight once `next` has started. It is derived from the run record and the pods, so the
 * next job continues with the same width. A worker without applications risks none, so for it an empty one is a test.
 */
export function allowedWidth(run: KnownFacts, next: UpgradeNode, view: WidthView): number {
  const { limit, running, done, exercised } = view;
  const pending = pendingTurns(run, "upgrade-worker").map(({ node }) => node);
  const passed = passedWorkers(continuedHop(run), next, {
    unfinished: new Set([...pending, ...running]),
    sinceFailure: run.unresolved.failure === undefined ? undefined : done,
  });
  const applications = view.pods.filter((pod) => isActive(pod) && isApplicationPod(pod));
  const byNode = groupBy(applications, ({ node }) => node);
  if (!byNode.has(next.node)) return waveWidth(passed.length, limit);
  for (const node of passed.filter((each) => !exercised.has(each))) {
    const evidence = (byNode.get(node) ?? []).map((pod) => evidenceOf(run, pod));
    if (hasRunWorkloads(evidence)) exercised.add(node);
  }
  return waveWidth(passed.filter((node) => exercised.has(node)).length, limit);
}
