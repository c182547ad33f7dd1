import { defectsOfKind } from "../defects/passive-defects";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { runsImage } from "./lost-paths";

type NodeRule = (node: SimulatedNode) => boolean;

const rules = new WeakMap<SimulatedCluster, NodeRule>();

/** Lets a test decide which nodes drop pod traffic, in addition to those with a defect. */
export function cutPodNetwork(sim: SimulatedCluster, isCutOff: NodeRule): void {
  rules.set(sim, isCutOff);
}

/** Whether the node drops pod traffic to and from other nodes. */
export function dropsPodTraffic(sim: SimulatedCluster, node: SimulatedNode): boolean {
  const isCutByTalos = defectsOfKind(sim, "pod-network-down").some(
    ({ talosVersion, node: name = node.name }) =>
      talosVersion === node.running.talosVersion && name === node.name,
  );
  const isCutByImage = defectsOfKind(sim, "image-cuts-pod-network").some(({ image }) =>
    runsImage(sim, node, image),
  );
  return isCutByTalos || isCutByImage || rules.get(sim)?.(node) === true;
}
