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
  /** For the Name column, which cannot change during a run: `→1.13.0`, or `2 hops` if that would name only one of them. */
  readonly target: string;
}

/** The row of each node that gets a Talos upgrade or a kubelet: the control plane first, then by name, as in `status --watch`. */
export function rowNames(
  { changes }: Pick<Plan, "changes">,
  nodes: readonly Pick<Node, "name" | "role" | "kubeletVersion">[] = [],
): ReadonlyMap<string, RowName> {
  const targets = new Map<string, readonly string[]>();
  const add = (node: string, target: string): void => {
    targets.set(node, [...(targets.get(node) ?? []), target]);
  };
  for (const change of changes)
    if (change.kind === "upgrade-control-plane-node" || change.kind === "upgrade-worker")
      add(change.node, isRebootOnly(change) ? "reboot" : `→${change.to}`);
  for (const change of changes)
    if (change.kind === "upgrade-kubernetes")
      for (const { name, kubeletVersion } of nodes)
        if (kubeletVersion !== change.to && (nodes.length <= maxRows || targets.has(name)))
          add(name, `→${change.to}`);
  if (targets.size > maxRows) return new Map();
  const rank = (name: string): number =>
    nodes.find((node) => node.name === name)?.role === "controlplane" ? 0 : 1;
  const compareRows = (left: string, right: string): number =>
    rank(left) - rank(right) || left.localeCompare(right, "en", { numeric: true });
  const isUnique = new Set([...targets.keys()].map(shorten)).size === targets.size;
  return new Map(
    [...targets]
      .toSorted(([left], [right]) => compareRows(left, right))
      .map(([node, own]) => [
        node,
        {
          label: isUnique ? shorten(node) : node,
          target: own.length > 1 ? `${own.length} hops` : own.join(),
        },
      ]),
  );
}

/** Fits a step's title into the Type column: drops articles first, and then words at the end. */
export function fitLabel(title: string, width = maxLabelLength): string {
  if (title.length <= width) return title;
  const terse = title.replace(/ (?:the|that|an?)(?= )/g, "");
  if (terse.length <= width) return terse;
  return `${terse.slice(0, width).replace(/,? \S*$|.$/, "")}…`;
}

/** Drops the domain, then the beginning: generated names differ at their end. */
function shorten(node: string): string {
  if (node.length <= maxLabelLength) return node;
  const [host = node] = node.split(".");
  return host.length <= maxLabelLength ? host : `…${host.slice(1 - maxLabelLength)}`;
}
