import type { Finding } from "../../model/plan";
import { groupBy } from "../../model/text";
import { approximately } from "../../plan/lines/estimate";
import { isCoveredBy } from "../../ports/inspection";
import { isServing } from "../../workloads/pod";
import { isKind, workloadName, workloadOf } from "../../workloads/workload";
import { assessNodes } from "../assess-nodes";
import { type Facts, isSingleNode } from "../facts";
import { rescheduleCheck } from "../placement";
import { surgingPods } from "../surge";

/** Assumptions: the pull of an image of some hundred megabytes, and the start of a pod. */
const pullMs = 20_000;
const restartMs = 20_000;

/** The pulls for a node begin while the one before it is verified. */
const overlapMs = 40_000;

/** Less is within the error of the plan's own estimate. */
const minReportedMs = 120_000;

/** The time that the workloads add to the drains. The plan leaves it out, because it depends on where pods run. */
export function drainDuration(facts: Facts): readonly Finding[] {
  if (isSingleNode(facts)) return [];
  const parts = [
    { ms: pullTime(facts), purpose: "to pull images" },
    { ms: memberTime(facts), purpose: "to move StatefulSet pods in turn" },
  ].filter(({ ms }) => ms > 0);
  const addedMs = parts.reduce((sum, { ms }) => sum + ms, 0);
  if (addedMs < minReportedMs) return [];
  const times = parts.map(({ ms, purpose }) => `${approximately(ms)} ${purpose}`);
  return [
    {
      code: "drain-duration",
      severity: "note",
      message: `The estimate includes ${times.join(" and ")}.`,
      remedy: "A registry mirror shortens the pulls.",
      addedMs,
    },
  ];
}

/** Before each drain, other nodes pull the images of the node's last ready replicas. */
function pullTime(facts: Facts): number {
  const surging = groupBy(surgingPods(facts), ({ node }) => node);
  return assessNodes(facts).reduce((sum, { node, outages }) => {
    const pods = [...[...outages.values()].flat(), ...(surging.get(node) ?? [])];
    const images = new Set(pods.flatMap(({ pullableImages = [] }) => pullableImages));
    const ms = Math.max(0, images.size * pullMs - overlapMs);
    return sum + Math.min(ms, facts.request.drain.timeoutMs);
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
      return pods.length - nodes + Number(nodes >= (hosts || snapshot.nodes.length));
    });
  return turns.reduce((sum, count) => sum + count, 0) * restartMs;
}
