import { desiredSystem, type SystemRequest } from "../model/desired-system";
import { installerContents } from "../model/images";
import type { Node } from "../model/node";
import type { ClusterSnapshot } from "../model/snapshot";
import type { NodeSystem, ReportedNode } from "../model/state";
import { isOlder, parseVersion, type Version, highestVersion } from "../model/version";
import { toLiveState } from "../observe/summary";

/** The nodes at the start of a run: as the upgrade first saw them, and those that have joined since. */
export function reportedNodes(
  snapshot: ClusterSnapshot,
  request: SystemRequest,
  earlier: readonly ReportedNode[] = [],
): ReportedNode[] {
  const known = new Set(earlier.map(({ name }) => name));
  const added = toLiveState(snapshot)
    .nodes.filter(({ name }) => !known.has(name))
    .map((node) => ({ name: node.name, role: node.role, before: systemOf(node), after: null }));
  const live = new Map(snapshot.nodes.map((node) => [node.name, node]));
  const update = ({ requestedTalosVersion: _, ...reported }: ReportedNode): ReportedNode => {
    const node = live.get(reported.name);
    const desired = node && desiredSystem(node, request);
    const requested = desired?.from.talosVersion === undefined ? undefined : desired.talosVersion;
    const installed = installedVersion(reported, node);
    return {
      ...reported,
      ...(requested && { requestedTalosVersion: requested }),
      ...(installed && { installedTalosVersion: installed }),
    };
  };
  return [...earlier, ...added].map(update);
}

/** A killed run recorded no result, and a node that fell back runs its old version again. */
function installedVersion(reported: ReportedNode, node: Node | undefined): Version | undefined {
  const texts = [
    reported.installedTalosVersion,
    reported.after?.talosVersion,
    node?.talosVersion,
    node?.fallback && installerContents(node.fallback.image).version,
  ];
  const highest = highestVersion(texts.flatMap((text) => parseVersion(text ?? "") ?? []));
  return highest !== undefined && isAbove(highest, reported.before.talosVersion)
    ? highest
    : undefined;
}

/** The Talos version that the node ran before or during the upgrade, if it ended on an older one. */
export function rolledBackFrom({
  before,
  after,
  installedTalosVersion,
}: ReportedNode): Version | undefined {
  const highest = installedTalosVersion ?? before.talosVersion;
  return after !== null && isAbove(highest, after.talosVersion) ? highest : undefined;
}

/** False unless both are versions: a report is read from a file. */
function isAbove(left: string, right: string): boolean {
  const [higher, lower] = [parseVersion(left), parseVersion(right)];
  return higher !== undefined && lower !== undefined && isOlder(lower, higher);
}

export function systemOf({ talosVersion, kubeletVersion, schematic }: NodeSystem): NodeSystem {
  return { talosVersion, kubeletVersion, schematic };
}
