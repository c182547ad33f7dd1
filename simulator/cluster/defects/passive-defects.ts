import { memberListReportedBy, countObservedEtcdFaults } from "../faults/etcd-faults";
import type { SimulatedCluster, SimulatedEtcdMember, SimulatedNode } from "../types";
import { ClusterError } from "../cluster-error";
import type { Defect, DefectOf, DeprecatedApi } from "./defect";

/** How far a node's clock is ahead, in milliseconds. */
export function clockSkewOf(sim: SimulatedCluster, node: string): number {
  return defectOn(sim, "clock-skew", node)?.skewMs ?? 0;
}

type DefectOnNode = Extract<Defect, { readonly node: string }>;

function defectOn<Kind extends DefectOnNode["kind"]>(
  sim: SimulatedCluster,
  kind: Kind,
  node: string,
): DefectOf<Kind> | undefined {
  return defectsOfKind(sim, kind).find((defect) => "node" in defect && defect.node === node);
}

export function defectsOfKind<Kind extends Defect["kind"]>(
  sim: SimulatedCluster,
  kind: Kind,
): DefectOf<Kind>[] {
  return [...sim.defects].filter((defect): defect is DefectOf<Kind> => defect.kind === kind);
}

/** The overridden size of the node's boot partition, in bytes. */
export function bootPartitionBytesOf(sim: SimulatedCluster, node: string): number | undefined {
  return defectOn(sim, "small-boot-partition", node)?.sizeBytes;
}

/** Deprecated API versions that clients still request. */
export function deprecatedApisOf(sim: SimulatedCluster): DeprecatedApi[] {
  return [
    ...defectsOfKind(sim, "deprecated-api-in-use"),
    ...defectsOfKind(sim, "removed-resource-in-use"),
  ].map(({ apiVersion, resource, removedIn }) => ({ apiVersion, resource, removedIn }));
}

/** Resources that are served but scheduled for removal. */
export function removedResourcesOf(sim: SimulatedCluster): DefectOf<"removed-resource-in-use">[] {
  return defectsOfKind(sim, "removed-resource-in-use");
}

/** The member list as this node's etcd reports it. */
export function membersSeenFrom(
  sim: SimulatedCluster,
  node: SimulatedNode,
): readonly SimulatedEtcdMember[] {
  countObservedEtcdFaults(sim);
  const members = memberListReportedBy(sim, node, sim.etcd.members);
  if (defectOn(sim, "differing-member-list", node.name) === undefined) return members;
  const unknown = members.findLast((member) => member.node !== node.name);
  return members.filter((member) => member !== unknown);
}

/** Whether the factory cannot build an extension for a Talos version. */
export function isExtensionMissing(
  sim: SimulatedCluster,
  { extension, talosVersion }: { readonly extension: string; readonly talosVersion: string },
): boolean {
  return defectsOfKind(sim, "missing-extension").some(
    (defect) => defect.extension === extension && defect.talosVersion === talosVersion,
  );
}

/** Name of the DaemonSet that `plugin-crashes` creates. */
export const crashingPlugin = "network-plugin";

/** Whether the pods with this label `app` crash on the node. */
export function isCrashing(
  sim: SimulatedCluster,
  app: string | undefined,
  node: SimulatedNode,
): boolean {
  return (
    app === crashingPlugin &&
    defectsOfKind(sim, "plugin-crashes").some(
      ({ talosVersion }) => talosVersion === node.running.talosVersion,
    )
  );
}

/** A Kubernetes API request: its verb, and its plural resource name with any subresource. */
export interface KubernetesCall {
  readonly verb: string;
  readonly resource: string;
}

/** Whether the kubeconfig user lacks this permission. */
export function isDenied(sim: SimulatedCluster, { verb, resource }: KubernetesCall): boolean {
  return defectsOfKind(sim, "missing-permission").some(
    (defect) => defect.verb === verb && defect.resource === resource,
  );
}

/** @throws ClusterError `permission-denied` if the kubeconfig user lacks this permission. */
export function requirePermission(sim: SimulatedCluster, call: KubernetesCall): void {
  if (!isDenied(sim, call)) return;
  const { verb, resource } = call;
  throw new ClusterError("permission-denied", `User "admin" cannot ${verb} resource "${resource}"`);
}
