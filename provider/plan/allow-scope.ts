import { entryKinds, missingPart } from "../errors/allow-entries";
import type { AllowEntry, Request, ScopedRequest } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import type { BegunHop } from "../model/unresolved";
import { isOlder, type Version } from "../model/version";
import { pathRequest } from "./requested";

/** A version that one component of one node runs, and the one that is requested for it. */
interface Move {
  readonly from: Version;
  readonly to: Version;
}

/**
 * Puts the entries of `allow` in force whose version is that of this upgrade.
 * An entry applies until the end of a run, so a request that has a scope keeps it. `last` is the hop of an unfinished run.
 */
export function withAllowScope(
  request: Request,
  snapshot: ClusterSnapshot,
  last: BegunHop | undefined,
): ScopedRequest {
  if (isScoped(request)) return request;
  const moves = pendingMoves(request, snapshot);
  const versions = installedVersions(request, moves, last);
  const undone = undoneVersions(moves, last);
  const applies = ({ text, name, version, isInForce }: AllowEntry): boolean => {
    if (version === undefined) return isInForce;
    if (missingPart(text) !== undefined) return false;
    const coversWayBack = ["way-back", "workload"].includes(entryKinds[name].lifetime);
    return versions.includes(version) || (coversWayBack && undone.includes(version));
  };
  const allow = request.allow.map((entry) => ({ ...entry, isInForce: applies(entry) }));
  return { ...request, allow, allowScope: versions };
}

function isScoped(request: Request): request is ScopedRequest {
  return request.allowScope !== undefined;
}

function pendingMoves(request: Request, snapshot: ClusterSnapshot): readonly Move[] {
  const { nodes, talos, kubernetes } = pathRequest(snapshot, request);
  const moves: Move[] = [];
  for (const node of nodes) {
    const to = node.isRequested ? (node.override?.version ?? talos) : undefined;
    if (to !== undefined && (to !== node.talos || node.waitsForImage))
      moves.push({ from: node.talos, to });
    for (const from of node.kubernetes)
      if (kubernetes !== undefined && from !== kubernetes) moves.push({ from, to: kubernetes });
  }
  return moves;
}

/**
 * The requested versions that this upgrade installs. An entry for the running Talos must not apply to next month's
 * upgrade of Kubernetes. A reboot or a clean-up installs nothing, and takes all requested versions.
 */
function installedVersions(
  request: Request,
  moves: readonly Move[],
  last: BegunHop | undefined,
): readonly Version[] {
  const overridden = request.overrides?.map(({ talosVersion }) => talosVersion) ?? [];
  const requested = [request.talosVersion, ...overridden, request.kubernetesVersion].filter(
    (version) => version !== undefined,
  );
  const begun = last === undefined ? [] : [last, ...(last.upgrades ?? [])];
  const targets = [...moves, ...begun.filter(({ kind }) => kind !== "reboot")].map(({ to }) => to);
  const installed = requested.filter((version) => targets.includes(version));
  return installed.length > 0 ? installed : requested;
}

/** The versions of the upgrade that this request takes back. Once its last node is back, only the record has them. */
function undoneVersions(moves: readonly Move[], last: BegunHop | undefined): readonly Version[] {
  const left = moves.filter(({ from, to }) => isOlder(to, from)).map(({ from }) => from);
  if (last === undefined || (left.length === 0 && moves.length > 0)) return left;
  const begun = (last.upgrades ?? []).map(({ to }) => to);
  const { talos, kubernetes } = last.goal;
  return [...left, ...begun, talos, kubernetes, last.plannedTalos].filter(
    (version) => version !== undefined,
  );
}
