import { defectsOfKind } from "../defects/passive-defects";
import { internalsOf } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { runsImage } from "./lost-paths";
import { type LabelSelector, matchesSelector } from "./selectors";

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

const addressCounts = new WeakMap<SimulatedCluster, number>();

/** The address of a new sandbox. */
export function allocatePodAddress(sim: SimulatedCluster): string {
  const count = (addressCounts.get(sim) ?? 0) + 1;
  addressCounts.set(sim, count);
  return `10.${244 + (count >> 16)}.${(count >> 8) & 255}.${count & 255}`;
}

/** Whether a NetworkPolicy denies the pod's traffic. Rules are not modelled, so each denies all in its directions. */
export function isIsolated(
  sim: SimulatedCluster,
  { metadata }: KubernetesObject,
  direction: "Ingress" | "Egress",
): boolean {
  return internalsOf(sim)
    .store.peekAll("NetworkPolicy", metadata.namespace)
    .some(({ spec }) => {
      const { podSelector = {}, policyTypes = ["Ingress"] } = (spec ?? {}) as {
        readonly podSelector?: LabelSelector;
        readonly policyTypes?: readonly string[];
      };
      return policyTypes.includes(direction) && matchesSelector(podSelector, metadata.labels ?? {});
    });
}
