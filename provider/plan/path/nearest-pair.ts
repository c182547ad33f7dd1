import { chain, configSetCommand } from "../../errors/commands";
import { type Message, msg } from "../../errors/message";
import { buildSearchSpace, type PathNode, type PathRequest, stateOf } from "./search-space";
import { highestVersion, isOlder, minorDistance, minorOf, type Version } from "../../model/version";
import type { SupportMatrix } from "../../model/releases";
import {
  acceptsKubernetes,
  kubernetesMinorOf,
  intermediateVersion,
  talosMinorOf,
} from "../../releases/matrix";
import type { VersionPair } from "../../model/plan";
import { search } from "./search";

/** The nearest reachable version pair, and how to request it. */
interface Advice {
  /** A sentence without a final period. */
  readonly text: Message;
  readonly nearest: VersionPair | undefined;
}

/** Recommends the nearest reachable pair, or returns `otherwise` if there is none. */
export function adviceFor(request: PathRequest, matrix: SupportMatrix, otherwise: string): Advice {
  const nearest = nearestPair(request, matrix);
  if (nearest === undefined) return { text: otherwise, nearest };
  const isRunning =
    request.nodes.every((node) => !followsRequest(node) || node.talos === nearest.talos) &&
    request.nodes.every((node) =>
      node.kubernetes.every((version) => version === nearest.kubernetes),
    );
  const commands = setCommands(nearest, request);
  const qualifier = isRunning ? "which the cluster already runs" : "the nearest that works";
  return {
    text: msg`Set ${formatPair(nearest, request)}, ${qualifier}${commands === "" ? "" : msg`: ${commands}`}`,
    nearest,
  };
}

/** Whether `talosVersion` applies to the node. Advice never changes an override. */
function followsRequest({ isRequested, override }: PathNode): boolean {
  return isRequested && override === undefined;
}

/** The commands that turn the request into the pair. */
function setCommands(pair: VersionPair, request: PathRequest): Message {
  return chain(
    (["talos", "kubernetes"] as const)
      .filter((side) => request[side] !== undefined && request[side] !== pair[side])
      .map((side) => configSetCommand(`${side}Version`, pair[side])),
  );
}

/** Formats a pair as arguments, limited to those that the request sets: `talosVersion: "1.13.9"`. */
export function formatPair(
  pair: VersionPair,
  request: Pick<PathRequest, "talos" | "kubernetes">,
): string {
  const lines = [
    ...(request.talos === undefined ? [] : [`talosVersion: "${pair.talos}"`]),
    ...(request.kubernetes === undefined ? [] : [`kubernetesVersion: "${pair.kubernetes}"`]),
  ];
  return lines.join(" and ");
}

/**
 * The reachable pair nearest to the request, by total minor distance and then by Talos distance. A version that the
 * request does not set stays as it is. Undefined if there is no such pair or a running minor is unknown.
 */
export function nearestPair(request: PathRequest, matrix: SupportMatrix): VersionPair | undefined {
  const isKnown = request.nodes.every(
    (node) =>
      talosMinorOf(matrix, node.talos) !== undefined &&
      talosMinorOf(matrix, node.override?.version ?? node.talos) !== undefined &&
      node.kubernetes.every((version) => kubernetesMinorOf(matrix, version) !== undefined),
  );
  if (!isKnown) return undefined;
  const small = { ...request, nodes: deduplicate(request.nodes) };
  return candidates(small, matrix)
    .filter((pair) => isPlausible(pair, small, matrix))
    .find((pair) => canReach(pair, small, matrix));
}

/** A cheap check before the search: the versions are compatible and need no forbidden downgrade. */
function isPlausible(pair: VersionPair, { nodes, allow }: PathRequest, matrix: SupportMatrix) {
  const entry = talosMinorOf(matrix, pair.talos);
  const mayDowngrade = allow.includes("downgrade");
  return (
    entry !== undefined &&
    acceptsKubernetes(entry, pair.kubernetes) &&
    nodes.every(
      (node) =>
        (mayDowngrade || !followsRequest(node) || !isOlder(pair.talos, node.talos)) &&
        node.kubernetes.every(
          (version) =>
            !isOlder(pair.kubernetes, version) ||
            (mayDowngrade && minorOf(version) === minorOf(pair.kubernetes)),
        ),
    )
  );
}

/** Reachability depends only on whether there is one identical node or several, so two of each are enough. */
function deduplicate(nodes: readonly PathNode[]): readonly PathNode[] {
  const seen = new Map<string, number>();
  return nodes.filter(({ name: _name, ...node }) => {
    const key = JSON.stringify(Object.values(node));
    const count = (seen.get(key) ?? 0) + 1;
    seen.set(key, count);
    return count <= 2;
  });
}

function candidates(request: PathRequest, matrix: SupportMatrix): readonly VersionPair[] {
  const talos = versionsToTry(
    request.talos,
    matrix.talos,
    request.nodes
      .filter((node) => followsRequest(node) || request.talos === undefined)
      .map((node) => node.talos),
  );
  const kubernetes = versionsToTry(
    request.kubernetes,
    matrix.kubernetes,
    request.nodes.flatMap((node) => node.kubernetes),
  );
  return talos
    .flatMap((one) => kubernetes.map((other) => ({ talos: one, kubernetes: other })))
    .toSorted(
      (left, right) =>
        distance(left) - distance(right) ||
        left.talos.distance - right.talos.distance ||
        left.talos.order - right.talos.order ||
        left.kubernetes.order - right.kubernetes.order,
    )
    .map((pair) => ({ talos: pair.talos.version, kubernetes: pair.kubernetes.version }));
}

interface Candidate {
  readonly version: Version;
  readonly distance: number;
  /** Breaks ties: the lowest is tried first. */
  readonly order: number;
}

function distance(pair: { readonly talos: Candidate; readonly kubernetes: Candidate }): number {
  return pair.talos.distance + pair.kubernetes.distance;
}

/**
 * Within each minor, tries the requested version, then the newest patch. For a downgrade, the running one comes second.
 */
function versionsToTry(
  requested: Version | undefined,
  entries: readonly { readonly minor: string; readonly latest: Version }[],
  running: readonly Version[],
): readonly Candidate[] {
  const current = highestVersion(running);
  if (requested === undefined) {
    return current === undefined ? [] : [{ version: current, distance: 0, order: 0 }];
  }
  const known = new Set(entries.map(({ minor }) => minor));
  const passing = entries.map(intermediateVersion).filter((version) => version !== undefined);
  const ofRunning = current !== undefined && isOlder(requested, current) ? [current] : [];
  const versions = [
    requested,
    ...ofRunning,
    ...passing,
    ...(current === undefined ? [] : [current]),
  ];
  return [...new Set(versions)]
    .filter((version) => known.has(minorOf(version)))
    .map((version, order) => ({
      version,
      distance: Math.abs(minorDistance(requested, version)),
      order,
    }));
}

function canReach(pair: VersionPair, request: PathRequest, matrix: SupportMatrix): boolean {
  const nearer = {
    ...request,
    talos: request.talos === undefined ? undefined : pair.talos,
    kubernetes: request.kubernetes === undefined ? undefined : pair.kubernetes,
  };
  const space = buildSearchSpace(nearer, matrix);
  const stages = search(stateOf(request.nodes, space), space);
  return (
    stages?.every(({ move }) => move.hazards.every((hazard) => request.allow.includes(hazard))) ===
    true
  );
}
