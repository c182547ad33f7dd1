import type { Finding } from "../../model/plan";
import { groupBy } from "../../model/text";
import { addedDuration, approximately } from "../../plan/lines/estimate";
import { isCoveredBy, type PlacedPodFacts } from "../../ports/inspection";
import { isApplicationPod } from "../../workloads/kubelet-watch";
import { isServing } from "../../workloads/pod";
import { isKind, workloadName, workloadOf } from "../../workloads/workload";
import { assessNodes, staysForKubelet } from "../assess-nodes";
import { drainsOf } from "../drain-counts";
import { type Facts, isSingleNode } from "../facts";
import { rescheduleCheck, strandedPodFinder } from "../placement";
import { surgingPods } from "../surge";
import { watchTime } from "../watch-time";
import { serialShare, waveTime } from "../wave-time";

/** Assumptions: the pull of an image of some hundred megabytes, three at a time, and the start of a pod. */
const pullMs = 15_000;
const restartMs = 20_000;

/** From the uncordon until a pod that has waited for its node is scheduled, ready and confirmed. */
const returnMs = 40_000;

/** The pulls for a node begin while the one before it is verified. */
const overlapMs = 40_000;

/** Less than both is within the error of the plan's own estimate. */
const minReportedMs = 120_000;
const minReportedShare = 0.1;

/** The time that the workloads add to the upgrade. The plan leaves it out, because it depends on where pods run. */
export function drainDuration(facts: Facts): readonly Finding[] {
  const drains = !isSingleNode(facts);
  const narrowWaves = facts.waveStorage?.needsOneAtATime
    ? "to upgrade one worker at a time, because of storage that cannot be checked"
    : "for workers that cannot go together";
  const parts = [
    { ms: Math.round(waveTime(facts)), purpose: narrowWaves },
    { ms: drains ? pullTime(facts) : 0, purpose: "to pull images" },
    { ms: drains ? memberTime(facts) : 0, purpose: "to move StatefulSet pods in turn" },
    { ms: returnTime(facts), purpose: "for pods that wait for their node" },
    { ms: watchTime(facts), purpose: "to watch slow probes under new kubelets" },
  ].filter(({ ms }) => ms > 0);
  const addedMs = parts.reduce((sum, { ms }) => sum + ms, 0);
  const { estimatedMs = Infinity } = facts;
  if (addedMs <= Math.min(minReportedMs, estimatedMs * minReportedShare)) return [];
  const times = parts.map(({ ms, purpose }) => `${approximately(ms)} ${purpose}`);
  return [
    {
      code: "drain-duration",
      severity: "note",
      message: `The estimate includes up to ${new Intl.ListFormat("en-GB").format(times)}.`,
      remedy: "A registry mirror shortens pulls, and a faster probe its watch.",
      addedMs,
    },
  ];
}

/** The plan's estimate with that time; undefined if the plan has none. */
export function totalDuration(facts: Facts): number | undefined {
  const { estimatedMs } = facts;
  return estimatedMs === undefined ? undefined : estimatedMs + addedDuration(drainDuration(facts));
}

/** Before each drain, in every hop, other nodes pull the images of the node's last ready replicas. */
function pullTime(facts: Facts): number {
  const surging = groupBy(surgingPods(facts), ({ node }) => node);
  const timeFor = (pods: readonly PlacedPodFacts[]): number => {
    const images = new Set(pods.flatMap(({ pullableImages = [] }) => pullableImages));
    return Math.min(Math.max(0, images.size * pullMs - overlapMs), facts.request.drain.timeoutMs);
  };
  return assessNodes(facts).reduce((sum, { node, outages }) => {
    const pods = [...[...outages.values()].flat(), ...(surging.get(node) ?? [])];
    const leaving = pods.filter((pod) => !staysForKubelet(facts, pod));
    const { reboots, kubelets } = drainsOf(facts, node);
    const ms = reboots * timeFor(pods) + kubelets * timeFor(leaving);
    return sum + Math.round(ms * serialShare(facts, node));
  }, 0);
}

/** The next node waits for the pods that could not run elsewhere during a reboot. */
function returnTime(facts: Facts): number {
  const findStranded = strandedPodFinder(facts);
  const mayBePinned = ({ claims, nodeSelector, placement }: PlacedPodFacts): boolean =>
    claims.length > 0 || placement !== undefined || Object.keys(nodeSelector).length > 0;
  return assessNodes(facts).reduce((sum, { node, evicted, isAlone }) => {
    const pods = evicted.filter((pod) => isServing(pod) && mayBePinned(pod));
    const waiting = isAlone ? pods.filter(isApplicationPod) : findStranded(pods);
    const ms = waiting.length === 0 ? 0 : drainsOf(facts, node).reboots * returnMs;
    return sum + Math.round(ms * serialShare(facts, node));
  }, 0);
}

/**
 * Members of a StatefulSet without a PDB that share a node leave it one at a time. A set that has a member on every
 * node gets two on one with the first drain.
 */
function memberTime(facts: Facts): number {
  const { pdbs = [], snapshot } = facts;
  const members = assessNodes(facts)
    .flatMap(({ evicted }) => evicted)
    .filter((pod) => isServing(pod) && isKind(workloadOf(pod), "StatefulSet"));
  const sets = [...groupBy(members, workloadName).values()].filter(
    (pods) => pods.length > 2 && !pdbs.some((pdb) => isCoveredBy(pods[0], pdb)),
  );
  if (sets.length === 0) return 0;
  const hosts = snapshot.nodes.filter(({ role }) => role === "worker").length;
  const canMove = rescheduleCheck(facts);
  const turns = sets
    .filter(([pod]) => canMove(pod))
    .map((pods) => {
      const nodes = new Set(pods.map(({ node }) => node)).size;
      const { reboots, kubelets } = drainsOf(facts, pods[0].node);
      const perHop = pods.length - nodes + Number(nodes >= (hosts || snapshot.nodes.length));
      return perHop * (reboots + kubelets);
    });
  return turns.reduce((sum, count) => sum + count, 0) * restartMs;
}
