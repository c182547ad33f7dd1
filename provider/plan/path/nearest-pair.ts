import { configSetCommand } from "../../errors/config-command";
import { buildSearchSpace, type PathNode, type PathRequest, stateOf } from "./search-space";
import { highestVersion, isOlder, minorDistance, minorOf, type Version } from "../../model/version";
import type { SupportMatrix } from "../../model/releases";
import {
  acceptsKubernetes,
  kubernetesMinorOf,
  passingVersion,
  talosMinorOf,
} from "../../releases/matrix";
import type { Refusal, VersionPair } from "../../model/plan";
import { search } from "./search";
import { type RefusalParts, refuse } from "../refusal";

/** What to write to get as near as can be, and the pair itself. */
interface Advice {
  /** A sentence without full stop. */
  readonly text: string;
  readonly nearest: VersionPair | undefined;
}

/** The nearest pair that can be reached, in words; `otherwise` where there is none. */
export function adviceFor(request: PathRequest, matrix: SupportMatrix, otherwise: string): Advice {
  const nearest = nearestPair(request, matrix);
  if (nearest === undefined) return { text: otherwise, nearest };
  const isHere =
    request.nodes.every((node) => !node.isRequested || node.talos === nearest.talos) &&
    request.nodes.every((node) =>
      node.kubernetes.every((version) => version === nearest.kubernetes),
    );
  const commands = setCommands(nearest, request);
  const where = isHere ? "which runs already" : "the nearest that works";
  return {
    text: `Write ${writePair(nearest, request)}, ${where}${commands === "" ? "" : ` (${commands})`}`,
    nearest,
  };
}

/** The commands that turn the request into the pair. */
function setCommands(pair: VersionPair, request: PathRequest): string {
  return (["talos", "kubernetes"] as const)
    .filter((side) => request[side] !== undefined && request[side] !== pair[side])
    .map((side) => configSetCommand(`${side}Version`, pair[side]))
    .join(" && ");
}

/** The arguments to write for a pair, only those that the request gives: `talosVersion: "1.13.9"`. */
export function writePair(
  pair: VersionPair,
  request: Pick<PathRequest, "talos" | "kubernetes">,
): string {
  const lines = [
    ...(request.talos === undefined ? [] : [`talosVersion: "${pair.talos}"`]),
    ...(request.kubernetes === undefined ? [] : [`kubernetesVersion: "${pair.kubernetes}"`]),
  ];
  return lines.join(" and ");
}

/** A refusal that names the nearest pair where there is one. */
export function refuseWith(parts: RefusalParts, nearest: VersionPair | undefined): Refusal {
  const refusal = refuse(parts);
  return nearest === undefined ? refusal : { ...refusal, nearest };
}

/**
 * The reachable pair nearest to the request, in minors of both, then of Talos. What the request does not move
 * stays. Undefined if there is none or a running minor is unknown.
 */
export function nearestPair(request: PathRequest, matrix: SupportMatrix): VersionPair | undefined {
  const isKnown = request.nodes.every(
    (node) =>
      talosMinorOf(matrix, node.talos) !== undefined &&
      node.kubernetes.every((version) => kubernetesMinorOf(matrix, version) !== undefined),
  );
  if (!isKnown) return undefined;
  const small = { ...request, nodes: withoutRepeats(request.nodes) };
  return candidates(small, matrix)
    .filter((pair) => isPlausible(pair, small, matrix))
    .find((pair) => canReach(pair, small, matrix));
}

/** What costs little to tell before a way is sought: the pair fits, and nothing goes down that may not. */
function isPlausible(pair: VersionPair, { nodes, allow }: PathRequest, matrix: SupportMatrix) {
  const entry = talosMinorOf(matrix, pair.talos);
  const mayGoDown = allow.includes("downgrade");
  return (
    entry !== undefined &&
    acceptsKubernetes(entry, pair.kubernetes) &&
    nodes.every(
      (node) =>
        (mayGoDown || !node.isRequested || !isOlder(pair.talos, node.talos)) &&
        node.kubernetes.every(
          (version) =>
            !isOlder(pair.kubernetes, version) ||
            (mayGoDown && minorOf(version) === minorOf(pair.kubernetes)),
        ),
    )
  );
}

/** Whether a pair can be reached does not depend on how many nodes are alike, beyond one of them or more. */
function withoutRepeats(nodes: readonly PathNode[]): readonly PathNode[] {
  const seen = new Map<string, number>();
  return nodes.filter((node) => {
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
      .filter(({ isRequested }) => isRequested || request.talos === undefined)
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
        minorsAway(left) - minorsAway(right) ||
        left.talos.minorsAway - right.talos.minorsAway ||
        left.talos.order - right.talos.order ||
        left.kubernetes.order - right.kubernetes.order,
    )
    .map((pair) => ({ talos: pair.talos.version, kubernetes: pair.kubernetes.version }));
}

interface Candidate {
  readonly version: Version;
  readonly minorsAway: number;
  /** Among equally near ones the lowest is tried first. */
  readonly order: number;
}

function minorsAway(pair: { readonly talos: Candidate; readonly kubernetes: Candidate }): number {
  return pair.talos.minorsAway + pair.kubernetes.minorsAway;
}

/** Of each minor first the requested version, then its newest patch, and below what runs the running one. */
function versionsToTry(
  requested: Version | undefined,
  entries: readonly { readonly minor: string; readonly latest: Version }[],
  running: readonly Version[],
): readonly Candidate[] {
  const stays = highestVersion(running);
  if (requested === undefined) {
    return stays === undefined ? [] : [{ version: stays, minorsAway: 0, order: 0 }];
  }
  const known = new Set(entries.map(({ minor }) => minor));
  const passing = entries.map(passingVersion).filter((version) => version !== undefined);
  const ofRunning = stays !== undefined && isOlder(requested, stays) ? [stays] : [];
  const versions = [requested, ...ofRunning, ...passing, ...(stays === undefined ? [] : [stays])];
  return [...new Set(versions)]
    .filter((version) => known.has(minorOf(version)))
    .map((version, order) => ({
      version,
      minorsAway: Math.abs(minorDistance(requested, version)),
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
