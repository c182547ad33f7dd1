import type { Scene } from "./scene";
import { isNodeCordoned } from "../../../../simulator/cluster/add-ons/stateful-operators";
import { controlPlanesOf } from "../../../../simulator/cluster/nodes";
import type { SimulatedNode } from "../../../../simulator/cluster/types";
import { hasCulprit } from "./culprits";
import { isBooted, needsProbe } from "./row";
import { isOfWorkload } from "./only-stops";
import { shapes } from "../applications";

/** How far the culprit has got during one job. */
export interface Exposure {
  /** The job began without the culprit, and installed it. */
  readonly isInstalled: boolean;
  /** The symptom began during the job. */
  readonly hasShown: boolean;
  /** The culprit was still there at its end. */
  readonly remains: boolean;
  /** The nodes that got the culprit although its symptom was showing. */
  readonly lateNodes: readonly string[];
}

interface ExposureTracker {
  /** Call every few seconds, with how long the symptom has been showing. */
  readonly sample: (showingMs: number) => void;
  readonly result: () => Exposure;
}

/** The time from a run's last check until the node runs a patch, or goes down after its installation. */
const underWayMs = { patch: 30_000, boot: 60_000 };

export function trackExposure(scene: Scene, wasShowing: boolean): ExposureTracker {
  const nodes = [...scene.stack.sim.nodes.values()];
  const { affects, willAffect = affects } = scene.culprit;
  const isPresent = (): boolean => nodes.some((node) => canShowOn(scene, node) && willAffect(node));
  const wasPresent = isPresent();
  const reached = new Set(nodes.filter((node) => isInstalledOn(scene, node)));
  const turns = trackTurns(scene);
  const lateNodes: string[] = [];
  let isInstalled = false;
  let hasShown = false;
  let beforeProbe = 0;
  const sample = (showingMs: number): void => {
    isInstalled ||= !wasPresent && isPresent();
    hasShown ||= !wasShowing && showingMs > 0;
    if (showingMs === 0) beforeProbe = nodesUntilProbe(scene, reached.size);
    for (const node of nodes.filter((each) => !reached.has(each))) {
      if (!isInstalledOn(scene, node)) {
        turns.sample(node, showingMs);
        continue;
      }
      reached.add(node);
      const isOfTurn = isBooted(scene.row) || (scene.row.culprit === "kubelet" && turns.has(node));
      const isLate = isOfTurn
        ? turns.showingMsAtShutdown(node) > underWayMs.boot
        : showingMs > underWayMs.patch;
      if (!isLate) continue;
      if (beforeProbe > 0) beforeProbe -= 1;
      else lateNodes.push(node.name);
    }
  };
  return { sample, result: () => ({ isInstalled, hasShown, remains: isPresent(), lateNodes }) };
}

/** Between two turns, a run probes this many of the changed nodes, in rotation. */
const probedPerTurn = 3;

/** How many nodes may get the culprit until the probe that can see a late fault is due. */
function nodesUntilProbe({ row }: Scene, changedNodes: number): number {
  if (!needsProbe(row) || row.delayMinutes === 0) return 0;
  const { parallel = Math.max(1, changedNodes) } = shapes[row.shape];
  return parallel * Math.ceil(changedNodes / probedPerTurn);
}

/** Follows each node from its shutdown until it is schedulable again. A kubelet that it gets meanwhile was under way. */
function trackTurns({ stack: { sim } }: Scene) {
  const inTurn = new Set<SimulatedNode>();
  const showingMsByNode = new Map<SimulatedNode, number>();
  return {
    sample: (node: SimulatedNode, showingMs: number): void => {
      const isCordoned = isNodeCordoned(sim, node.name);
      if (node.stage !== "running" || !node.isUp) inTurn.add(node);
      else if (!isCordoned) inTurn.delete(node);
      if (!inTurn.has(node)) showingMsByNode.set(node, showingMs);
    },
    has: (node: SimulatedNode): boolean => inTurn.has(node),
    showingMsAtShutdown: (node: SimulatedNode): number => showingMsByNode.get(node) ?? 0,
  };
}

function canShowOn({ row, stack, culprit }: Scene, { role }: SimulatedNode): boolean {
  // One member without the culprit is enough for the endpoint, so only the last one is rolled back.
  if (row.symptom === "leaves the endpoint")
    return controlPlanesOf(stack.sim).every(culprit.affects);
  // A control-plane node that cannot run the failing workload is not rebooted for it.
  const needsWorker =
    isOfWorkload(row) && row.workload !== "DaemonSet" && shapes[row.shape].workers > 0;
  return role === "worker" || !isBooted(row) || !needsWorker;
}

/** Kubernetes rolls out an add-on at its own pace. A run holds back only kube-proxy, and only if it may restore it. */
function isInstalledOn({ row, culprit }: Scene, node: SimulatedNode): boolean {
  if (culprit.process.kind === "component") return hasCulprit(culprit, node);
  return row.culprit === "kube-proxy" && row.rollbackOnFailure && hasCulprit(culprit, node);
}
