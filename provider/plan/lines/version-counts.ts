import { desiredSystem } from "../../model/desired-system";
import type { Node } from "../../model/node";
import type { Request } from "../../model/request";
import { type ClusterSnapshot, controlPlaneOf, unreadNodes } from "../../model/snapshot";
import { groupBy } from "../../model/text";
import type { Version } from "../../model/version";
import { waitsForImage } from "../requested";

/** A part of the cluster. `states` says for each of its nodes whether it is as requested, or that this is unknown. */
interface Part {
  readonly name: string;
  readonly states: readonly (boolean | "unknown")[];
}

/**
 * `On the requested versions: control plane 3/3, kube-proxy 6/6, kubelets 2/6, Talos 1/6`, as every screen prints it.
 * It omits the parts that the cluster lacks, and those for which no version is requested.
 */
export function describeVersionCounts(snapshot: ClusterSnapshot, request: Request): string {
  const { kubernetesVersion, talosVersion } = request;
  const parts = [
    ...(kubernetesVersion === undefined ? [] : kubernetesParts(snapshot, kubernetesVersion)),
    ...(talosVersion === undefined ? [] : [talosPart(snapshot, request)]),
  ];
  const counts = parts.filter(({ states }) => states.length > 0).map(describePart);
  return `On the requested versions: ${counts.join(", ")}`;
}

function kubernetesParts(snapshot: ClusterSnapshot, requested: Version): readonly Part[] {
  const isRequested = ({ version }: { readonly version: Version }): boolean =>
    version === requested;
  const members = controlPlaneOf(snapshot).map(
    ({ components }) =>
      // An API server that does not start may report no version at all.
      components.some(({ name }) => name === "kube-apiserver") && components.every(isRequested),
  );
  const unreadMembers = snapshot.unreadable.filter(({ role }) => role === "controlplane");
  const proxies = [...groupBy(snapshot.kubeProxy, ({ node }) => node).values()];
  const kubelets = snapshot.nodes.map(({ kubeletVersion }) => kubeletVersion === requested);
  return [
    { name: "control plane", states: [...members, ...asUnknown(unreadMembers)] },
    { name: "kube-proxy", states: proxies.map((pods) => pods.every(isRequested)) },
    { name: "kubelets", states: [...kubelets, ...asUnknown(unreadNodes(snapshot))] },
  ];
}

function talosPart(snapshot: ClusterSnapshot, request: Request): Part {
  const isRequested = (node: Node): boolean => {
    const desired = desiredSystem(node, request);
    return node.talosVersion === desired.talosVersion && !waitsForImage(node, desired);
  };
  return {
    name: "Talos",
    states: [...snapshot.nodes.map(isRequested), ...asUnknown(unreadNodes(snapshot))],
  };
}

function asUnknown(nodes: readonly unknown[]): Part["states"] {
  return nodes.map(() => "unknown");
}

function describePart({ name, states }: Part): string {
  const count = (state: Part["states"][number]): number =>
    states.filter((each) => each === state).length;
  const unknown = count("unknown") === 0 ? "" : ` (${count("unknown")} unknown)`;
  return `${name} ${count(true)}/${states.length}${unknown}`;
}
