import { clusterCommand } from "../errors/shell-commands";
import { knownAddOns } from "../add-ons/catalogue";
import { findAdvice } from "../add-ons/match";
import { joinMessages, type Message, msg } from "../errors/message";
import { shellQuote } from "../errors/shell-quote";
import type { Request } from "../model/request";
import { counted, listed, nameOf } from "../model/text";
import type { PdbFacts } from "../ports";
import type { BlockingPdb, PdbCoverage } from "./pdb-outlook";
import type { PodFacts } from "../workloads/pod";
import { stallReason } from "../workloads/failing-pods";
import { type AllowFields, forceEntry, offerToAllow } from "../model/allow";

/** Why the PDB blocks, as a clause. */
export function describeBlockingPdb({ pdb, pods, outlook }: BlockingPdb): string {
  const blocks = `PodDisruptionBudget ${nameOf(pdb)} blocks the eviction of ${listed(pods.map(nameOf))}`;
  if (outlook === "finishing") return `${blocks} until it has finished`;
  if (pdb.hasNoLimit) return `${blocks}: it sets neither minAvailable nor maxUnavailable`;
  const unready = unreadyReplicas(pdb).map((pod) => {
    const reason = stallReason(pod);
    return reason === undefined ? pod.name : `${pod.name} (${reason})`;
  });
  // The API server evicts an unready pod only while a PDB needs ready pods and has them.
  if (pdb.desiredHealthy === 0 && blocksOnlyUnready({ pdb, pods }))
    return `${blocks}: it also protects pods that are not ready${unready.length === 0 ? "" : `: ${listed(unready)}`}`;
  const needs = `it needs ${counted(pdb.desiredHealthy, "ready pod")} and has ${pdb.currentHealthy}`;
  return `${blocks}: ${needs}${unready.length === 0 ? "" : `; not ready: ${listed(unready)}`}`;
}

/** Advice for a blocking PDB, in full sentences. `force-drain` is suggested only if waiting cannot help. */
export function pdbRemedy(
  blocking: BlockingPdb,
  request: AllowFields & Pick<Request, "addOns">,
  mayScale = blocking.pods.every(({ mountedClaims }) => mountedClaims === undefined),
): Message {
  const { pdb, outlook } = blocking;
  const inspect = clusterCommand`kubectl describe pdb ${pdb.name} --namespace ${pdb.namespace}`;
  const advice = blockedPdbAdvice(blocking, request);
  const orForce = (remedy: Message): Message => withForceDrain(remedy, blocking, request);
  if (pdb.hasNoLimit && outlook !== "finishing")
    return orForce(
      msg`Set maxUnavailable in the PDB, or in the resource from which an operator creates it. See: ${inspect}.`,
    );
  // With `never`, the repaired pod would block too.
  if (outlook === "never" && blocksOnlyUnready(blocking)) return evictUnreadyAdvice(pdb);
  if (outlook === "degraded" && blocksOnlyUnready(blocking))
    return msg`Repair the pods. See: ${clusterCommand`kubectl get pods --namespace ${pdb.namespace} -o wide`}. ${evictUnreadyAdvice(pdb)}`;
  switch (outlook) {
    case "finishing":
      return msg`Wait until the pods have finished. See: ${inspect}.`;
    case "recovering":
      return repairAdvice(pdb);
    case "degraded":
      return orForce(repairAdvice(pdb));
    case "on-cordon":
    case "if-configured":
      return (
        addOnAdvice(blocking, request, "release") ??
        msg`Check why the operator does not release the pods when their node is cordoned. See: ${inspect}.`
      );
    case "operator":
      return (
        advice ??
        orForce(
          msg`Configure the operator so that the PDB allows a disruption. See: ${inspect}. If it releases its pods on a cordon or after a recovery, declare that in addOns.`,
        )
      );
    case "never":
      return (
        advice ??
        orForce(
          mayScale ? "Run more replicas than the PDB requires, or relax it." : "Relax the PDB.",
        )
      );
  }
}

/** An add-on's advice changes the application for good. A single instance has no quorum to lose, so an entry comes first. */
function blockedPdbAdvice(
  coverage: PdbCoverage,
  request: AllowFields & Pick<Request, "addOns">,
): Message | undefined {
  const advice = addOnAdvice(coverage, request, "blockedPdb");
  const { expectedPods, siblingPods = [] } = coverage.pdb;
  if (advice === undefined || expectedPods + siblingPods.length > 1) return advice;
  return joinMessages([...forceDrainOffer(coverage, request), advice], " ");
}

/** The advice of the add-on that the PDB's pods belong to, if it has any. */
export function addOnAdvice(
  { pods }: PdbCoverage,
  request: Pick<Request, "addOns">,
  topic: "blockedPdb" | "release",
): Message | undefined {
  return pods.flatMap((pod) => findAdvice(knownAddOns(request), pod, topic) ?? [])[0];
}

/** Advice for a PDB whose pods have no other node to run on. */
export function noPlaceRemedy(coverage: PdbCoverage, request: AllowFields): Message {
  const remedy =
    "Add a node that these pods can run on (taints, affinity, topology spread, volumes, requests), or relax the PDB.";
  return withForceDrain(remedy, coverage, request);
}

/** Whether more time could open the PDB. It does nothing for a replica that fails or cannot be scheduled. */
export function mayOpenLater({ pdb, outlook }: BlockingPdb): boolean {
  return outlook !== "never" && outlook !== "degraded" && unschedulable(pdb) === undefined;
}

function withForceDrain(remedy: Message, coverage: PdbCoverage, request: AllowFields): Message {
  return joinMessages([remedy, ...forceDrainOffer(coverage, request)], " ");
}

/** None if replicas with an identity are missing: they may form a quorum, and an upgrade may be what took them down. */
function forceDrainOffer({ pdb, pods }: PdbCoverage, request: AllowFields): readonly Message[] {
  const unready = unreadyReplicas(pdb);
  const isReduced = unready.length > 0 || pdb.currentHealthy < pdb.expectedPods;
  const hasIdentity = [...pods, ...unready].some((pod) => pod.controller?.kind !== "ReplicaSet");
  return isReduced && hasIdentity
    ? []
    : [msg`${offerToAllow(request, [forceEntry(nameOf(pdb))])}.`];
}

function blocksOnlyUnready({ pdb, pods }: PdbCoverage): boolean {
  return !pdb.evictsUnreadyPods && pods.length > 0 && pods.every(({ ready }) => !ready);
}

/** The policy leaves ready pods protected, unlike `force-drain` (kubernetes/kubernetes#72320). */
function evictUnreadyAdvice({ name, namespace }: PdbFacts): Message {
  const patch = shellQuote(JSON.stringify({ spec: { unhealthyPodEvictionPolicy: "AlwaysAllow" } }));
  return msg`To evict pods that are not ready, set unhealthyPodEvictionPolicy: AlwaysAllow in the PDB, or in the chart that creates it: ${clusterCommand`kubectl patch pdb ${name} --namespace ${namespace} --type merge --patch ${patch}`}.`;
}

function repairAdvice(pdb: PdbFacts): Message {
  const { namespace } = pdb;
  const pending = unschedulable(pdb);
  return pending === undefined
    ? msg`Make the other replicas ready. See: ${clusterCommand`kubectl get pods --namespace ${namespace} -o wide`}.`
    : msg`Add a node that ${pending.name} can run on, or relax the PDB. See: ${clusterCommand`kubectl describe pod ${pending.name} --namespace ${namespace}`}.`;
}

function unschedulable(pdb: PdbFacts): PodFacts | undefined {
  return unreadyReplicas(pdb).find((pod) => stallReason(pod) === "Unschedulable");
}

function unreadyReplicas({ unreadyPods = [], siblingPods = [] }: PdbFacts): readonly PodFacts[] {
  return [...unreadyPods, ...siblingPods.filter(({ ready }) => !ready)];
}
