// Connects the decisions of `owners/excuse.ts` to a run.
import { installerContents } from "../../../model/images";
import { isTestableTemplate } from "../../../model/regression";
import type { BegunHop } from "../../../model/unresolved";
import { includesPod } from "../../../workloads/damaged-pods";
import { failsAsBefore } from "../../../workloads/past-failures";
import type { PodFacts } from "../../../workloads/pod";
import { isStateful, templateKey, workloadOf } from "../../../workloads/workload";
import { pendingDamage } from "../../job/hop/damage";
import { clusterNow } from "../../job/cluster-time";
import { isReverting, type KnownFacts, type RunState } from "../../job/run-state";
import {
  decideExcuse,
  type Excuse,
  type ExcuseContext,
  excuseOfTemplate,
  exemptionOf,
} from "../../job/owners/excuse";
import { mayBeSlow } from "./start-times";

type Subject = Pick<RunState, "request" | "hopRecord" | "regressions" | "workloads">;

/** Why the pod's failure says nothing about the change. Undefined if it counts. */
export function excuseOf(run: KnownFacts, pod: PodFacts): Excuse | undefined {
  const context = { ...contextOf(run, pod), exemption: exemptionOf(run.request, pod) };
  return decideExcuse(run.workloads.standingOf(pod, clusterNow(run)), context);
}

/**
 * The pods for which each excuse ends a wait for recovery. A baseline counts only pods that were ready, so it outweighs what
 * the history of a template suggests.
 */
const excusedFromRecovery: Readonly<Record<Excuse, "all" | "stateless" | "none">> = {
  brokenPods: "all",
  "lose-workload": "all",
  // Its peers may need a stateful pod for their quorum.
  "exits-as-before": "stateless",
  "failed-long-after": "none",
  "failed-before": "none",
  "fails-without-change": "none",
  "users-rollout": "none",
  "never-worked": "none",
};

/** Whether a wait for recovery may end while the pod is not ready. */
export function isRecoveryExcused(run: KnownFacts, pod: PodFacts): boolean {
  const excuse = excuseOf(run, pod);
  const pods = excuse === undefined ? "none" : excusedFromRecovery[excuse];
  return pods === "all" || (pods === "stateless" && !isStateful(workloadOf(pod)));
}

/** Whether the failure of no pod of this one's template counts. */
export function isTemplateExcused(run: Subject, pod: PodFacts): boolean {
  return excuseOfTemplate(run.workloads.templateOf(pod), contextOf(run, pod)) !== undefined;
}

function contextOf(
  { hopRecord, regressions }: Subject,
  pod: PodFacts,
): Omit<ExcuseContext, "exemption"> {
  return {
    hasRegression: regressions.ofPod(pod) !== undefined,
    isNewComponent: isNewComponent(hopRecord.current, pod),
    isKubernetesHop: hopRecord.current?.kind === "kubernetes",
  };
}

/** A control-plane component that a repair has replaced must work, whatever its predecessor did and its node still runs. */
export function isNewComponent(hop: BegunHop | undefined, pod: PodFacts): boolean {
  if (hop?.kind !== "kubernetes" || !hop.isRepair || !hop.isUpgrade) return false;
  return pod.isMirror && pod.images.some((image) => installerContents(image).version === hop.to);
}

/**
 * How long a pod may fail in a way that it has recovered from before; 0 for any other failure. Its status does not show how
 * long that took. By default it gets 30 minutes, and then does worse than before.
 */
export function extraPatienceMs(run: KnownFacts, pod: PodFacts): number {
  const { timeouts, drain } = run.request;
  const before = run.workloads.storedFor(templateKey(pod));
  if (before === undefined || !isTestableTemplate(before)) return 0;
  if (!failsAsBefore(pod, before, clusterNow(run))) return 0;
  return Math.min(3 * timeouts.recoveryMs, drain.waitMs);
}

/** Whether the pod is among those that its node's rollback or repair is meant to bring back. No PDB holds such a pod. */
export function failsWithChange(run: KnownFacts, pod: PodFacts): boolean {
  if (pod.ready || pod.controller === undefined) return false;
  if (!isReverting(run) && !includesPod(pendingDamage(run), pod)) return false;
  // A database that is still recovering its data keeps the protection of its PDB.
  return !mayBeSlow(run, pod);
}
