import type { LossSignal, SignalName } from "../../../model/regression";
import { counted, listed } from "../../../model/text";
import { isCleared, isConfirmed, type ObservedRegression } from "../../job/owners/judge";
import type { RollbackOutcome } from "../../job/owners/regressions";

export interface HeadlineFacts {
  /** Such as `Talos 1.13.14`. */
  readonly change: string;
  /** Those with which the run ends. */
  readonly regressions: readonly ObservedRegression[];
  readonly rollback: RollbackOutcome | undefined;
  /** The nodes that run their previous system again. Empty if Kubernetes was rolled back. */
  readonly restoredNodes: readonly string[];
}

/**
 * What has failed where, and what the run did about it. It blames the change only if the run holds that against it.
 * Undefined if the run has concluded nothing that the title of its error does not say.
 */
export function headlineOf(facts: HeadlineFacts): string | undefined {
  const { change, rollback } = facts;
  const regressions = facts.regressions.map((each) => withWorkload(each, facts.regressions));
  const confirmed = regressions.find(isConfirmed);
  if (rollback === undefined) return confirmed && blame(change, confirmed);
  const regression = confirmed ?? regressions.find((each) => !isCleared(each)) ?? regressions[0];
  const isBlamed = confirmed !== undefined && rollback.hasHelped && rollback.isHeld;
  let cause = `The change to ${change} failed.`;
  if (isBlamed) cause = blame(change, confirmed);
  else if (regression !== undefined) cause = `With ${change}, ${victimOf(regression)} failed.`;
  const action = describeRollback(facts, rollback, regression?.nodes ?? []);
  return `${cause} ${action}${rollback.hasHelped ? "" : ", which did not help"}.`;
}

/** A wait that has timed out knows only that workloads fail. Another regression may have their names. */
function withWorkload(
  regression: ObservedRegression,
  all: readonly ObservedRegression[],
): ObservedRegression {
  if (regression.signal !== "workloads") return regression;
  return {
    ...regression,
    workload: all.find((each) => each.workload && !isCleared(each))?.workload,
  };
}

function describeRollback(
  { restoredNodes }: HeadlineFacts,
  { isPartial }: RollbackOutcome,
  failed: readonly string[],
): string {
  const [first, ...others] = restoredNodes;
  if (first === undefined) return `${isPartial ? "A part of the" : "The"} change was rolled back`;
  if (others.length > 0) return `${counted(restoredNodes.length, "node")} were rolled back`;
  return `${failed.length === 1 && failed[0] === first ? "That node" : first} was rolled back`;
}

function blame(change: string, regression: ObservedRegression): string {
  const isOfNetwork = regression.signal === "pod-network" || regression.signal === "data-path";
  const subject = change.charAt(0).toUpperCase() + change.slice(1);
  return `${subject} ${isOfNetwork ? "cut" : "broke"} ${victimOf(regression)}.`;
}

/** By signal. Each is followed by the nodes. */
const partsOfNode: Readonly<Partial<Record<SignalName, string>>> = {
  ...({
    "pod-network": "the pod network of",
    link: "a network link of",
    "bond-member": "a bond member of",
    "default-route": "the default route of",
    resolvers: "the name servers of",
    "extension-service": "an extension service of",
  } satisfies Record<LossSignal, string>),
  "data-path": "the pod network of",
  "api-server": "the API server of",
  kubelet: "the kubelet of",
  workloads: "workloads on",
  recovery: "a workload on",
  system: "system pods on",
};

/** By signal, for what no node accounts for. */
const partsOfCluster: Readonly<Partial<Record<SignalName, string>>> = {
  "data-path": "the pod network",
  "api-server": "an API server",
  endpoint: "the Kubernetes endpoint",
  "health-check": "a health check",
  kubelet: "a kubelet",
  "control-plane": "the control plane",
  workloads: "workloads",
  recovery: "a workload",
  system: "system pods",
};

function victimOf({ signal, subject, workload, nodes }: ObservedRegression): string {
  const where = listed(nodes, 2);
  if (signal === "rollout") return subject;
  if (signal === "pods" || workload !== undefined)
    return [workload ?? "a workload", where].filter(Boolean).join(" on ");
  const ofNode = partsOfNode[signal];
  if (ofNode !== undefined && nodes.length > 0) return `${ofNode} ${where}`;
  return partsOfCluster[signal] ?? (where || "the cluster");
}
