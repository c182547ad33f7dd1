import {
  hasSuspectKubelets,
  kubeletsOfTalosHop,
  type PatchChange,
} from "../model/changes/hop-changes";
import type { Component } from "../model/gate";
import type { Finding, Hop, Plan } from "../model/plan";
import type { SupportMatrix } from "../model/releases";
import type { Request } from "../model/request";
import { type ClusterSnapshot, kubernetesVersionsOf } from "../model/snapshot";
import type { BegunHop, WayBack } from "../model/unresolved";
import { highestVersion, isOlder, type Version } from "../model/version";
import type { Downgrade } from "../model/allow";
import { kubernetesDowngrades, takesOnlyRequestedBack, talosDowngrades } from "./path/downgrades";
import { findPath } from "./path/find-path";
import type { Path, PathRequest } from "./path/search-space";
import { canReturnTo, mayAbandonMinor } from "./previous-minor";
import { pathRequest } from "./requested";
import { configSetCommand } from "../errors/commands";
import { msg } from "../errors/message";

interface PathFacts {
  readonly snapshot: ClusterSnapshot;
  readonly matrix: SupportMatrix;
  readonly wayBack: WayBack | undefined;
}

/** `findPath`, which may also take the way back from a failed update. All other limits of a downgrade still apply. */
export function findPathOrWayBack(request: PathRequest, facts: PathFacts): Path {
  const { snapshot, matrix, wayBack } = facts;
  if (wayBack === undefined) return findPath(request, matrix);
  const afterFailure = { ...request, failedUpdate: wayBack };
  if (!requestsWayBack(request, wayBack)) return findPath(afterFailure, matrix);
  const { kubernetes } = request;
  const abandonsMinor = kubernetes !== undefined && mayAbandonMinor(snapshot, kubernetes);
  return findPath(
    { ...afterFailure, abandonsMinor, allow: [...request.allow, "downgrade"] },
    matrix,
  );
}

/** Whether the hops downgrade nothing but what the failed update has upgraded. */
export function takesOnlyWayBack(
  hops: readonly Hop[],
  request: PathRequest,
  wayBack: WayBack,
): boolean {
  return requestsWayBack(request, wayBack) && takesOnlyRequestedBack(hops, request);
}

/**
 * The Kubernetes version that stays although the failed update is reverted, because its minor cannot go back. Undefined
 * unless Talos has a part in that update, whose way back the refusal of Kubernetes would block.
 */
export function findKeptKubernetes(
  request: Request,
  { snapshot, wayBack }: Omit<PathFacts, "matrix">,
): Version | undefined {
  const { kubernetesVersion: target } = request;
  if (wayBack === undefined || target === undefined) return undefined;
  const running = highestVersion(kubernetesVersionsOf(snapshot)) ?? target;
  if (canReturnTo(snapshot, target)) return undefined;
  const path = pathRequest(snapshot, request);
  const revertsTalos = wayBack.upgrades.some(
    ({ kind, from }) => kind === "talos" && from === request.talosVersion,
  );
  const isDue = wayBack.kind === "talos" || talosDowngrades(path).length > 0;
  return revertsTalos && isDue && requestsWayBack(path, wayBack) ? running : undefined;
}

/**
 * The kubelets that go back before these hops, those of the failed nodes first. A rollback of Talos would otherwise keep
 * the other suspect, and fail on it.
 */
export function kubeletsToRevertFirst(
  [next]: readonly Hop[],
  last: BegunHop | undefined,
): readonly PatchChange[] {
  const revertsTalos =
    next?.kind === "talos" && next.changes.some(({ from, to }) => isOlder(to, from));
  if (!revertsTalos || !hasSuspectKubelets(last)) return [];
  const rank = ({ hasFailed }: PatchChange): number => (hasFailed ? 0 : 1);
  return kubeletsOfTalosHop(last)
    .toReversed()
    .toSorted((left, right) => rank(left) - rank(right));
}

/** Says what remains of the reverted update, and what to write into the stack. */
export function keptKubernetesFindings({ keptKubernetes }: Plan): readonly Finding[] {
  if (keptKubernetes === undefined) return [];
  return [
    {
      code: "kubernetes-kept",
      severity: "warning",
      message: `Kubernetes stays on ${keptKubernetes}, because it cannot return to an earlier minor.`,
      remedy: msg`Later runs are refused until the stack requests it: ${configSetCommand("kubernetesVersion", keptKubernetes)}`,
    },
  ];
}

/** Whether the request has downgrades, and each of them undoes the failed update. */
function requestsWayBack(request: PathRequest, wayBack: WayBack): boolean {
  const { kubernetes: target } = request;
  const results = talosDowngrades(request).map((each) => undoes(wayBack, "talos", each));
  const running = highestVersion(kubernetesDowngrades(request).flatMap((node) => node.kubernetes));
  if (running !== undefined && target !== undefined)
    results.push(undoes(wayBack, "kubernetes", { running, target }));
  return results.length > 0 && results.every(Boolean);
}

function undoes(wayBack: WayBack, component: Component, { running, target }: Downgrade): boolean {
  const upgrades = wayBack.upgrades.filter(({ kind }) => kind === component);
  // The way down may stop at other patches than the way up.
  const isOfUpdate = upgrades.some(({ to }) => !isOlder(to, running));
  return isOfUpdate && upgrades.some(({ from }) => from === target);
}
