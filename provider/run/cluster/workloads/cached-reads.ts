import type { AddOn } from "../../../model/add-on";
import { isSelected, type LabelSelector } from "../../../model/kubernetes-objects";
import type { KubernetesApi } from "../../../ports";
import { listingOnce } from "../../../ports/requests";
import type { RunState } from "../../job/run-state";
import { knownAddOns } from "../../../add-ons/catalogue";
import { willFinish } from "../../../add-ons/match";
import type { PodFacts } from "../../../workloads/pod";
import { type Scope, WorkloadCache } from "../../../workloads/workload-cache";

/** What the checks of one poll share, so that each request is sent once. */
export interface CachedReads {
  readonly kubernetes: Pick<KubernetesApi, "objects">;
  readonly workloads: WorkloadCache;
  readonly addOns: readonly AddOn[];
  readonly brokenPods: LabelSelector | undefined;
}

export function newCachedReads(
  { ports, request }: Pick<RunState, "ports" | "request">,
  scope: Scope = "node",
): CachedReads {
  const kubernetes = { ...ports.kubernetes, ...listingOnce(ports.kubernetes) };
  const addOns = knownAddOns(request);
  const workloads = new WorkloadCache(kubernetes, scope, (pod) => willFinish(addOns, pod));
  return { kubernetes, workloads, addOns, brokenPods: request.brokenPods };
}

/** Whether `brokenPods` selects the pod. */
export function isBroken({ brokenPods }: CachedReads, pod: PodFacts): boolean {
  return isSelected(brokenPods, pod.labels);
}
