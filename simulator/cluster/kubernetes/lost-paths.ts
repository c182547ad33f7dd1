import { imageVersion } from "../compatibility";
import type { DefectOf, PodPath } from "../defects/defect";
import { internalsOf } from "../internals";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { imagesOf, isPodReady, nodeNameOf } from "./read-objects";

export interface PathFault {
  readonly path: PodPath;
  /** Whether the node has the cause of the fault now. */
  readonly affects: (node: SimulatedNode) => boolean;
  /** Counted from when the node got the cause, and again from each of its boots. Default: 0. */
  readonly afterSeconds?: number | undefined;
}

interface ActiveFault extends PathFault {
  readonly onsets: Map<SimulatedNode, { readonly bootId: string; readonly at: number }>;
}

const faults = new WeakMap<SimulatedCluster, Set<ActiveFault>>();

/** Makes the pods of some nodes lose a path, until the returned function is called. */
export function losePath(sim: SimulatedCluster, fault: PathFault): () => void {
  const active: ActiveFault = { ...fault, onsets: new Map() };
  const all = faults.get(sim) ?? new Set();
  faults.set(sim, all.add(active));
  const startDelays = (): void => {
    if (all.has(active)) for (const node of sim.nodes.values()) onsetOf(sim, active, node);
  };
  startDelays();
  if (fault.afterSeconds) internalsOf(sim).operators.push(startDelays);
  return () => void all.delete(active);
}

export function injectLostPath(
  sim: SimulatedCluster,
  { path, afterSeconds, ...cause }: DefectOf<"pod-path-lost">,
): () => void {
  const affects = (node: SimulatedNode): boolean =>
    (cause.node ?? node.name) === node.name &&
    (cause.talosVersion ?? node.running.talosVersion) === node.running.talosVersion &&
    (cause.kubeletVersion === undefined ||
      cause.kubeletVersion === imageVersion(node.kubelet.image)) &&
    (cause.image === undefined || runsImage(sim, node, cause.image));
  return losePath(sim, { path, affects, afterSeconds });
}

export function runsImage(sim: SimulatedCluster, { name }: SimulatedNode, image: string): boolean {
  return internalsOf(sim)
    .store.peekAll("Pod")
    .some((pod) => nodeNameOf(pod) === name && isPodReady(pod) && imagesOf(pod).includes(image));
}

/** When the fault begins on the node. Undefined while the node is down or lacks the cause. */
function onsetOf(
  sim: SimulatedCluster,
  { affects, afterSeconds = 0, onsets }: ActiveFault,
  node: SimulatedNode,
): number | undefined {
  if (!node.isUp || !affects(node)) onsets.delete(node);
  else if (onsets.get(node)?.bootId !== node.bootId)
    onsets.set(node, { bootId: node.bootId, at: sim.clock.now() + afterSeconds * 1_000 });
  return onsets.get(node)?.at;
}

/** Whether the node has this fault now. It may also lack the path through the fault of another node. */
export function hasLostPath(sim: SimulatedCluster, node: SimulatedNode, path: PodPath): boolean {
  return [...(faults.get(sim) ?? [])].some(
    (fault) => fault.path === path && (onsetOf(sim, fault, node) ?? Infinity) <= sim.clock.now(),
  );
}

/** For oracles: the nodes on which a new pod would notice this fault now. Traffic between pods takes a second node. */
export function nodesShowingLoss(sim: SimulatedCluster, path: PodPath): SimulatedNode[] {
  const running = [...sim.nodes.values()].filter(({ kubelet }) => kubelet.isReporting);
  if (path === "pod-traffic" && running.length < 2) return [];
  return running.filter((node) => hasLostPath(sim, node, path));
}
