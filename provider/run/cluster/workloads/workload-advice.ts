import { knownAddOns } from "../../../add-ons/catalogue";
import { findAddOn, findAdvice } from "../../../add-ons/match";
import { configMergeCommand, configSetCommand } from "../../../errors/commands";
import { type Message, msg } from "../../../errors/message";
import type { ErrorValues } from "../../../errors/error-entry";
import type { Request } from "../../../model/request";
import { nameOf } from "../../../model/text";
import type { Loss } from "./workload-recovery";
import { isPullFailing, isStarting } from "../../../workloads/failing-pods";
import { exemptCommand } from "../../../workloads/resource-health";
import type { PodFacts } from "../../../workloads/pod";

/** What add-ons advise for pods that run but are not ready, in full sentences. */
export function unreadyAdvice(request: Request, losses: readonly Loss[]): readonly Message[] {
  const pods = losses.flatMap(({ workloads }) => workloads).flatMap((each) => each.unreadyPods);
  return pods.filter(isStarting).flatMap((pod) => {
    const advice = findAdvice(knownAddOns(request), pod, "unready");
    return advice === undefined ? [] : msg`Pod ${nameOf(pod)} is not ready. ${advice}`;
  });
}

/** What the user can do about these losses, and the settings with which the next run does not wait for them. */
export function recoveryAdvice(
  request: Request,
  losses: readonly Loss[],
  { isSoak, upgraded }: { readonly isSoak: boolean; readonly upgraded: readonly string[] },
): ErrorValues {
  // A pod that the upgrade took down is not ignored, since its siblings would be taken down next.
  const flaky = isSoak ? losses.flatMap(({ workloads }) => workloads) : [];
  const unready = flaky.flatMap((each) => each.unreadyPods);
  const pods = unready.some((pod) => upgraded.includes(pod.node)) ? [] : unready;
  const isOnlyStatus = losses.every(({ workloads }) => workloads.length === 0);
  const [unhealthy] = isOnlyStatus ? losses.flatMap((loss) => loss.unhealthy) : [];
  const resources = losses.flatMap((loss) => loss.resources.map(({ name }) => name));
  const varying = [...new Set([...request.varyingResources, ...resources])];
  const [action] = unreadyAdvice(request, losses);
  return {
    ...(losses.length > 0 && losses.every(isOfPulls) && { cause: "image-pull" }),
    ...(action !== undefined && { action }),
    ...(pods.length === 0 ? {} : { ignorePods: brokenPodsAdvice(request, pods) }),
    ...(unhealthy && { ignoreHealth: exemptCommand(unhealthy.owner) }),
    ...(resources.length === 0
      ? {}
      : { ignoreResources: configMergeCommand("varyingResources", varying) }),
  };
}

function isOfPulls({ workloads, unhealthy, resources }: Loss): boolean {
  return (
    workloads.length > 0 &&
    unhealthy.length + resources.length === 0 &&
    workloads.every(({ unreadyPods }) => unreadyPods.length > 0 && unreadyPods.every(isPullFailing))
  );
}

/** Labels that name an application, best first. */
const nameLabels = ["strimzi.io/name", "app.kubernetes.io/name", "app", "k8s-app", "name"];

function brokenPodsAdvice(request: Request, pods: readonly PodFacts[]): Message {
  const labels = pods.map((pod) => pod.labels);
  const known = pods.flatMap((pod) => findAddOn(knownAddOns(request), pod)?.nameLabel ?? []);
  const key = [...known, ...nameLabels].find((name) => labels.every((each) => name in each));
  // There is one selector, and a command would replace the one that is set.
  if (key === undefined || request.brokenPods !== undefined)
    return "select them by a label in brokenPods";
  const values = [...new Set(labels.map((each) => each[key]))].join(",");
  const selector = values.includes(",") ? `${key} in (${values})` : `${key}=${values}`;
  return configSetCommand("brokenPods", selector);
}
