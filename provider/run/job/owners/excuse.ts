// The one decision on whether a pod's failure counts against a change.
import { isLossAccepted } from "../../../disruption/startup/exemptions";
import { isSelected } from "../../../model/kubernetes-objects";
import type { Request } from "../../../model/request";
import type { PodFacts } from "../../../workloads/pod";
import { workloadOf } from "../../../workloads/workload";

/** The setting or the entry of `allow` with which the user lets a pod fail. */
export type Exemption = "brokenPods" | "lose-workload";

/** Why no failure of a template says anything about the change. */
type TemplateExcuse =
  "failed-long-after" | "failed-before" | "fails-without-change" | "users-rollout" | "never-worked";

/** `exits-as-before`: it kept exiting before the upgrade, and does no worse now. */
export type Excuse = Exemption | "exits-as-before" | TemplateExcuse;

/** What is known of a pod, and of its template. */
export interface Standing {
  readonly exitsAsBefore: boolean;
  /** It began to fail hours after the last job. */
  readonly isExpired: boolean;
  /** It has been unready since before the upgrade. */
  readonly predatesUpgrade: boolean;
  readonly template: TemplateStanding;
}

export interface TemplateStanding {
  /** This job has seen it work, or it has worked in an earlier one. */
  readonly worked: "now" | "earlier" | "never";
  /** One of its pods began to fail hours after the last job. */
  readonly hasExpiredPod: boolean;
  /** It was failing before the upgrade. */
  readonly wasBroken: boolean;
  readonly failsWithoutChange: boolean;
  /** The user has deployed it since Kubernetes began to change. */
  readonly isUsersRollout: boolean;
}

/** What the run knows besides the pod's history. */
export interface ExcuseContext {
  readonly exemption: Exemption | undefined;
  /** Its template has an open regression, so what it shows from now on is part of that. */
  readonly hasRegression: boolean;
  /** A repair has just installed it, so it must work whatever its predecessor did. */
  readonly isNewComponent: boolean;
  readonly isKubernetesHop: boolean;
}

export function exemptionOf(
  request: Pick<Request, "brokenPods" | "allow">,
  pod: PodFacts,
): Exemption | undefined {
  if (isSelected(request.brokenPods, pod.labels)) return "brokenPods";
  return isLossAccepted(request, workloadOf(pod)) ? "lose-workload" : undefined;
}

/** Undefined if the pod's failure counts. */
export function decideExcuse(pod: Standing, context: ExcuseContext): Excuse | undefined {
  if (context.exemption !== undefined) return context.exemption;
  if (pod.exitsAsBefore) return "exits-as-before";
  if (pod.isExpired) return "failed-long-after";
  return pod.predatesUpgrade ? "failed-before" : excuseOfTemplate(pod.template, context);
}

/** The part of `decideExcuse` that applies to all pods of a template. */
export function excuseOfTemplate(
  template: TemplateStanding,
  context: Omit<ExcuseContext, "exemption">,
): TemplateExcuse | undefined {
  if (context.isNewComponent) return undefined;
  if (template.hasExpiredPod && template.worked !== "now") return "failed-long-after";
  if (context.hasRegression) return undefined;
  if (template.wasBroken) return "failed-before";
  if (template.failsWithoutChange) return "fails-without-change";
  if (context.isKubernetesHop && template.isUsersRollout) return "users-rollout";
  return template.worked === "never" ? "never-worked" : undefined;
}
