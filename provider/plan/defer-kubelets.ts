// A node that gets a new Kubernetes and a new Talos is drained once: its kubelet changes in its turn of the Talos hop.
import { kubeletPatches } from "../model/changes/node-patches";
import type { Rejection } from "../model/fallback";
import type { Node } from "../model/node";
import { type Hop, isRebootOnly, type UpgradeNode } from "../model/plan";
import type { SupportMatrix } from "../model/releases";
import type { Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import { type BegunHop, findMachine, ifSameHop } from "../model/unresolved";
import { isOlder, minorDistance, type Version } from "../model/version";
import {
  acceptsKubernetes,
  affectsKubernetes,
  isBetween,
  kubernetesMinorOf,
  talosMinorOf,
} from "../releases/matrix";
import { blockingFallbacks } from "./fallbacks";
import { hasUserVolumes } from "./requested";

export interface DeferralFacts {
  readonly snapshot: ClusterSnapshot;
  readonly request: Request;
  readonly matrix: SupportMatrix;
  readonly held: readonly Rejection[];
  /** The last hop in which a run has changed the cluster. */
  readonly lastHop: BegunHop | undefined;
}

/**
 * Moves kubelets from Kubernetes hops to the Talos hop that follows them. Such a Kubernetes hop leaves the plan once a run
 * has verified it. The kubelets that no Talos hop takes over keep a hop of their own.
 */
export function deferKubelets(hops: readonly Hop[], facts: DeferralFacts): readonly Hop[] {
  if (!isOrdinaryUpgrade(hops, facts)) return hops;
  const [first, second, ...later] = hops;
  if (first?.kind === "talos" && second !== undefined && isVerified(second, facts))
    return [...continueTalos([first, second], facts), ...deferInPath(later, second.to, facts)];
  if (first !== undefined && second?.kind === "talos" && isVerified(first, facts))
    return [...continueTalos([first, second], facts), ...deferInPath(later, first.to, facts)];
  return deferInPath(hops, undefined, facts);
}

/** A repair must not wait for reboots, and what is held back must not hold up the other component. */
function isOrdinaryUpgrade(hops: readonly Hop[], facts: DeferralFacts): boolean {
  const { request, held, lastHop } = facts;
  if (lastHop?.isRepair === true || blockingFallbacks(hops, held, request).length > 0) return false;
  const replacesFailure =
    lastHop?.failure !== undefined &&
    (["talos", "kubernetes"] as const).some(
      (kind) =>
        lastHop.goal[kind] !== undefined && lastHop.goal[kind] !== goalOf(hops, kind, facts),
    );
  const isRepair = ({ hazards, repairs }: Hop): boolean =>
    hazards.includes("downgrade") || repairs !== undefined;
  return !replacesFailure && !hops.some(isRepair);
}

function goalOf(
  hops: readonly Hop[],
  kind: "talos" | "kubernetes",
  { request }: DeferralFacts,
): Version | undefined {
  return hops.findLast((hop) => hop.kind === kind)?.to ?? request[`${kind}Version`];
}

/** Whether only kubelets are left of this Kubernetes hop, and a run has verified the rest. */
function isVerified({ kind, to }: Hop, { snapshot, lastHop }: DeferralFacts): boolean {
  const change = lastHop?.kubernetes;
  if (kind !== "kubernetes" || change === undefined) return false;
  const components = [...snapshot.nodes.flatMap((node) => node.components), ...snapshot.kubeProxy];
  if (components.some(({ version }) => version !== to)) return false;
  // The record of the next minor is written before its first change.
  return change.to === to ? change.isVerified === true : minorDistance(to, change.to) > 0;
}

/** A Talos hop that has begun is finished first, because the run record has the way back of one hop. */
function continueTalos([first, second]: readonly [Hop, Hop], facts: DeferralFacts): readonly Hop[] {
  const [kubernetes, talos] = first.kind === "talos" ? [second, first] : [first, second];
  const hasBegun = ifSameHop(facts.lastHop, talos) !== undefined;
  // After another Talos hop, the record no longer has the first kubelet.
  if (!hasBegun && facts.lastHop?.kind !== "kubernetes") return [kubernetes, talos];
  const behind = kubeletsBehind(kubernetes.to, undefined, facts);
  const combined = withKubelets(talos, kubernetes.to, behind, facts);
  const deferred = deferredNames(combined);
  if (deferred.length === behind.size) return [combined];
  // The path puts Talos first if the old one cannot restart a kubelet safely.
  if (hasBegun || talos === first) return [combined, kubernetes];
  return [withDeferral(kubernetes, deferred, { triesFirst: false }), combined];
}

/** `reached` is the version that all kubelets have after the hops before these, if one of those has changed them. */
function deferInPath(
  hops: readonly Hop[],
  reached: Version | undefined,
  facts: DeferralFacts,
): readonly Hop[] {
  const [hop, ...later] = hops;
  if (hop === undefined) return [];
  if (hop.kind !== "kubernetes") return [hop, ...deferInPath(later, reached, facts)];
  const behind = kubeletsBehind(hop.to, reached, facts);
  if (maySkipKubelets(later, behind, facts)) {
    const rest = deferInPath(later, reached, facts);
    if (isVerified(hop, facts)) return rest;
    return [withDeferral(hop, [...behind.keys()], { triesFirst: false }), ...rest];
  }
  const [next, ...rest] = later;
  const combined = next?.kind === "talos" ? withKubelets(next, hop.to, behind, facts) : undefined;
  const deferred = combined === undefined ? [] : deferredNames(combined);
  const triesFirst = !hasFirstKubelet(hop, facts);
  if (combined === undefined || deferred.length === 0 || (triesFirst && behind.size === 1))
    return [hop, ...deferInPath(later, hop.to, facts)];
  return [
    withDeferral(hop, deferred, { triesFirst }),
    combined,
    ...deferInPath(rest, hop.to, facts),
  ];
}

/** The version of each kubelet that lacks `to`, by node. */
function kubeletsBehind(
  to: Version,
  reached: Version | undefined,
  facts: DeferralFacts,
): ReadonlyMap<string, Version> {
  if (reached !== undefined)
    return new Map(facts.snapshot.nodes.map(({ name }) => [name, reached]));
  return new Map(kubeletPatches(to, facts).map(({ node, from }) => [node, from]));
}

/** Whether a run has given one kubelet the hop's version. One that someone else has changed was not tested. */
function hasFirstKubelet(hop: Hop, { lastHop, snapshot }: DeferralFacts): boolean {
  const changed = ifSameHop(lastHop, hop)?.nodes ?? [];
  return changed.some((each) => findMachine(each, snapshot.nodes)?.kubeletVersion === hop.to);
}

/**
 * Whether the kubelets may stay as they are during the next minor too (Kubernetes Version Skew Policy). A profile names
 * one version for all components, and configurations made from it must not take the API servers back by two minors.
 */
function maySkipKubelets(
  later: readonly Hop[],
  behind: ReadonlyMap<string, Version>,
  { request, matrix, snapshot }: DeferralFacts,
): boolean {
  const [next] = later;
  const isTalosNext = later.find(({ kind }) => kind !== "kubernetes")?.kind === "talos";
  if (next?.kind !== "kubernetes" || !isTalosNext || request.profile !== undefined) return false;
  const skew = kubernetesMinorOf(matrix, next.to)?.kubeletSkew ?? 0;
  const isSupported = (version: Version): boolean =>
    isOlder(version, next.to) && minorDistance(version, next.to) <= skew;
  return (
    behind.size > 0 && snapshot.nodes.every(isSettled) && [...behind.values()].every(isSupported)
  );
}

function withKubelets(
  talos: Hop,
  to: Version,
  behind: ReadonlyMap<string, Version>,
  { snapshot, matrix }: DeferralFacts,
): Hop {
  const settled = new Map(snapshot.nodes.filter(isSettled).map((node) => [node.name, node]));
  const changes = talos.changes.map((change) => {
    if (!("node" in change)) return change;
    const [node, from] = [settled.get(change.node), behind.get(change.node)];
    if (node === undefined || from === undefined) return change;
    const combined = { ...change, kubelet: { from, to } };
    return mayShareTurn(combined, node, matrix) ? combined : change;
  });
  return { ...talos, changes };
}

/**
 * Whether a boot keeps the node's kubelet. It would start that of a staged configuration, and without an image in the
 * configuration the default of the new Talos, which may be newer than the API servers.
 */
function isSettled({ staged, configuration }: Node): boolean {
  return staged === undefined && (configuration === undefined || "kubelet" in configuration.images);
}

/** The kubelet changes on the old Talos. After a failure it goes back on the new one, which must therefore support it too. */
function mayShareTurn(
  change: UpgradeNode & Required<Pick<UpgradeNode, "kubelet">>,
  node: Node,
  matrix: SupportMatrix,
): boolean {
  const { from, to, kubelet } = change;
  if (isRebootOnly(change) || !isOlder(kubelet.from, kubelet.to)) return false;
  const supports = (talos: Version, kubernetes: Version): boolean => {
    const minor = talosMinorOf(matrix, talos);
    return minor !== undefined && acceptsKubernetes(minor, kubernetes);
  };
  const hasKnownIssue = matrix.badReleases
    .filter((release) => release.cluster !== "user-volumes" || hasUserVolumes(node))
    .filter((release) => affectsKubernetes(release, [kubelet.from]))
    .some((release) =>
      release.effect === "avoid-kubernetes-upgrade"
        ? [from, to].some((talos) => isBetween(release, talos, talos))
        : isBetween(release, from, to) && !affectsKubernetes(release, [kubelet.to]),
    );
  return supports(from, kubelet.to) && supports(to, kubelet.from) && !hasKnownIssue;
}

function deferredNames({ changes }: Hop): readonly string[] {
  return changes.flatMap((change) => ("node" in change && change.kubelet ? change.node : []));
}

function withDeferral(
  hop: Hop,
  nodes: readonly string[],
  { triesFirst }: { readonly triesFirst: boolean },
): Hop {
  const deferred = { nodes: nodes.toSorted(), triesFirst };
  const changes = hop.changes.map((change) =>
    change.kind === "upgrade-kubernetes" ? { ...change, deferred } : change,
  );
  return { ...hop, changes };
}
