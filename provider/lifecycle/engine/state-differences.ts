import type { LiveState, NodeState } from "../../model/state";
import type { Request } from "../../model/request";
import { desiredSystem, selects } from "../../model/desired-system";
import type { StoredState } from "./stored-state";

/** Whether the request differs from the state. Used when the cluster is unreachable. */
export function differsFromState(request: Request, state: StoredState): boolean {
  const { kubernetesVersion } = request;
  if (state.nodes === undefined || state.plan === undefined || state.plan.length > 0) return true;
  return (
    hasNodeDifference(request, state.nodes) ||
    (kubernetesVersion !== undefined && state.kubernetesVersion !== kubernetesVersion)
  );
}

/**
 * The state has no labels. Without those of the live nodes, any node may be the one that a selector matches, so only
 * what no assignment explains is a difference.
 */
function hasNodeDifference(request: Request, nodes: readonly NodeState[]): boolean {
  const { overrides = [], nodesAtStart } = request;
  const systems = [request, ...overrides];
  const selection = nodesAtStart ? request : { nodes: request.nodes };
  const selected = nodes
    .map((node) => ({ ...node, labels: {} }))
    .filter((node) => selects(selection, node, request));
  const isAssignmentKnown =
    nodesAtStart !== undefined || systems.every(({ nodeSelector }) => !nodeSelector);
  if (isAssignmentKnown)
    return selected.some((node) => !runs(node, desiredSystem(node, request), request));
  const coversEveryNode = !request.nodeSelector && request.talosVersion !== undefined;
  const versions = systems.map(({ talosVersion }) => talosVersion);
  if (coversEveryNode && selected.some(({ talosVersion }) => !versions.includes(talosVersion)))
    return true;
  return systems.some((wanted) => !selected.some((node) => runs(node, wanted, request)));
}

function runs(
  node: NodeState,
  wanted: Pick<Request, "talosVersion" | "schematicId">,
  request: Request,
): boolean {
  const acceptsAnyVersion = request.talosVersion === undefined || wanted.talosVersion === undefined;
  const hasVersion = acceptsAnyVersion || wanted.talosVersion === node.talosVersion;
  const hasSchematic = wanted.schematicId === undefined || wanted.schematicId === node.schematic;
  return hasVersion && hasSchematic;
}

/**
 * Whether the cluster reached the request without the state recording it, through a killed run or manually. That
 * needs an update that changes only the state.
 */
export function isOutdated(
  request: Request,
  state: StoredState,
  live: Pick<LiveState, "nodes" | "kubernetesVersion">,
): boolean {
  if (!differsFromState(request, state)) return false;
  const known = new Map((state.nodes ?? []).map((node) => [node.name, node]));
  return (
    state.kubernetesVersion !== live.kubernetesVersion ||
    live.nodes.some((node) => !runsTheSame(node, known.get(node.name)))
  );
}

function runsTheSame(node: NodeState, stored: NodeState | undefined): boolean {
  return (
    node.talosVersion === stored?.talosVersion &&
    node.kubeletVersion === stored.kubeletVersion &&
    node.schematic === stored.schematic
  );
}
