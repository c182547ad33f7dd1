import { isRebootOnly, type Plan } from "../../model/plan";
import type { Node } from "../../model/node";

/** More rows than fit on a terminal are not useful. */
const maxRows = 30;

/** The width of the resource's own type, `pulumi-nodejs:dynamic:Talos`. A longer label would widen the table. */
const maxLabelLength = 27;

/**
 * A row of Pulumi's table. The node goes into the Type column, which is wide anyway, so that the Name column stays
 * narrow and leaves room for the progress text.
 */
export interface RowName {
  /** For the Type column. */
  readonly label: string;
  /** For the Name column: `→1.13.0`. */
  readonly target: string;
}

/** The row of each node that gets a Talos upgrade, in the order of the plan, or else only a kubelet. */
export function rowNames(
  { changes }: Pick<Plan, "changes">,
  nodes: readonly Pick<Node, "name" | "kubeletVersion">[] = [],
): ReadonlyMap<string, RowName> {
  const targets = new Map<string, string>();
  for (const change of changes)
    if (change.kind === "upgrade-control-plane-node" || change.kind === "upgrade-worker")
      targets.set(change.node, isRebootOnly(change) ? "reboot" : `→${change.to}`);
  const kubernetes = changes.findLast((change) => change.kind === "upgrade-kubernetes");
  if (kubernetes !== undefined && nodes.length <= maxRows) {
    for (const { name, kubeletVersion } of nodes)
      if (kubeletVersion !== kubernetes.to && !targets.has(name))
        targets.set(name, `→${kubernetes.to}`);
  }
  if (targets.size > maxRows) return new Map();
  const isUnique = new Set([...targets.keys()].map(shorten)).size === targets.size;
  return new Map(
    [...targets].map(([node, target]) => [
      node,
      { label: isUnique ? shorten(node) : node, target },
    ]),
  );
}

/** Fits a step's title into the Type column: drops articles first, and then words at the end. */
export function fitLabel(title: string): string {
  if (title.length <= maxLabelLength) return title;
  const terse = title.replace(/ (?:the|that|an?)(?= )/g, "");
  if (terse.length <= maxLabelLength) return terse;
  return `${terse.slice(0, maxLabelLength).replace(/,? \S*$|.$/, "")}…`;
}

/** Drops the domain, then the beginning: generated names differ at their end. */
function shorten(node: string): string {
  if (node.length <= maxLabelLength) return node;
  const [host = node] = node.split(".");
  return host.length <= maxLabelLength ? host : `…${host.slice(1 - maxLabelLength)}`;
}
