import { listToldBy, noteEtcdSeen } from "../faults/etcd-faults";
import type { SimulatedCluster, SimulatedEtcdMember, SimulatedNode } from "../types";
import { ClusterError } from "../cluster-error";
import type { Defect, DefectOf, DeprecatedApi } from "./defect";

/** How far a node's clock is ahead, in milliseconds. */
export function clockSkewOf(sim: SimulatedCluster, node: string): number {
  return plantedOn(sim, "clock-skew", node)?.skewMs ?? 0;
}

type DefectOnNode = Extract<Defect, { readonly node: string }>;

function plantedOn<Kind extends DefectOnNode["kind"]>(
  sim: SimulatedCluster,
  kind: Kind,
  node: string,
): DefectOf<Kind> | undefined {
  return planted(sim, kind).find((defect) => "node" in defect && defect.node === node);
}

function planted<Kind extends Defect["kind"]>(sim: SimulatedCluster, kind: Kind): DefectOf<Kind>[] {
  return [...sim.defects].filter((defect): defect is DefectOf<Kind> => defect.kind === kind);
}

/** Size that the node's boot partition has instead of the usual one, in bytes. */
export function bootPartitionBytesOf(sim: SimulatedCluster, node: string): number | undefined {
  return plantedOn(sim, "small-boot-partition", node)?.sizeBytes;
}

/** The API versions that go away and are still called. */
export function deprecatedApisOf(sim: SimulatedCluster): DeprecatedApi[] {
  return [...planted(sim, "deprecated-api-in-use"), ...planted(sim, "removed-resource-in-use")].map(
    ({ apiVersion, resource, removedIn }) => ({ apiVersion, resource, removedIn }),
  );
}

/** The resources that are served although they go away. */
export function removedResourcesOf(sim: SimulatedCluster): DefectOf<"removed-resource-in-use">[] {
  return planted(sim, "removed-resource-in-use");
}

/** The members as the etcd of this node knows them. */
export function membersSeenFrom(
  sim: SimulatedCluster,
  node: SimulatedNode,
): readonly SimulatedEtcdMember[] {
  noteEtcdSeen(sim);
  const members = listToldBy(sim, node, sim.etcd.members);
  if (plantedOn(sim, "differing-member-list", node.name) === undefined) return members;
  const unknown = members.findLast((member) => member.node !== node.name);
  return members.filter((member) => member !== unknown);
}

/** Whether the factory cannot build an extension for a Talos version. */
export function isExtensionMissing(
  sim: SimulatedCluster,
  { extension, talosVersion }: { readonly extension: string; readonly talosVersion: string },
): boolean {
  return planted(sim, "missing-extension").some(
    (defect) => defect.extension === extension && defect.talosVersion === talosVersion,
  );
}

/** Name of the DaemonSet that `plugin-crashes` plants. */
export const crashingPlugin = "network-plugin";

/** Whether the pods with this label `app` crash on the node. */
export function isCrashing(
  sim: SimulatedCluster,
  app: string | undefined,
  node: SimulatedNode,
): boolean {
  return (
    app === crashingPlugin &&
    planted(sim, "plugin-crashes").some(
      ({ talosVersion }) => talosVersion === node.running.talosVersion,
    )
  );
}

/** A call of the Kubernetes API: its verb, and its plural with the subresource. */
export interface KubernetesCall {
  readonly verb: string;
  readonly resource: string;
}

/** Whether the user of the kubeconfig may not do this. */
export function isDenied(sim: SimulatedCluster, { verb, resource }: KubernetesCall): boolean {
  return planted(sim, "missing-permission").some(
    (defect) => defect.verb === verb && defect.resource === resource,
  );
}

/** Throws WorldError `permission-denied` where the user of the kubeconfig may not do this. */
export function demandPermission(sim: SimulatedCluster, call: KubernetesCall): void {
  if (!isDenied(sim, call)) return;
  const { verb, resource } = call;
  throw new ClusterError("permission-denied", `User "admin" cannot ${verb} resource "${resource}"`);
}
