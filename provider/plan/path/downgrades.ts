import { coversDowngrade, type Downgrade } from "../../model/allow";
import { isOlder, type Version } from "../../model/version";
import type { PathNode, PathRequest } from "./search-space";
import type { Hop } from "../../model/plan";

/** The requested nodes that run a newer Talos than they should. */
export function talosDowngrades({
  nodes,
  talos,
}: PathRequest): (Downgrade & { readonly node: PathNode })[] {
  return nodes.flatMap((node) => {
    const target = node.override?.version ?? talos;
    if (!node.isRequested || target === undefined || !isOlder(target, node.talos)) return [];
    return { node, running: node.talos, target };
  });
}

/** The nodes with a Kubernetes component that is newer than requested. */
export function kubernetesDowngrades({ nodes, kubernetes }: PathRequest): readonly PathNode[] {
  if (kubernetes === undefined) return [];
  return nodes.filter((node) => node.kubernetes.some((version) => isOlder(kubernetes, version)));
}

/** Whether the request takes Talos back from these versions, and takes nothing else back. */
export function downgradesOnlyFrom(versions: readonly Version[], request: PathRequest): boolean {
  if (request.kubernetes !== undefined && request.realignment?.isDowngrade === true) return false;
  const downgrades = talosDowngrades(request);
  if (downgrades.length === 0 || kubernetesDowngrades(request).length > 0) return false;
  return downgrades.every((each) => versions.some((from) => coversDowngrade(from, each)));
}

/** To return to supported versions, a path can also take back what is not ahead of the request. */
export function takesOnlyRequestedBack(hops: readonly Hop[], request: PathRequest): boolean {
  const targets = new Map(talosDowngrades(request).map(({ node, target }) => [node.name, target]));
  const changes = hops
    .filter(({ hazards }) => hazards.includes("downgrade"))
    .flatMap((hop) => hop.changes);
  return changes.every((change) => {
    if (!("node" in change)) return change.to === request.kubernetes;
    if (!isOlder(change.to, change.from)) return true;
    const target = targets.get(change.node);
    return target !== undefined && !isOlder(change.to, target);
  });
}
