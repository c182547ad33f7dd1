import { reconcileAfter } from "../../../../simulator/cluster/internals";
import { addOperator } from "../../../../simulator/cluster/reconcile";
import type { SimulatedCluster, SimulatedNode } from "../../../../simulator/cluster/types";
import { minuteMs } from "../applications";
import { type Culprit, hasCulprit } from "./culprits";
import { isOfWorkload } from "./only-stops";
import { isPrompt, type Row } from "./row";

type NodeRule = (node: SimulatedNode) => boolean;

/** Restricts a culprit's fault to the row's extent, and lets each node work for the row's delay. */
export function withDelayAndExtent(sim: SimulatedCluster, row: Row, culprit: Culprit): Culprit {
  if (isPrompt(row)) return culprit;
  const extent = new Set(selectExtent(candidatesOf(sim, row, culprit), row));
  const delayMs = row.delayMinutes * minuteMs;
  const willAffect: NodeRule = (node) => extent.has(node) && culprit.affects(node);
  const leftMs = countDown(sim, delayMs, willAffect);
  const affects: NodeRule = (node) => leftMs(node) === 0;
  const limited = {
    ...culprit,
    affects,
    willAffect,
    isInstalledOn: (node: SimulatedNode) => hasCulprit(culprit, node),
  };
  const { process } = culprit;
  if (process.kind === "pods") return { ...limited, process: { ...process, failsOn: affects } };
  const isFaultyOn: NodeRule = (node) => extent.has(node) && process.isFaultyOn(node);
  const worksForMs = countDown(sim, delayMs, isFaultyOn);
  return { ...limited, process: { ...process, isFaultyOn, worksForMs } };
}

/** The nodes on which the symptom can show. */
function candidatesOf(
  sim: SimulatedCluster,
  row: Row,
  { process }: Culprit,
): readonly SimulatedNode[] {
  const nodes = [...sim.nodes.values()];
  const isOfMembers = ["never starts", "crashes later", "keeps rebooting"].includes(row.symptom);
  if (isOfMembers && process.kind === "component" && process.name !== "kubelet")
    return withRole(nodes, "controlplane");
  return isOfWorkload(row) && row.workload !== "DaemonSet" ? withRole(nodes, "worker") : nodes;
}

function selectExtent(
  nodes: readonly SimulatedNode[],
  { extent, offset }: Row,
): readonly SimulatedNode[] {
  const every = (step: number) => nodes.filter((_, index) => index % step === offset % step);
  switch (extent) {
    case "all nodes":
      return nodes;
    case "a third":
      return every(Math.min(3, nodes.length));
    case "workers":
      return withRole(nodes, "worker");
    case "control plane":
      return withRole(nodes, "controlplane");
    case "one node":
      return every(nodes.length);
  }
}

/** All of them if none has the role. */
function withRole(
  nodes: readonly SimulatedNode[],
  role: SimulatedNode["role"],
): readonly SimulatedNode[] {
  const selected = nodes.filter((node) => node.role === role);
  return selected.length > 0 ? selected : nodes;
}

/** Returns the time until the rule has held on a node for `delayMs` without a break. It is infinite while it does not hold. */
export function countDown(
  sim: SimulatedCluster,
  delayMs: number,
  holds: NodeRule,
): (node: SimulatedNode) => number {
  const dueAt = new Map<SimulatedNode, number>();
  const leftMs = (node: SimulatedNode): number => {
    if (!holds(node)) dueAt.delete(node);
    else if (!dueAt.has(node)) {
      dueAt.set(node, sim.clock.now() + delayMs);
      if (delayMs > 0) reconcileAfter(sim, delayMs);
    }
    return Math.max(0, (dueAt.get(node) ?? Infinity) - sim.clock.now());
  };
  addOperator(sim, () => {
    for (const node of sim.nodes.values()) leftMs(node);
  });
  return leftMs;
}
