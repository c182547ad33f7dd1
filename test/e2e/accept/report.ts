import { evaluate, type Evidence } from "./evaluate";
import type { ClusterFacts, NodeFacts } from "./observe";

/** The nodes of a cluster, one per line. */
export function describeNodes({ nodes }: ClusterFacts): string {
  const rows = nodes.map((node) => [
    node.name,
    node.isControlPlane ? "control plane" : "worker",
    `Talos ${node.talos}`,
    `Kubernetes ${[...new Set(Object.values(node.kubernetes))].join(" and ")}`,
    node.platform,
    `schematic ${node.schematic.slice(0, 8)}`,
    node.isCordoned ? "cordoned" : "",
  ]);
  return align(rows);
}

/** The findings and the observations, one per line. */
export function describeFindings(evidence: Evidence): string {
  const rows = evaluate(evidence).map(({ what, isGood, detail }) => [
    isGood ? "ok" : "WRONG",
    what,
    detail,
  ]);
  return align(rows);
}

/** The report to send in. Every name from the cluster is replaced before it is written. */
export function describeAnonymously(evidence: Evidence): string {
  const { before, request, upgrade } = hideNames(evidence);
  const parts = [
    `requested: Talos ${request.talos}, Kubernetes ${request.kubernetes}`,
    `before:\n${describeNodes(before)}`,
    ...(upgrade === undefined ? [] : [`after:\n${describeNodes(upgrade.after)}`]),
    describeFindings(hideNames(evidence)),
  ];
  return `${parts.join("\n\n")}\n`;
}

/** Replaces names with numbers, and removes addresses and command output. */
function hideNames(evidence: Evidence): Evidence {
  const { request, before, upgrade } = evidence;
  const hide = aliases([...before.nodes, ...(upgrade?.after.nodes ?? [])]);
  return {
    ...evidence,
    request: {
      talos: hideBuild(request.talos, hide),
      kubernetes: hideBuild(request.kubernetes, hide),
    },
    before: hideCluster(before, hide),
    ...(upgrade && {
      upgrade: {
        ...upgrade,
        after: hideCluster(upgrade.after, hide),
        seen: { ...upgrade.seen, down: upgrade.seen.down.map((name) => hide("node", name)) },
      },
    }),
  };
}

type Hide = (kind: string, name: string) => string;

/** Gives each name a number when it first appears. */
function aliases(nodes: readonly NodeFacts[]): Hide {
  const known = new Map<string, string>();
  const hide: Hide = (kind, name) => {
    const alias = known.get(name) ?? `${kind}-${known.size + 1}`;
    known.set(name, alias);
    return alias;
  };
  for (const { name, isControlPlane } of nodes)
    hide(isControlPlane ? "control-plane" : "worker", name);
  return hide;
}

function hideCluster(
  { nodes, healthError: illness, unready }: ClusterFacts,
  hide: Hide,
): ClusterFacts {
  return {
    healthError: illness === "" ? "" : "talosctl health failed",
    unready: unready.map((name) => hide("workload", name)),
    nodes: nodes.map((node) => ({
      ...node,
      name: hide("node", node.name),
      address: "",
      talos: hideBuild(node.talos, hide),
      kubernetes: Object.fromEntries(
        Object.entries(node.kubernetes).map(([name, version]) => [name, hideBuild(version, hide)]),
      ),
      schematic: /^[0-9a-f]{8}/.exec(node.schematic)?.[0] ?? "none",
      extensions: node.extensions.map((name) => hide("extension", name)),
      etcd: node.etcd.map((member) => hide("member", member)),
    })),
  };
}

/** The suffix of a custom build may contain the name of its author. */
function hideBuild(version: string, hide: Hide): string {
  const [known] = /^\d+\.\d+\.\d+(?:-(?:alpha|beta|rc)\.\d+)?/.exec(version) ?? [];
  if (known === undefined) return "unknown";
  return known === version ? version : `${known}-${hide("build", version.slice(known.length))}`;
}

function align(rows: readonly (readonly string[])[]): string {
  const widths = (rows[0] ?? []).map((_, column) =>
    Math.max(...rows.map((row) => row[column]?.length ?? 0)),
  );
  return rows
    .map((row) => `  ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join("  ")}`)
    .map((line) => line.trimEnd())
    .join("\n");
}
