import semver from "semver";
import type { ControlPlaneComponentName, SimulatedNode } from "../types";
import { configurationOf } from "./read";

/** DefaultKubernetesVersion from each Talos release on (pkg/machinery/constants/constants.go). Before 1.13, only that of each minor's first release. */
const defaults: readonly (readonly [talos: string, kubernetes: string])[] = [
  ["1.15.0-0", "1.38.0"],
  ["1.14.2", "1.37.1"],
  ["1.14.0-0", "1.37.0"],
  ["1.13.9", "1.36.3"],
  ["1.13.5", "1.36.2"],
  ["1.13.3", "1.36.1"],
  ["1.13.0-0", "1.36.0"],
  ["1.12.0-0", "1.35.0"],
  ["1.11.0-0", "1.34.0"],
  ["1.10.0-0", "1.33.0"],
  ["1.9.0-0", "1.32.0"],
];

/** The image that Talos starts: the configured one, or else the default of the running release. */
export function effectiveImage(
  node: SimulatedNode,
  component: ControlPlaneComponentName | "kubelet",
): string {
  const { kubeletImage, componentImages } = configurationOf(node);
  const configured = component === "kubelet" ? kubeletImage : componentImages[component];
  if (configured !== undefined) return configured;
  const [, version = "1.31.1"] =
    defaults.find(([talos]) => semver.gte(node.running.talosVersion, talos)) ?? [];
  const registry = component === "kubelet" ? "ghcr.io/siderolabs" : "registry.k8s.io";
  return `${registry}/${component}:v${version}`;
}
