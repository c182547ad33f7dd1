import { type Message, msg } from "../../errors/message";
import { assessNode, obstaclesOfKind, isOvercome } from "../../disruption/assess-node";
import {
  addOnAdvice,
  describeBlockingPdb,
  noPlaceRemedy,
  pdbRemedy,
} from "../../disruption/pdb-advice";
import type { BlockingPdb, PdbCoverage } from "../../disruption/pdb-outlook";
import { type Finding, type FindingObject, takesLegacyPath } from "../../model/plan";
import { hasPreparingHook } from "../../model/request";
import { counted, groupBy, listed, nameOf } from "../../model/text";
import { isCoveredBy, operatorOf } from "../../ports/inspection";
import { volumesByClaim } from "../../ports/scheduling";
import { lastingClients } from "../../disruption/kubelet-drain";
import { podObjects } from "../affected-workloads";
import { assessNodes, awaitsRepair, type NodeAssessment } from "../assess-nodes";
import { type Facts, isSingleNode, nodeMoves } from "../facts";
import { describeSurgeObstacles, isOpenedBySurge, mayScale, surgeAdvice } from "../surge";
import { isKind, workloadName, workloadOf } from "../../workloads/workload";
import { needsEviction } from "../../workloads/pod";
import { withPdbRepairAdvice } from "../pdb-repair-advice";
import { forceEntry, isForced, offerToAllow } from "../../model/allow";
import type { PdbFacts } from "../../ports";

/**
 * PodDisruptionBudgets that would hold up a drain (tuppr#575, ionfury/homelab#1647,
 * rancher/system-upgrade-controller#78). A blocker if waiting cannot help and `force-drain` is not allowed; a warning
 * if the run will wait; nothing if the operator is known to release the pods.
 */
export function drainBlockingPdbs(facts: Facts): readonly Finding[] {
  return assessNodes(facts).flatMap((assessment) => {
    if (isSingleNode(facts)) return talosDrainDelay(assessment, facts);
    const stranded = obstaclesOfKind(assessment, "no-place");
    const closed = obstaclesOfKind(assessment, "pdb").filter(
      ({ pdb, outlook }) => outlook !== "on-cordon" && !stranded.some((each) => each.pdb === pdb),
    );
    return [
      ...stranded.map((coverage) => unschedulableFinding(coverage, assessment, facts)),
      ...closed.map((blocking) => blockedFinding(blocking, assessment.node, facts)),
    ];
  });
}

/** A storage system keeps the PDB of its pod on a node while a volume is attached there. A reboot's drain needs it gone. */
export function attachedVolumePdbs(facts: Facts): readonly Finding[] {
  const { request, pods = [], persistentVolumes = [] } = facts;
  const view = { request, volumes: volumesByClaim(persistentVolumes) };
  const byNode = groupBy(pods, ({ node }) => node);
  return assessNodes(facts).flatMap(({ node, ...assessment }) =>
    obstaclesOfKind(assessment, "pdb").flatMap((blocking): readonly Finding[] => {
      const { pdb, outlook } = blocking;
      const servers = outlook === "on-cordon" ? blocking.pods : [];
      const clients = servers.flatMap((pod) => lastingClients(pod, byNode.get(node) ?? [], view));
      if (clients.length === 0) return [];
      // A pod of drain.leave may start again on another node, where force-drain for this PDB would not help.
      const advice = clients.some(needsEviction)
        ? "Change drain.leave so that it does not select these pods, or stop them before the upgrade."
        : msg`Stop these pods before the upgrade. ${offerToAllow(request, [forceEntry(nameOf(pdb))])}.`;
      return [
        {
          code: "drain-blocked-by-budget",
          node,
          message: `PodDisruptionBudget ${nameOf(pdb)} blocks the drain while a volume is attached to the node, and the drain does not evict these pods, which use one: ${listed(clients.map(nameOf))}.`,
          objects: [pdbObject(blocking, node)],
          ...verdict(facts, { pdb, advice, isCertain: false }),
        },
      ];
    }),
  );
}

/** We do not drain a single node, but Talos up to 1.12 does (v1.12.0 pkg/kubernetes/kubernetes.go, Drain). */
function talosDrainDelay({ node, evicted }: NodeAssessment, facts: Facts): readonly Finding[] {
  const { request, pdbs = [] } = facts;
  const drained = assessNode(node, evicted, { request, pdbs });
  const names = obstaclesOfKind(drained, "pdb").map(({ pdb }) => nameOf(pdb));
  if (names.length === 0 || !nodeMoves(facts.plan).some(takesLegacyPath)) return [];
  return [
    {
      code: "talos-drain-delayed",
      severity: "note",
      node,
      message: `Talos 1.12 and older drain the node themselves, and wait up to five minutes for these PodDisruptionBudgets: ${listed(names)}.`,
      remedy: "Expect the outage to be that much longer.",
    },
  ];
}

const forcedRemedy = "These pods will be deleted despite the PDB, because allow has force-drain.";

/** `isCertain` is for a PDB that no hook is expected to remove. */
function verdict(
  { request }: Facts,
  { pdb, advice, isCertain }: { pdb: PdbFacts; advice: Message; isCertain: boolean },
): Pick<Finding, "severity" | "remedy"> {
  if (isForced(request, pdb)) return { severity: "warning", remedy: forcedRemedy };
  return {
    severity: isCertain || !hasPreparingHook(request) ? "blocker" : "warning",
    remedy: advice,
  };
}

/** Where no other node takes pods, the run refuses the drain before any hook can act. */
function unschedulableFinding(
  coverage: PdbCoverage,
  { node, isAlone }: NodeAssessment,
  facts: Facts,
): Finding {
  const { pdb, pods } = coverage;
  const primaries = pods.filter((pod) => !isCoveredBy(pod, pdb)).map(nameOf);
  const switchover =
    primaries.length === 0 ? "" : ` The PDB covers ${listed(primaries)} after the switchover.`;
  return {
    code: "drain-has-no-place",
    node,
    message: `PodDisruptionBudget ${nameOf(pdb)} allows ${counted(pdb.disruptionsAllowed, "disruption")}, but the drain must evict ${listed(pods.map(nameOf).toSorted())}, and no other node can run a replacement.${switchover}`,
    summary:
      "A PodDisruptionBudget blocks a drain, because no other node can run the replacements of its pods.",
    objects: [pdbObject(coverage, node)],
    ...verdict(facts, { pdb, advice: noPlaceRemedy(coverage, facts.request), isCertain: isAlone }),
  };
}

function blockedFinding(blocking: BlockingPdb, node: string, facts: Facts): Finding {
  const { pdb, pods, outlook } = blocking;
  const finding = {
    code: "drain-blocked-by-budget",
    node,
    message: `${describeBlockingPdb(blocking)}.`,
    summary: "A PodDisruptionBudget allows no eviction, which blocks a drain.",
    objects: [pdbObject(blocking, node)],
  };
  if (outlook === "degraded" && opensAfterRepair(blocking, node, facts)) {
    const remedy =
      "The nodes of the failing pods are repaired first. This drain then waits for them.";
    return { ...finding, severity: "warning", remedy };
  }
  if (outlook === "never" || outlook === "operator" || outlook === "degraded") {
    const isCertain = outlook === "never" && operatorOf(pdb, pods) === undefined;
    const workloads = pods.map(workloadName);
    const isScalable = pods.every((pod) => mayScale(pod, facts));
    let advice = pdbRemedy(blocking, facts.request, isScalable);
    if (isOpenedBySurge(facts, node, blocking)) advice = msg`${surgeAdvice(workloads)} ${advice}`;
    advice = withPdbRepairAdvice(advice, blocking, facts);
    const ofDeployments = pods.filter((pod) => isKind(workloadOf(pod), "Deployment"));
    const message = finding.message + describeSurgeObstacles(facts, ofDeployments);
    return { ...finding, message, ...verdict(facts, { pdb, advice, isCertain }) };
  }
  const remedy =
    outlook === "if-configured"
      ? (addOnAdvice(blocking, facts.request, "release") ??
        "Make sure that the operator releases these pods when their node is cordoned.")
      : "pulumi up waits for that before it changes anything.";
  return { ...finding, severity: "warning", remedy: withPdbRepairAdvice(remedy, blocking, facts) };
}

function pdbObject({ pdb, pods }: PdbCoverage, node: string): FindingObject {
  const reason = `it covers ${pods.map(nameOf).join(", ")}`;
  return { kind: "PodDisruptionBudget", name: nameOf(pdb), node, reason };
}

function opensAfterRepair({ pdb }: BlockingPdb, node: string, facts: Facts): boolean {
  const { unreadyPods = [] } = pdb;
  return !facts.damage?.nodes.has(node) && unreadyPods.some((pod) => awaitsRepair(pod, facts));
}

/** Pods covered by more than one PDB. Only a warning if `force-drain` is allowed. */
export function overlappingPdbs(facts: Facts): readonly Finding[] {
  return assessNodes(facts).flatMap((assessment) =>
    obstaclesOfKind(assessment, "overlapping-pdbs").map((overlap): Finding => {
      const { pdbs, pods, covering } = overlap;
      const isAllowed = isOvercome(overlap, facts.request);
      const entries = covering.map(nameOf).toSorted().map(forceEntry);
      const otherwise = isAllowed ? forcedRemedy : msg`${offerToAllow(facts.request, entries)}.`;
      return {
        code: "drain-has-many-budgets",
        severity: isAllowed ? "warning" : "blocker",
        node: assessment.node,
        message: `Kubernetes cannot evict a pod that has more than one PodDisruptionBudget. ${pdbs} cover ${listed(pods.map(nameOf))}.`,
        summary: "Kubernetes cannot evict a pod that has more than one PodDisruptionBudget.",
        objects: podObjects(pods),
        remedy: msg`Narrow the selectors of ${pdbs} until only one covers each pod. ${otherwise}`,
      };
    }),
  );
}
