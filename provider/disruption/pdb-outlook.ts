import { findPdbRelease, findPrimaryRule, willFinish } from "../add-ons/match";
import type { AddOn, PrimaryRule } from "../model/add-on";
import type { Request } from "../model/request";
import type { PdbFacts } from "../ports";
import { isCoveredBy, operatorOf } from "../ports/inspection";
import {
  isServing,
  lastRunMsOf,
  lastStartedAt,
  restartCount,
  type PodFacts,
} from "../workloads/pod";
import { isStalled } from "../workloads/failing-pods";

/** What has to happen before a PodDisruptionBudget that allows no disruption permits the eviction of its pods. */
export type Outlook =
  /** The pods run to completion. */
  | "finishing"
  /** Other replicas are starting, or the operator is waiting for a recovery. */
  | "recovering"
  /** Other replicas are unschedulable or failing. That may pass, but nothing indicates that it will. */
  | "degraded"
  /** The operator is known to release the pods once their node is cordoned. */
  | "on-cordon"
  /** The operator is known to do that with a setting that we cannot see. */
  | "if-configured"
  /** All replicas are ready. An operator manages the pods or the PDB, but is not known to release them. */
  | "operator"
  /** All replicas are ready and the PDB still allows nothing. */
  | "never";

/**
 * Right after an eviction, the status of a PDB can look like `never`. Only an outlook that lasts this long is acted on.
 */
export const statusLagMs = 20_000;

/** A PodDisruptionBudget and the pods that it can block on one node. */
export interface PdbCoverage<Pod extends PodFacts = PodFacts> {
  readonly pdb: PdbFacts;
  readonly pods: readonly Pod[];
}

/** A PodDisruptionBudget that allows no disruption. */
export interface BlockingPdb extends PdbCoverage {
  readonly outlook: Outlook;
}

export function pdbOutlook(
  coverage: PdbCoverage,
  addOns: readonly AddOn[],
  brokenPods: Request["brokenPods"],
): Outlook {
  const { pdb, pods } = coverage;
  if (pods.every((pod) => willFinish(addOns, pod))) return "finishing";
  const isFailing = (pod: PodFacts): boolean => isStalled(pod, brokenPods);
  const primary = switchoverRule(coverage, addOns);
  if (primary !== undefined) return switchoverOutlook(coverage, primary, isFailing);
  const release = findPdbRelease(addOns, pdb, pods);
  if (release === "on-cordon") return "on-cordon";
  const { expectedPods, currentHealthy, desiredHealthy, unreadyPods = [] } = pdb;
  const failing = unreadyPods.filter(isFailing).length;
  if (currentHealthy < expectedPods && expectedPods > desiredHealthy)
    return expectedPods - failing > desiredHealthy ? "recovering" : "degraded";
  if (release !== undefined) return release === "if-configured" ? release : "recovering";
  return operatorOf(pdb, pods) === undefined ? "never" : "operator";
}

/** A container that exits sooner spends most of its time in the kubelet's backoff. */
const briefRunMs = 60_000;
const minSteadyMs = 10_000;

function isBetweenCrashes(pod: PodFacts, now: number): boolean {
  const lastRunMs = lastRunMsOf(pod);
  const runningMs = now - (lastStartedAt(pod) ?? -Infinity);
  if (restartCount(pod) === 0 || lastRunMs >= briefRunMs) return false;
  return runningMs < Math.max(minSteadyMs, 2 * lastRunMs);
}

/**
 * The PDBs as they are most of the time. A crashing pod without a probe is Ready for a moment after each start, which opens
 * its PDB. `now` is the cluster's time.
 */
export function duringBackoff(
  pdbs: readonly PdbFacts[],
  pods: readonly PodFacts[],
  now: number,
): readonly PdbFacts[] {
  const state = { kind: "waiting", reason: "CrashLoopBackOff" } as const;
  const crashing = pods
    .filter((pod) => isServing(pod) && isBetweenCrashes(pod, now))
    .map((pod) => ({
      ...pod,
      ready: false,
      containers: pod.containers.map((container) => ({ ...container, state })),
    }));
  return pdbs.map((pdb) => {
    const covered = crashing.filter((pod) => isCoveredBy(pod, pdb));
    if (covered.length === 0) return pdb;
    return {
      ...pdb,
      currentHealthy: Math.max(0, pdb.currentHealthy - covered.length),
      disruptionsAllowed: Math.max(0, pdb.disruptionsAllowed - covered.length),
      unreadyPods: [...(pdb.unreadyPods ?? []), ...covered],
    };
  });
}

/** Whether an operator is known to replace or remove the PDB during the drain, so that its pods need no other node. */
export function isReleasedByOperator(coverage: PdbCoverage, addOns: readonly AddOn[]): boolean {
  const { pdb, pods } = coverage;
  if (switchoverRule(coverage, addOns) !== undefined)
    return (pdb.siblingPods ?? []).some(({ node }) => node !== pods[0]?.node);
  const release = findPdbRelease(addOns, pdb, pods);
  return release === "on-cordon" || release === "on-drain";
}

/**
 * The primaries on the node that will fall under this PDB once they are replicas. Until then their own PDBs hold them,
 * so they leave last. `coverages` are those of all PDBs on the node.
 */
export function futureReplicas<Pod extends PodFacts>(
  { pdb, pods }: PdbCoverage<Pod>,
  coverages: readonly PdbCoverage<Pod>[],
  addOns: readonly AddOn[],
): readonly Pod[] {
  const isCovered = ({ uid }: PodFacts): boolean => pods.some((pod) => pod.uid === uid);
  return coverages
    .filter((other) => other.pdb.siblingPods?.some(isCovered) && switchoverRule(other, addOns))
    .flatMap((other) => other.pods)
    .filter((primary) => !isCoveredBy(primary, pdb));
}

/** How many pods the PDB lets be down at once when all its replicas have recovered. */
export function toleratedDisruptions({ pdb, pods }: PdbCoverage, addOns: readonly AddOn[]): number {
  const { disruptionsAllowed, expectedPods, desiredHealthy } = pdb;
  // Some operators require every replica for as long as the application recovers.
  const afterRecovery = findPdbRelease(addOns, pdb, pods) === undefined ? 0 : 1;
  return Math.max(disruptionsAllowed, expectedPods - desiredHealthy, afterRecovery);
}

/** Defined if the PDB covers only a primary, and so opens when another pod takes that role. */
function switchoverRule(
  { pdb, pods: [pod] }: PdbCoverage,
  addOns: readonly AddOn[],
): PrimaryRule | undefined {
  const rule = pod && pdb.expectedPods <= 1 ? findPrimaryRule(addOns, pod) : undefined;
  return rule?.switchover === "never" ? undefined : rule;
}

function switchoverOutlook(
  { pdb: { siblingPods = [] }, pods: [primary] }: PdbCoverage,
  { switchover, needsAllReplicas }: PrimaryRule,
  isFailing: (pod: PodFacts) => boolean,
): Outlook {
  if (siblingPods.length === 0) return "never";
  // A replica on the same node is evicted first and then takes over from another node.
  const unready = siblingPods.filter(({ ready, node }) => !ready && node !== primary?.node);
  if (!siblingPods.some(({ ready }) => ready))
    return unready.every(isFailing) ? "degraded" : "recovering";
  const awaited = unready.filter(({ phase }) => needsAllReplicas === true && phase !== "Pending");
  if (awaited.length === 0) return switchover;
  return awaited.some(isFailing) ? "degraded" : "recovering";
}
