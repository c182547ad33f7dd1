import { listToldBy, noteEtcdSeen } from "../faults/etcd-faults";
import type { World, WorldEtcdMember, WorldNode } from "../types";
import { WorldError } from "../cluster-error";
import type { Defect, DefectOf, DeprecatedApi } from "./defect";

/** How far a node's clock is ahead, in milliseconds. */
export function clockSkewOf(world: World, node: string): number {
  return plantedOn(world, "clock-skew", node)?.skewMs ?? 0;
}

type DefectOnNode = Extract<Defect, { readonly node: string }>;

function plantedOn<Kind extends DefectOnNode["kind"]>(
  world: World,
  kind: Kind,
  node: string,
): DefectOf<Kind> | undefined {
  return planted(world, kind).find((defect) => "node" in defect && defect.node === node);
}

function planted<Kind extends Defect["kind"]>(world: World, kind: Kind): DefectOf<Kind>[] {
  return [...world.defects].filter((defect): defect is DefectOf<Kind> => defect.kind === kind);
}

/** Size that the node's boot partition has instead of the usual one, in bytes. */
export function bootPartitionBytesOf(world: World, node: string): number | undefined {
  return plantedOn(world, "small-boot-partition", node)?.sizeBytes;
}

/** The API versions that go away and are still called. */
export function deprecatedApisOf(world: World): DeprecatedApi[] {
  return [
    ...planted(world, "deprecated-api-in-use"),
    ...planted(world, "removed-resource-in-use"),
  ].map(({ apiVersion, resource, removedIn }) => ({ apiVersion, resource, removedIn }));
}

/** The resources that are served although they go away. */
export function removedResourcesOf(world: World): DefectOf<"removed-resource-in-use">[] {
  return planted(world, "removed-resource-in-use");
}

/** The members as the etcd of this node knows them. */
export function membersSeenFrom(world: World, node: WorldNode): readonly WorldEtcdMember[] {
  noteEtcdSeen(world);
  const members = listToldBy(world, node, world.etcd.members);
  if (plantedOn(world, "differing-member-list", node.name) === undefined) return members;
  const unknown = members.findLast((member) => member.node !== node.name);
  return members.filter((member) => member !== unknown);
}

/** Whether the factory cannot build an extension for a Talos version. */
export function isExtensionMissing(
  world: World,
  { extension, talosVersion }: { readonly extension: string; readonly talosVersion: string },
): boolean {
  return planted(world, "missing-extension").some(
    (defect) => defect.extension === extension && defect.talosVersion === talosVersion,
  );
}

/** Name of the DaemonSet that `plugin-crashes` plants. */
export const crashingPlugin = "network-plugin";

/** Whether the pods with this label `app` crash on the node. */
export function isCrashing(world: World, app: string | undefined, node: WorldNode): boolean {
  return (
    app === crashingPlugin &&
    planted(world, "plugin-crashes").some(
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
export function isDenied(world: World, { verb, resource }: KubernetesCall): boolean {
  return planted(world, "missing-permission").some(
    (defect) => defect.verb === verb && defect.resource === resource,
  );
}

/** Throws WorldError `permission-denied` where the user of the kubeconfig may not do this. */
export function demandPermission(world: World, call: KubernetesCall): void {
  if (!isDenied(world, call)) return;
  const { verb, resource } = call;
  throw new WorldError("permission-denied", `User "admin" cannot ${verb} resource "${resource}"`);
}
