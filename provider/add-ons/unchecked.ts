import { configSetCommand } from "../errors/commands";
import { msg } from "../errors/message";
import type { AddOn, Unchecked } from "../model/add-on";
import type { Finding } from "../model/plan";
import type { Request } from "../model/request";
import { nameOf } from "../model/text";
import { applicationName, fillIn, findAddOn, type NamedPod } from "./match";
import { type AddOnResource, dependsOn, isTrue } from "./resources";
import { isHealthIgnored } from "../workloads/resource-health";

/** An application whose objects do not show whether its data is replicated. */
interface UncheckedApplication extends Unchecked {
  /** Such as `Dragonfly cache/sessions`. */
  readonly title: string;
  readonly pods: readonly NamedPod[];
}

/** The applications of these pods that cannot be checked, other than exempt ones. */
export function findUncheckedApplications(
  addOns: readonly AddOn[],
  pods: readonly NamedPod[],
  resources: readonly AddOnResource[],
): readonly UncheckedApplication[] {
  const covered = resources.filter(
    ({ rule, object }) => isHealthIgnored(object) || isTrue(rule.verified, object),
  );
  const found = new Map<string, UncheckedApplication>();
  for (const pod of pods) {
    const addOn = findAddOn(addOns, pod);
    if (addOn?.unchecked === undefined || addOn.csiDrivers !== undefined) continue;
    if (covered.some((resource) => dependsOn(resource, pod))) continue;
    const application = { namespace: pod.namespace, name: applicationName(addOns, pod) };
    const title = `${addOn.name} ${nameOf(application)}`;
    const { remedy } = addOn.unchecked;
    found.set(title, {
      ...addOn.unchecked,
      ...(remedy !== undefined && { remedy: fillIn(remedy, application) }),
      title,
      pods: [...(found.get(title)?.pods ?? []), pod],
    });
  }
  return [...found.values()];
}

/** The Service that the Prometheus Operator creates, in the namespace that its charts suggest. */
const prometheusUrl = "http://prometheus-operated.monitoring.svc:9090";

/** What to set for data that cannot be checked. A note if the user has set it, and otherwise a warning. */
export function uncheckedAdvice(
  { remedy, query }: Omit<Unchecked, "reason">,
  { nodePauseMs, healthChecks }: Pick<Request, "nodePauseMs" | "healthChecks">,
): Pick<Finding, "severity" | "remedy"> {
  if (healthChecks.some((check) => check.kind === "prometheus" && check.query === query))
    return {
      severity: "note",
      remedy: "No action is needed. Your health check waits for the replicas.",
    };
  if (nodePauseMs !== undefined) {
    const advice = "Make sure that a resynchronization takes less than drain.pauseSeconds.";
    return { severity: "note", remedy: advice };
  }
  const pause = msg`upgrade one node at a time from now on, and pause after each for longer than a resynchronization takes: ${configSetCommand("drain.pauseSeconds", 1800)}.`;
  if (remedy !== undefined) return { severity: "warning", remedy: msg`${remedy} Or ${pause}` };
  // Unlike `expect: empty`, this fails if the metric is not collected.
  const check = { prometheus: { url: prometheusUrl, query, expect: { below: 1 } }, timeout: "1h" };
  const add = configSetCommand(`healthChecks[${healthChecks.length}]`, JSON.stringify(check));
  return {
    severity: "warning",
    remedy:
      query === undefined
        ? msg`Add a health check that passes only while all replicas are in sync, or ${pause}`
        : msg`Add a health check, with the URL of your Prometheus: ${add}. Or ${pause}`,
  };
}
