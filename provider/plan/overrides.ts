import { msg } from "../errors/message";
import { clusterCommand } from "../errors/shell-commands";
import { conflictsOn, desiredSystem, selects } from "../model/desired-system";
import type { Node } from "../model/node";
import type { Finding, Hop, Refusal } from "../model/plan";
import type { SupportMatrix } from "../model/releases";
import type { NodeOverride, Request } from "../model/request";
import { type ClusterSnapshot, unreadNodes } from "../model/snapshot";
import { groupBy, listed } from "../model/text";
import { isOlder } from "../model/version";
import { configSetCommand, overrideName } from "../errors/commands";
import { etcdMinorWith } from "../releases/etcd-versions";
import { shortSchematic } from "./lines/fit-line";
import { intendedNames } from "./misspelt-names";
import { refuse } from "./refusal";
import { isRequestedNode, requestedNodes } from "./requested";

/** One refusal for each pair of overrides that conflict on a node that the request upgrades. */
export function conflictRefusals(snapshot: ClusterSnapshot, request: Request): readonly Refusal[] {
  if (request.talosVersion === undefined || (request.overrides ?? []).length < 2) return [];
  const conflicts = requestedNodes(snapshot, request).flatMap((node) =>
    conflictsOn(node, request).map((conflict) => ({ ...conflict, node: node.name })),
  );
  const groups = groupBy(
    conflicts,
    ({ setting, first, second }) => `${setting} ${first} ${second}`,
  );
  return [...groups.values()].flatMap((same) =>
    same.slice(0, 1).map(({ setting, first, second }) => {
      const nodes = listed(same.map(({ node }) => node));
      const values = { setting, first: overrideName(first), second: overrideName(second), nodes };
      return refuse({ code: "OVERRIDES_CONFLICT", values });
    }),
  );
}

/** One refusal for each misspelt name in an override that would otherwise hold back a node that the hops reboot. */
export function misspeltPinRefusals(
  snapshot: ClusterSnapshot,
  request: Request,
  hops: readonly Hop[],
): readonly Refusal[] {
  const changes = hops.flatMap((hop) => hop.changes).filter((change) => "node" in change);
  const names = [...snapshot.nodes, ...unreadNodes(snapshot)].map(({ name }) => name);
  return (request.overrides ?? []).flatMap((override, index) => {
    const { nodes = [], talosVersion, schematicId, installerImage } = override;
    const wouldHold = (name: string): boolean =>
      snapshot.nodes.some((node) => node.name === name && !selects(override, node, request)) &&
      changes.some(
        ({ node, to }) =>
          node === name &&
          ((schematicId ?? installerImage) !== undefined ||
            (talosVersion !== undefined && isOlder(talosVersion, to))),
      );
    return unknownNames(override, snapshot).flatMap((unknown) => {
      const intended = intendedNames(unknown, names).find(wouldHold);
      if (intended === undefined) return [];
      const path = `${overrideName(index)}.nodes[${nodes.indexOf(unknown)}]`;
      const values = { path, unknown, intended, command: configSetCommand(path, intended) };
      return refuse({ code: "OVERRIDE_NODE_UNKNOWN", values });
    });
  });
}

function unknownNames({ nodes = [] }: NodeOverride, snapshot: ClusterSnapshot): readonly string[] {
  const known = new Set(
    [...snapshot.nodes, ...unreadNodes(snapshot)].flatMap((node) => [node.name, node.address]),
  );
  return nodes.filter((each) => !known.has(each));
}

/** What an override sets, such as `Talos 1.14.8, schematic 376567988ad3…`. Never the content of a schematic. */
function describeOverride(override: NodeOverride): string {
  const { talosVersion, schematicId, installerImage, rebootMode } = override;
  return [
    talosVersion && `Talos ${talosVersion}`,
    schematicId && `schematic ${shortSchematic(schematicId)}`,
    installerImage && `image ${installerImage}`,
    rebootMode && `reboot mode ${rebootMode}`,
  ]
    .filter((part) => part !== undefined)
    .join(", ");
}

/** Enough to name every node of most overrides, and short enough for one line of a log. */
const maxNames = 50;

/** Which nodes each override applies to, and what matches no node. Reported even if nothing is pending. */
export function overrideFindings(
  snapshot: ClusterSnapshot,
  request: Request,
  matrix: SupportMatrix,
): readonly Finding[] {
  if (request.talosVersion === undefined) return [];
  const { nodeSelector, overrides = [] } = request;
  const isEmpty =
    nodeSelector !== undefined &&
    snapshot.unreadable.length === 0 &&
    !snapshot.nodes.some((node) => selects(request, node, request));
  return [
    ...(isEmpty ? [emptySelector] : []),
    ...overrides.flatMap((override, index) => findingsOf(override, index, { snapshot, request })),
    ...mixedEtcd(snapshot.nodes, request, matrix),
  ];
}

const emptySelector: Finding = {
  code: "node-selector-unmatched",
  severity: "warning",
  node: undefined,
  message: "nodeSelector matches no node, so Talos is upgraded nowhere.",
  remedy: msg`Compare it with: ${clusterCommand`kubectl get nodes --show-labels`}.`,
};

function findingsOf(
  override: NodeOverride,
  index: number,
  { snapshot, request }: { readonly snapshot: ClusterSnapshot; readonly request: Request },
): readonly Finding[] {
  const name = overrideName(index);
  const matching = snapshot.nodes.filter((node) => selects(override, node, request));
  const names = matching.filter((node) => isRequestedNode(node, request)).map((node) => node.name);
  const unknown = unknownNames(override, snapshot);
  const unmatched = (problem: string): Finding => ({
    code: "override-unmatched",
    severity: "warning",
    node: undefined,
    message: `${name} ${problem}.`,
    remedy: msg`Correct or remove it. To list the nodes: ${clusterCommand`kubectl get nodes -o wide --show-labels`}.`,
  });
  const applied: Finding = {
    code: "override-applies",
    severity: "note",
    node: undefined,
    message: `${name} sets ${describeOverride(override)} on ${listed(names.toSorted(), maxNames)}.`,
    remedy: "Remove it when these nodes should follow the others.",
  };
  if (unknown.length > 0) {
    const warning = unmatched(`names nodes that the cluster does not have: ${listed(unknown)}`);
    return names.length === 0 ? [warning] : [warning, applied];
  }
  if (names.length > 0) return [applied];
  // It may match a node that is rebooting.
  if (snapshot.unreadable.length > 0) return [];
  if (matching.length === 0) return [unmatched("matches no node")];
  return [unmatched("matches only nodes that are locked, or that nodes or nodeSelector excludes")];
}

/** etcd supports mixed minors only during a rolling upgrade (etcd v3.6 documentation, "Upgrade etcd from v3.5 to v3.6"). */
function mixedEtcd(nodes: readonly Node[], request: Request, matrix: SupportMatrix): Finding[] {
  const members = nodes.filter(
    (node) => node.role === "controlplane" && isRequestedNode(node, request),
  );
  const versions = members.map((node) => desiredSystem(node, request).talosVersion ?? "");
  if (new Set(versions).size < 2) return [];
  const minors = new Set(
    members.flatMap((node, index) => etcdMinorWith(node, versions[index] ?? "", matrix) ?? []),
  );
  if (minors.size < 2) return [];
  return [
    {
      code: "override-mixes-etcd",
      severity: "warning",
      node: undefined,
      message: `The overrides leave the control plane on etcd ${[...minors].toSorted().join(" and ")}. etcd supports that only during an upgrade, and this tool does not return a control-plane node to an older etcd minor.`,
      remedy: "Use a worker as the canary, and give all control-plane nodes the same Talos minor.",
    },
  ];
}
