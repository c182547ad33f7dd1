import {
  type Candidate,
  findCandidates,
  planSurge,
  type SurgePlan,
  remainingPdbs,
} from "../disruption/surge/plan-surge";
import { type Deployments, readDeployments } from "../disruption/surge/read-deployments";
import { configSetCommand } from "../errors/commands";
import { type Message, msg } from "../errors/message";
import { isSelected } from "../model/kubernetes-objects";
import { getOrCreate } from "../model/memoize";
import { surgeObstacles } from "../model/surge";
import { groupBy, listed } from "../model/text";
import { unlessPortError } from "../ports";
import type { PlacedPodFacts } from "../ports/inspection";
import { type Facts, isSingleNode, type PreflightInput, drainedNodes } from "./facts";
import { schedulerFor } from "./placement";
import type { PdbCoverage } from "../disruption/pdb-outlook";
import { isKind, workloadName, workloadOf } from "../workloads/workload";
import { isServing, type PodFacts } from "../workloads/pod";
import type { Attempts } from "./attempts";

/** Reads the Deployments that `drain.surge` would act on. If the setting is off, they are needed only to suggest it. */
export async function readSurgeFacts(
  input: PreflightInput & Pick<Facts, "pods" | "pdbs">,
  attempt: Attempts,
): Promise<Deployments | undefined> {
  const candidates = [...candidatesByNode(input).values()].flat();
  const pods = candidates.map((candidate) => candidate.pods[0]);
  const { kubernetes } = input.ports;
  const mayPatchPods = (namespace: string): Promise<boolean> =>
    kubernetes.permits({ verb: "patch", group: "", resource: "pods", namespace });
  // A mere suggestion is not worth a request for each Deployment.
  const dryRunDetachment = async (pod: PodFacts): Promise<string | undefined> =>
    isSelected(input.request.drain.surge, pod.labels)
      ? kubernetes.dryRunDetachment(pod)
      : undefined;
  const read = (): Promise<Deployments> =>
    readDeployments(
      { objects: (selection) => kubernetes.objects(selection), mayPatchPods, dryRunDetachment },
      pods,
    );
  if (input.request.drain.surge === undefined) return unlessPortError(read());
  return attempt({ what: "the Deployments", finds: [], read });
}

function candidatesByNode(
  facts: Pick<Facts, "snapshot" | "plan" | "request" | "pods" | "pdbs">,
): ReadonlyMap<string, readonly Candidate<PlacedPodFacts>[]> {
  if (isSingleNode(facts)) return new Map();
  const { request, pods = [] } = facts;
  const pdbs = (facts.pdbs ?? []).filter(({ disruptionsAllowed }) => disruptionsAllowed < 1);
  const serving = pods.filter(isServing);
  const byNode = groupBy(serving, ({ node }) => node);
  const byWorkload = groupBy(serving, workloadName);
  return new Map(
    drainedNodes(facts).map(({ name }) => {
      const isLast = (workload: string): boolean =>
        (byWorkload.get(workload) ?? []).every(({ node }) => node === name);
      return [name, findCandidates(byNode.get(name) ?? [], { request, pdbs, isLast })];
    }),
  );
}

/** Several rules use the plans, which are costly in a large cluster. */
const plans = new WeakMap<Facts, ReadonlyMap<string, SurgePlan>>();

/** What `drain.surge` does on the node, or what `drain.surge: true` would do if the setting is off. */
function possibleSurge(facts: Facts, node: string): SurgePlan {
  return getOrCreate(plans, facts, planAll).get(node) ?? new Map();
}

function planAll(facts: Facts): ReadonlyMap<string, SurgePlan> {
  const { request, deployments = new Map(), pods = [] } = facts;
  // An empty selector matches every pod.
  const surge = request.drain.surge ?? {};
  const view = {
    request: { ...request, drain: { ...request.drain, surge } },
    deployments,
    replicas: groupBy(pods, workloadName),
    scheduler: schedulerFor(facts, { needsReady: false }),
  };
  const byNode = [...candidatesByNode(facts)];
  return new Map(byNode.map(([node, candidates]) => [node, planSurge(node, candidates, view)]));
}

/** What `drain.surge` does when the node is drained. */
export function plannedSurge(facts: Facts, node: string): SurgePlan {
  return facts.request.drain.surge === undefined ? new Map() : possibleSurge(facts, node);
}

/**
 * Explains why `drain.surge` does not help the workloads of these pods, in sentences that each start with a space. Empty
 * if the setting is off.
 */
export function describeSurgeObstacles(facts: Facts, pods: readonly PodFacts[]): string {
  if (facts.request.drain.surge === undefined) return "";
  const unhelped = [...groupBy(pods, workloadName)].flatMap(([workload, [pod]]) => {
    const reason = whyNoReplacement(facts, pod);
    return reason === undefined ? [] : { workload, reason };
  });
  const sentences = [...groupBy(unhelped, ({ reason }) => reason)].map(([reason, group]) => {
    const workloads = listed(group.map(({ workload }) => workload));
    return ` No replacement starts first for ${workloads}: ${reason}.`;
  });
  return sentences.join("");
}

/** Why no replacement starts before the pod's eviction. Undefined if one does, or would with `drain.surge`. */
export function whyNoReplacement(facts: Facts, pod: PodFacts): string | undefined {
  const workload = workloadName(pod);
  const isDeployment = isKind(workloadOf(pod), "Deployment");
  const outcome = isDeployment ? possibleSurge(facts, pod.node).get(workload) : "kind";
  if (outcome === undefined || outcome === "surges") return undefined;
  const denial = outcome === "admission" ? facts.deployments?.get(workload)?.denial : undefined;
  return surgeObstacles[outcome] + (denial === undefined ? "" : ` (${denial})`);
}

/** False where another replica could write to the same files, or the owner has ruled one out with Recreate. */
export function mayScale(pod: PodFacts, { deployments }: Facts): boolean {
  const { obstacle = "", singleton = "" } = deployments?.get(workloadName(pod)) ?? {};
  return (
    pod.mountedClaims === undefined && !runsOnce.includes(obstacle) && !runsOnce.includes(singleton)
  );
}

/** `placement` is found before the strategy, and so may hide Recreate. */
const runsOnce = ["volume", "recreate", "placement", "single-writer", "fixed-address"];

/** The pods that get a replacement before their eviction. */
export function surgingPods(facts: Facts): readonly PlacedPodFacts[] {
  return (facts.pods ?? []).filter(
    (pod) => isServing(pod) && plannedSurge(facts, pod.node).get(workloadName(pod)) === "surges",
  );
}

/** The workloads that `drain.surge` would keep available. Empty if the setting is already on. */
export function helpedBySurge(
  facts: Facts,
  node: string,
  workloads: readonly string[],
): readonly string[] {
  if (facts.request.drain.surge !== undefined) return [];
  return workloads.filter((workload) => possibleSurge(facts, node).get(workload) === "surges");
}

/** Whether `drain.surge` would let the drain pass the PDB. False if the setting is already on. */
export function isOpenedBySurge(facts: Facts, node: string, { pdb, pods }: PdbCoverage): boolean {
  if (facts.request.drain.surge !== undefined) return false;
  return remainingPdbs([pdb], pods, possibleSurge(facts, node)).length === 0;
}

export function surgeAdvice(workloads: readonly string[]): Message {
  return msg`To start a replacement of ${listed([...new Set(workloads)])} before the eviction, and likewise for all other Deployments: ${configSetCommand("drain.surge", true)}.`;
}
