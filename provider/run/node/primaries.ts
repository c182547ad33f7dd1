import { knownAddOns } from "../../add-ons/catalogue";
import { applicationName, findAddOn, findPrimaryRule } from "../../add-ons/match";
import { groupBy } from "../../model/text";
import { type PodFacts, PortError } from "../../ports";
import { hasFinished } from "../../ports/inspection";
import type { RunState } from "../run-state";
import { podIdentity } from "./workload-owners";

/**
 * The number of primaries on each node right now. Those nodes go last, so that a primary moves to a node that is
 * already upgraded. Also reports each switchover since the previous call. Empty if the pods cannot be read, because the
 * order does not affect safety.
 */
export async function locatePrimaries(run: RunState): Promise<ReadonlyMap<string, number>> {
  try {
    const primaries = await readPrimaries(run);
    reportSwitchovers(run, primaries);
    const byNode = groupBy(primaries, ({ node }) => node);
    return new Map([...byNode].map(([node, pods]) => [node, pods.length]));
  } catch (error) {
    if (error instanceof PortError) return new Map();
    throw error;
  }
}

/** Lists all pods once per run. After that, a cluster without such applications costs no request. */
async function readPrimaries({ ports, request, record }: RunState): Promise<readonly PodFacts[]> {
  const { kubernetes } = ports;
  const addOns = knownAddOns(request);
  if (record.primaryNamespaces === undefined) {
    const all = await kubernetes.objects({ apiVersion: "v1", kind: "Pod", namespace: undefined });
    const members = (all ?? []).map(podIdentity).filter((pod) => findAddOn(addOns, pod)?.primary);
    record.primaryNamespaces = [...new Set(members.map(({ namespace }) => namespace))];
  }
  const pods = await Promise.all(record.primaryNamespaces.map((name) => kubernetes.podsIn(name)));
  return pods
    .flat()
    .filter((pod) => !pod.terminating && !hasFinished(pod) && findPrimaryRule(addOns, pod));
}

/** During a switchover, an application can have no primary or two, so only a new one counts. */
function reportSwitchovers({ ports, request, record }: RunState, pods: readonly PodFacts[]): void {
  const addOns = knownAddOns(request);
  const applications = groupBy(pods, (pod) => `${pod.namespace}/${applicationName(addOns, pod)}`);
  for (const [application, primaries] of applications) {
    const names = primaries.map(({ name }) => name);
    const before = record.primaries.get(application) ?? names;
    if (names.some((name) => !before.includes(name))) ports.reporter.switchedOver?.(application);
    record.primaries.set(application, names);
  }
}
