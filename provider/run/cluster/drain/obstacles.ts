import { type Message, msg } from "../../../errors/message";
import { type ProtectedPod, type Obstacle } from "../../../disruption/assess-node";
import {
  describeBlockingPdb,
  mayOpenLater,
  noPlaceRemedy,
  pdbRemedy,
} from "../../../disruption/pdb-advice";
import type { BlockingPdb, PdbCoverage } from "../../../disruption/pdb-outlook";
import { UpgradeError } from "../../../errors/upgrade-error";
import { cordonAnnotation, lockAnnotation } from "../../../model/node";
import type { Request } from "../../../model/request";
import { describeDuration, listed, nameOf } from "../../../model/text";
import type { KubernetesNodeFacts, PdbFacts } from "../../../ports";
import { canBeBlockedBy } from "../../../ports/inspection";
import type { PodFacts } from "../../../workloads/pod";
import { type AllowFields, commandToAllow, forceEntry, offerToAllow } from "../../../model/allow";
import { consentFor } from "../../../disruption/local-data";

/** DRAIN_REFUSED. `waitedMs` is for a pod that was given time to finish. */
export function refusedError(
  node: string,
  { pod, setting }: ProtectedPod,
  { request, waitedMs }: { readonly request: AllowFields; readonly waitedMs?: number },
): UpgradeError {
  const loss =
    setting === "drain.barePods"
      ? "no controller would recreate it"
      : "it would lose the data in its emptyDir volume";
  const reason =
    waitedMs === undefined
      ? loss
      : `it did not finish within ${describeDuration(waitedMs)}, and ${loss}`;
  const values = { node, pod: nameOf(pod), reason };
  if (setting === "drain.barePods") return new UpgradeError("DRAIN_REFUSED", { values });
  const remedy = msg`drain.localData protects it. ${offerToAllow(request, [consentFor(pod)])}.`;
  return new UpgradeError("DRAIN_REFUSED", { values: { ...values, remedy } });
}

export function overlapError(
  node: string,
  { pods, pdbs, covering }: Obstacle & { readonly kind: "overlapping-pdbs" },
  request: AllowFields,
): UpgradeError {
  const accept = commandToAllow(request, covering.map(nameOf).map(forceEntry));
  const values = { node, pod: listed(pods.slice(0, 1).map(nameOf)), pdbs, accept };
  return new UpgradeError("DRAIN_HAS_MANY_BUDGETS", { values });
}

export function noPlaceError(
  node: string,
  coverage: PdbCoverage,
  request: AllowFields,
): UpgradeError {
  const values = { node, ...namesIn(coverage), remedy: noPlaceRemedy(coverage, request) };
  return new UpgradeError("DRAIN_HAS_NO_PLACE", { values });
}

interface Waited {
  readonly node: string;
  readonly afterMs: number;
  /** The command that extends the wait, if there is one. */
  readonly longer: Message | undefined;
}

export function blockedError(
  blocking: BlockingPdb,
  { node, afterMs, longer }: Waited,
  request: AllowFields & Pick<Request, "addOns">,
): UpgradeError {
  const wait =
    longer !== undefined && mayOpenLater(blocking) ? msg` To wait longer: ${longer}.` : "";
  return new UpgradeError("DRAIN_BLOCKED", {
    values: {
      node,
      ...namesIn(blocking),
      after: describeDuration(afterMs),
      reason: describeBlockingPdb(blocking),
      remedy: msg`${pdbRemedy(blocking, request)}${wait}`,
    },
  });
}

function namesIn({ pdb, pods }: PdbCoverage) {
  return { pdb: nameOf(pdb), pods: listed(pods.map(nameOf)) };
}

/** The PDBs that can block the pod's eviction, regardless of their status. */
export function pdbsOf(pod: PodFacts, pdbs: readonly PdbFacts[]): readonly PdbFacts[] {
  return pdbs.filter((pdb) => canBeBlockedBy(pod, pdb));
}

/**
 * The error that ends a drain if the Node was deleted, uncordoned, locked or replaced by another machine. A second
 * cordon cannot be detected; to keep a node cordoned, set the cordon annotation to `true` or remove it.
 */
export function overruledError(
  nodes: readonly KubernetesNodeFacts[],
  node: string,
): UpgradeError | undefined {
  const facts = nodes.find(({ name }) => name === node);
  if (facts === undefined) return new UpgradeError("NODE_LEFT_KUBERNETES", { values: { node } });
  const lock = facts.annotations[lockAnnotation];
  const overruled = (reason: string) =>
    new UpgradeError("DRAIN_OVERRULED", { values: { node, reason } });
  if (lock !== undefined) return overruled(`someone locked it: ${lock || "no reason given"}`);
  if (facts.unschedulable) return undefined;
  if (cordonAnnotation in facts.annotations) return overruled("someone uncordoned it");
  return overruled("its cordon and the cordon annotation were removed");
}
