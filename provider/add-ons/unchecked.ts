import { adviceFromData } from "../errors/shell-commands";
import { chain, configSetCommand } from "../errors/commands";
import { type Message, msg } from "../errors/message";
import type { AddOn, Unchecked } from "../model/add-on";
import type { Finding } from "../model/plan";
import type { Request } from "../model/request";
import { nameOf } from "../model/text";
import { applicationName, findAddOn, type NamedPod } from "./match";
import { type AddOnResource, dependsOn, isTrue } from "./resources";
import { isHealthIgnored } from "../workloads/resource-health";

/** An application whose objects do not show whether its data is replicated. */
interface UncheckedApplication extends Omit<Unchecked, "remedy"> {
  readonly remedy?: Message;
  /** Such as `Dragonfly cache/sessions`. */
  readonly title: string;
  readonly addOn: AddOn;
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
      ...(remedy !== undefined && { remedy: adviceFromData(remedy, application) }),
      title,
      addOn,
      pods: [...(found.get(title)?.pods ?? []), pod],
    });
  }
  return [...found.values()];
}

/** The Service that the Prometheus Operator creates, in the namespace that its charts suggest. */
const prometheusUrl = "http://prometheus-operated.monitoring.svc:9090";

type Settings = Pick<Request, "nodePauseMs" | "healthChecks" | "addOns">;

interface UncheckedSystem extends Pick<UncheckedApplication, "remedy" | "query"> {
  /** Undefined if it is not known to replicate. */
  readonly addOn?: AddOn | undefined;
}

/**
 * What to set for data that cannot be checked. A note once the user has set the system's own query or a pause. Until then
 * a system that is known to replicate is a blocker, unless `onlyWarns`.
 */
export function uncheckedAdvice(
  system: UncheckedSystem,
  request: Settings,
  { onlyWarns }: { readonly onlyWarns: boolean },
): Pick<Finding, "severity" | "remedy"> {
  const { nodePauseMs, healthChecks } = request;
  if (healthChecks.some((check) => check.kind === "prometheus" && check.query === system.query))
    return {
      severity: "note",
      remedy: "No action is needed. Your health check waits for the replicas.",
    };
  if (nodePauseMs !== undefined) {
    const advice = "Make sure that a resynchronization takes less than drain.pauseSeconds.";
    return { severity: "note", remedy: advice };
  }
  const { addOn } = system;
  const remedy = waitAdvice(system, request);
  if (addOn === undefined) return { severity: "warning", remedy };
  return {
    severity: onlyWarns ? "warning" : "blocker",
    remedy:
      healthChecks.length === 0
        ? remedy
        : msg`${remedy} Or, if one of your health checks already waits for these replicas, declare that: ${declareOwnCheck(addOn, request)}.`,
  };
}

function waitAdvice({ remedy, query }: UncheckedSystem, { healthChecks }: Settings): Message {
  const pause = msg`upgrade one node at a time from now on, and wait after each for longer than a resynchronization takes: ${configSetCommand("drain.pauseSeconds", 1800)}.`;
  if (remedy !== undefined) return msg`${remedy} Or ${pause}`;
  if (query === undefined)
    return msg`Add a health check that passes only while all replicas are in sync, or ${pause}`;
  // Unlike `expect: empty`, this fails if the metric is not collected.
  const check = { prometheus: { url: prometheusUrl, query, expect: { below: 1 } }, timeout: "1h" };
  const add = configSetCommand(`healthChecks[${healthChecks.length}]`, JSON.stringify(check));
  return msg`Add a health check, with the URL of your Prometheus: ${add}. Or ${pause}`;
}

/** The entry of `addOns` that replaces this one. It has the user's query if their only check is one, and otherwise no `unchecked`. */
function declareOwnCheck(addOn: AddOn, { healthChecks, addOns = [] }: Settings): Message {
  const { sources: _sources, unchecked, ...rest } = addOn;
  const [only, ...others] = healthChecks;
  const query = only?.kind === "prometheus" && others.length === 0 ? only.query : undefined;
  const entry = query === undefined ? rest : { ...rest, unchecked: { ...unchecked, query } };
  const index = addOns.includes(addOn) ? addOns.indexOf(addOn) : addOns.length;
  const set = configSetCommand(`addOns[${index}]`, JSON.stringify(entry));
  // Only `unchecked` keeps a wave from taking two replicas of a volume, which no health check could prevent.
  const needsLimit = query === undefined && addOn.csiDrivers !== undefined;
  return chain([set, ...(needsLimit ? [configSetCommand("workers.parallel", 1)] : [])]);
}
