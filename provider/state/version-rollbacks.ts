import { desiredSystem, selects } from "../model/desired-system";
import {
  type Component,
  type ComponentVersion,
  components,
  type VersionHistory,
} from "../model/gate";
import type { Node } from "../model/node";
import type { Hop } from "../model/plan";
import type { Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import type { NodeState } from "../model/state";
import { runningVersions } from "../model/target-versions";
import { isOlder, parseVersion, type Version } from "../model/version";

export const versionKeys = { talos: "talosVersion", kubernetes: "kubeletVersion" } as const;

export interface RollbackFacts {
  readonly snapshot: ClusterSnapshot;
  readonly request: Request;
  /** The planned hops; none for a refresh, whose request may be out of date. */
  readonly hops: readonly Hop[];
  /** The nodes at the previous observation. */
  readonly storedNodes?: readonly Pick<NodeState, "name" | "talosVersion" | "kubeletVersion">[];
}

interface Move {
  readonly component: Component;
  readonly from: Version;
  readonly to: Version;
  readonly reason: string;
}

interface RolledBackVersion extends ComponentVersion {
  readonly reason: string;
}

/** The versions that a node has gone back from, or is planned to, including the recorded ones on its way down. */
export function listRollbacks(
  history: VersionHistory,
  facts: RollbackFacts,
): readonly RolledBackVersion[] {
  const moves = [
    ...components.flatMap((component) => observedRollbacks(component, facts)),
    ...facts.hops.flatMap(plannedMoves),
    ...listHeldBack(history, facts),
  ];
  return moves.flatMap(({ component, from, to, reason }) =>
    [from, ...history[component].map(({ version }) => version)]
      .filter((version) => isOlder(to, version) && !isOlder(from, version))
      .map((version) => ({ component, version, reason })),
  );
}

function observedRollbacks(
  component: Component,
  { snapshot, request, storedNodes = [] }: RollbackFacts,
): readonly Move[] {
  const key = versionKeys[component];
  const earlier = new Map(storedNodes.map((node) => [node.name, parseVersion(node[key])]));
  const running = [...new Set(runningVersions(snapshot, component))];
  return snapshot.nodes.flatMap((node) => {
    const to = node[key];
    const from = earlier.get(node.name) ?? to;
    if (!isOlder(to, from)) return [];
    const desired =
      component === "talos" ? desiredTalos(node, request) : (request.kubernetesVersion ?? to);
    // It was only reinstalled from an older image if it is to get its version again, and another node still runs that.
    const isReinstalled = !isOlder(desired, from) && running.some((each) => !isOlder(each, from));
    return isReinstalled ? [] : { component, from, to, reason: `${node.name} was rolled back` };
  });
}

function plannedMoves({ kind: component, changes }: Hop): readonly Move[] {
  if (component === "reboot") return [];
  return changes.map(({ from, to }) => ({
    component,
    from,
    to,
    reason: "a rollback was requested",
  }));
}

/**
 * The nodes that the request keeps below the Talos version that is soaking. An observation between a manual rollback
 * and its override takes the node for a reinstalled one, so only this shows the rollback.
 */
export function listHeldBack(
  history: VersionHistory | undefined,
  { snapshot, request }: Pick<RollbackFacts, "snapshot" | "request">,
): readonly Move[] {
  const record = history?.talos.at(-1);
  if (record === undefined || record.until !== undefined || request.talosVersion === undefined)
    return [];
  const isBelow = (version: Version): boolean => isOlder(version, record.version);
  return snapshot.nodes
    .filter((node) => isBelow(node.talosVersion) && isBelow(desiredTalos(node, request)))
    .map(({ name, talosVersion }) => ({
      component: "talos",
      from: record.version,
      to: talosVersion,
      reason: `${name} is kept at Talos ${talosVersion}`,
    }));
}

/** The Talos version that the node runs once the request is applied. */
function desiredTalos(node: Node, request: Request): Version {
  const isManaged = selects(request, node, request) && node.lock === undefined;
  return (isManaged ? desiredSystem(node, request).talosVersion : undefined) ?? node.talosVersion;
}
