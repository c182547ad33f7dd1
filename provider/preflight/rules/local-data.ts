import { knownAddOns } from "../../add-ons/catalogue";
import { obstaclesOfKind } from "../../disruption/assess-node";
import {
  consentFor,
  type DataLoss,
  describeLosses,
  findDataLosses,
  guessedDataDirectories,
  keepDataAdvice,
  mayLoseData,
} from "../../disruption/local-data";
import { configMergeCommand } from "../../errors/commands";
import { msg } from "../../errors/message";
import { allowEntries, offerToAllow } from "../../model/allow";
import type { Finding } from "../../model/plan";
import { listed, nameOf } from "../../model/text";
import type { PlacedPodFacts } from "../../ports/inspection";
import { volumesByClaim } from "../../ports/scheduling";
import { isActive, type PodFacts } from "../../workloads/pod";
import { workloadName, workloadOf, isKind } from "../../workloads/workload";
import { workloadObjects } from "../affected-workloads";
import { assessNodes } from "../assess-nodes";
import { type Facts, isSingleNode, rebootedNodes, kubernetesMoves } from "../facts";
import { schedulerFor } from "../placement";
import { isBetween } from "../../releases/matrix";

const maxListed = 20;

/** What each pod loses. */
type Losses = ReadonlyMap<PodFacts, readonly DataLoss[]>;

/** Data that a drain or a reboot deletes or leaves behind. Further replicas help only if they copy it from each other. */
export function localData(facts: Facts): readonly Finding[] {
  const { request } = facts;
  const known = knownLosses(facts);
  const refused = [...known.keys()].filter((pod) => !mayLoseData(pod, request));
  const blocked = new Set([...refused, ...protectedBySetting(facts)]);
  const addOns = knownAddOns(request);
  const announced = new Map<PodFacts, readonly DataLoss[]>();
  for (const pod of disruptedPods(facts).filter((each) => !blocked.has(each))) {
    const losses =
      known.get(pod) ??
      guessedDataDirectories(pod, addOns).map((path) => ({ kind: "emptyDir", path }) as const);
    if (losses.length > 0) announced.set(pod, losses);
  }
  return [
    ...(blocked.size === 0 ? [] : [refusal([...blocked], known, facts)]),
    ...(announced.size === 0 ? [] : [announcement(announced)]),
  ];
}

/** A reboot also ends the pods that no drain evicts, and their controllers replace them. */
function disruptedPods(facts: Facts): readonly PlacedPodFacts[] {
  const rebooted = new Set(rebootedNodes(facts).map(({ name }) => name));
  const pods = new Set([
    ...assessNodes(facts).flatMap(({ evicted }) => evicted),
    ...(facts.pods ?? []).filter(({ node, isMirror }) => rebooted.has(node) && !isMirror),
    ...restartedStatefulSets(facts),
  ]);
  return [...pods].filter(isActive);
}

/** The controller manager of some Kubernetes releases replaces their pods. */
function restartedStatefulSets({ matrix, plan, pods = [] }: Facts): readonly PlacedPodFacts[] {
  const advisory = matrix.advisories.find(({ code }) => code === "statefulsets-roll-out");
  const applies =
    advisory && kubernetesMoves(plan).some(({ from, to }) => isBetween(advisory, from, to));
  return applies ? pods.filter((pod) => isKind(workloadOf(pod), "StatefulSet")) : [];
}

function knownLosses(facts: Facts): Losses {
  const volumes = volumesByClaim(facts.persistentVolumes ?? []);
  const scheduler = facts.capacities && schedulerFor(facts, { needsReady: false });
  const view = {
    request: facts.request,
    pods: facts.pods ?? [],
    hostPathOf: (claim: string) => volumes.get(claim)?.hostPath,
    mayMove: (pod: PlacedPodFacts) => scheduler?.mayMove(pod) ?? !isSingleNode(facts),
  };
  const all = disruptedPods(facts).map((pod) => [pod, findDataLosses(pod, view)] as const);
  return new Map(all.filter(([, losses]) => losses.length > 0));
}

function protectedBySetting(facts: Facts): readonly PodFacts[] {
  return assessNodes(facts)
    .flatMap((assessment) => obstaclesOfKind(assessment, "protected"))
    .filter(({ setting, outlook }) => setting === "drain.localData" && outlook === "never")
    .map(({ pod }) => pod);
}

function refusal(pods: readonly PodFacts[], known: Losses, { request }: Facts): Finding {
  const describe = (pod: PodFacts): string =>
    describeLosses(known.get(pod) ?? []) || "an emptyDir that drain.localData protects";
  const losses = pods.map((pod) => `${workloadName(pod)} (${describe(pod)})`);
  const advice = keepDataAdvice(pods.flatMap((pod) => known.get(pod) ?? []));
  return {
    code: "local-data",
    severity: "blocker",
    message: `These workloads would lose the data that they keep on their node: ${listSorted(losses)}.`,
    summary: "Workloads would lose the data that they keep on their node.",
    remedy: msg`${advice} ${offerToAllow(request, [...new Set(pods.map(consentFor))].toSorted())}.`,
    objects: workloadObjects(pods, (pod) => ({ reason: `it would lose ${describe(pod)}` })),
  };
}

/** An accepted loss, or only a guess. Both are a row in the table of effects. */
function announcement(losses: Losses): Finding {
  const pods = [...losses.keys()];
  const lossesOf = (pod: PodFacts): readonly DataLoss[] => losses.get(pod) ?? [];
  return {
    code: "emptydir-deleted",
    severity: "note",
    message: `These workloads lose local volumes that may contain data: ${listSorted(pods.map(workloadName))}.`,
    remedy: `${keepDataAdvice(pods.flatMap(lossesOf))} To refuse upgrades until then, set drain.localData to a label selector for these pods.`,
    objects: workloadObjects(pods, (pod) => ({
      effect: "loses-data",
      reason: `it loses ${describeLosses(lossesOf(pod))}`,
    })),
  };
}

function listSorted(names: readonly string[]): string {
  return listed([...new Set(names)].toSorted(), maxListed);
}

/** Such an entry would give up the data of a later workload with the same name. */
export function orphanedConsent({ request, pods }: Facts): readonly Finding[] {
  const entries = request.allow.filter(({ name, version }) => name === "lose-data" && !version);
  if (pods === undefined || entries.length === 0) return [];
  const running = new Set(pods.map((pod) => nameOf(workloadOf(pod))));
  const unused = entries.filter(({ subject }) => !running.has(subject)).map(({ text }) => text);
  if (unused.length === 0) return [];
  return [
    {
      code: "allow-unused",
      severity: "warning",
      message: `allow has ${listed(unused.map((entry) => `"${entry}"`))}, but no workload of that name has a pod.`,
      remedy: msg`Remove what is no longer needed: ${configMergeCommand("allow", allowEntries(request), unused)}.`,
    },
  ];
}
