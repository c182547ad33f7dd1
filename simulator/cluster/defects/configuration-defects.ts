import { imageVersion } from "../compatibility";
import { internalsOf, requestReconcile } from "../internals";
import { withField } from "../machine-configuration/layout";
import { configurationOf } from "../machine-configuration/read";
import { changeAndConverge } from "../reconcile";
import { notifyListeners } from "../record";
import type { SimulatedCluster, SimulatedNode } from "../types";
import type { DefectOf } from "./defect";
import { type ClearDefect, nodeOf } from "./workload-defects";

/** Switches the kubelet to an image of the same version from another repository. */
export function injectKubeletImage(
  sim: SimulatedCluster,
  { node: name, repository }: DefectOf<"overridden-kubelet-image">,
): ClearDefect {
  const node = nodeOf(sim, name);
  const before = configurationOf(node).kubeletImage ?? node.kubelet.image;
  const run = (image: string): void => {
    changeAndConverge(sim, () => {
      rewrite(sim, node, withField(node.machineConfig, ["machine", "kubelet", "image"], image));
      node.kubeletSpecVersion += 1;
      node.kubelet.image = image;
    });
  };
  run(`${repository}:v${imageVersion(before) ?? sim.options.kubernetesVersion}`);
  return () => {
    run(before);
  };
}

function rewrite(sim: SimulatedCluster, node: SimulatedNode, yaml: string): void {
  node.machineConfig = yaml;
  node.machineConfigVersion += 1;
  internalsOf(sim).stagedConfigurations.delete(node.name);
  notifyListeners(sim, { kind: "node", node: node.name });
  requestReconcile(sim);
}

/** talosctl rejects unknown fields and documents (tested with 1.9.5 to 1.13.0). */
export function injectRejectedConfiguration(
  sim: SimulatedCluster,
  { node: name, part }: DefectOf<"rejected-configuration">,
): ClearDefect {
  const node = nodeOf(sim, name);
  return injectConfiguration(sim, [node], (yaml) =>
    part === "field"
      ? withField(yaml, ["machine", "features", "retiredFeature"], true)
      : withDocuments(yaml, ["apiVersion: v1alpha1\nkind: RetiredConfig\nname: old\n"]),
  );
}

/** Rewrites the configuration of nodes without restarting anything. Clearing restores the previous one. */
export function injectConfiguration(
  sim: SimulatedCluster,
  nodes: readonly SimulatedNode[],
  change: (yaml: string) => string,
): ClearDefect {
  const before = new Map(nodes.map((node) => [node, node.machineConfig]));
  for (const node of nodes) rewrite(sim, node, change(node.machineConfig));
  return () => {
    for (const [node, yaml] of before) rewrite(sim, node, yaml);
  };
}

/** Appends documents to a configuration. */
export function withDocuments(yaml: string, documents: readonly string[]): string {
  return [yaml, ...documents].join("---\n");
}
