import { withAddresses } from "../errors/commands";
import { type Message, msg } from "../errors/message";
import type { ConfigurationRollout } from "../model/configuration-rollout";
import { desiredSystem, selects } from "../model/desired-system";
import { quorumOf } from "../model/etcd";
import type { PendingInstallation, Rejection } from "../model/fallback";
import { ownImageAdvice } from "../model/image-overrides";
import type { Node } from "../model/node";
import type {
  FinishHooks,
  Hop,
  PendingChange,
  Plan,
  Planned,
  ProfileMove,
  ProfileVersions,
  Refusal,
  RestoreCordon,
  UpdateProfile,
} from "../model/plan";
import type { SupportMatrix } from "../model/releases";
import type { Hazard, NodeIdentity, Request } from "../model/request";
import { type ClusterSnapshot } from "../model/snapshot";
import type { StepDurations } from "../model/state";
import { byName, mergeByNode } from "../model/text";
import { type BegunHop, type ChangedNode, ifSameHop, type WayBack } from "../model/unresolved";
import { isOlder, type Version } from "../model/version";
import { builtInMatrix } from "../releases/matrix";
import {
  fallbacksOnNodes,
  pendingInstallations,
  type UnresolvedFallback,
} from "../state/fallbacks";
import { withAllowScope } from "./allow-scope";
import {
  containerRefusals,
  lockRefusals,
  unmanagedNodeRefusals,
  unreadableRefusals,
  unreadSettingRefusals,
} from "./cluster-refusals";
import { markRepairs, withTalosRepairFirst } from "./declared-repair";
import { etcdRefusals, voterCount } from "./etcd-refusals";
import {
  blockingFallbacks,
  fallbackRefusals,
  versionsToStayOn,
  heldChanges,
  planFallbackClearing,
  withFallbacks,
} from "./fallbacks";
import { markIrreversible } from "./irreversible";
import { describePlan } from "./lines/describe";
import { planDuration } from "./lines/estimate";
import { conflictRefusals, misspeltPinRefusals } from "./overrides";
import { downgradesOnlyFrom, takesOnlyRequestedBack } from "./path/downgrades";
import { bootableInstallations, installationRefusals } from "./pending-installations";
import { planHops, planUngated } from "./plan-hops";
import { rebootEtcdRefusals, revertedRefusals, stagedRefusals } from "./reboot-refusals";
import { allowLine, hazardRefusals, missingHazards, refuse, sortHazards } from "./refusal";
import { withBrokenNodesFirst } from "./repair-order";
import { pathRequest } from "./requested";
import { findKeptKubernetes, findPathOrWayBack, takesOnlyWayBack } from "./way-back";
import { allowedSubjects, allowedHazards } from "../model/allow";
import { deferKubelets } from "./defer-kubelets";

/** What a plan depends on, besides the cluster and the request. */
export interface PlanContext {
  /** The versions in the profile file; absent if the request names no profile. */
  readonly profile?: ProfileVersions;
  /** The release data; the bundled data by default. */
  readonly matrix?: SupportMatrix;
  /** Durations measured by the last run. They affect only the estimates. */
  readonly durations?: StepDurations;
  /** All active fallbacks. Defaults to those in the snapshot. */
  readonly fallbacks?: readonly UnresolvedFallback[];
  /** The changes that the run record holds back. Default: none. */
  readonly rejected?: readonly Rejection[];
  /** Defaults to those in the snapshot. */
  readonly installations?: readonly PendingInstallation[];
  /** The nodes that a rollback takes first. */
  readonly suspects?: readonly string[];
  /** The nodes whose staged configuration replaces one that has failed. */
  readonly corrected?: readonly string[];
  /** The nodes that an unfinished run changed in its last hop. */
  readonly changed?: readonly ChangedNode[] | undefined;
  /** They have activated staged configurations that `rollouts` lacks. */
  readonly areRolloutsUnknown?: boolean | undefined;
  readonly wayBack?: WayBack | undefined;
  readonly rollouts?: readonly ConfigurationRollout[] | undefined;
  /** An interrupted run did not run its afterRun hooks. */
  readonly areHooksPending?: boolean;
  /** The last hop in which this run, or an unfinished earlier one, has changed the cluster. */
  readonly lastHop?: BegunHop | undefined;
}

/**
 * Computes the changes from the live cluster to the request, in execution order. Pure and independent of input order:
 * replanning after any change yields the rest of this plan. A refused plan is for display only and must not run.
 */
export function makePlan(
  observed: ClusterSnapshot,
  given: Request,
  context: PlanContext = {},
): Planned {
  const request = withAllowScope(given, observed, context.lastHop);
  const keptKubernetes = findKeptKubernetes(request, {
    snapshot: observed,
    wayBack: context.wayBack,
  });
  if (keptKubernetes === undefined) return planRequest(observed, request, context);
  const planned = planRequest(observed, { ...request, kubernetesVersion: undefined }, context);
  return { ...planned, plan: { ...planned.plan, keptKubernetes } };
}

function planRequest(observed: ClusterSnapshot, request: Request, context: PlanContext): Planned {
  const { fallbacks = fallbacksOnNodes(observed), matrix = builtInMatrix } = context;
  const { installations = pendingInstallations(observed) } = context;
  const snapshot = withFallbacks(observed, fallbacks);
  const held = heldChanges(fallbacks, context.rejected ?? []);
  const planInput = { snapshot, request };
  const pathFacts = { snapshot, matrix, wayBack: context.wayBack };
  const begunKubernetes = context.lastHop?.kind === "kubernetes" ? context.lastHop.to : undefined;
  const requested = { ...pathRequest(snapshot, request), begunKubernetes };
  const shortest = findPathOrWayBack(requested, pathFacts);
  const path = withTalosRepairFirst(shortest, requested, {
    repairFrom: allowedSubjects(request, "repair-from"),
    matrix,
  });
  const { hops: unmarked, refusals: imageRefusals } = planHops(path.hops, {
    ...planInput,
    matrix,
    suspects: context.suspects,
    corrected: context.corrected,
    bootable: bootableInstallations(installations, held, context.changed),
  });
  const ordered = withBrokenNodesFirst(markRepairs(unmarked, planInput), pathFacts);
  const marked = markIrreversible(ordered, { ...planInput, matrix, held });
  const hops = deferKubelets(marked, { ...planInput, matrix, held, lastHop: context.lastHop });
  const changes = changesOf(hops, { snapshot: observed, request, context });
  const hazards = sortHazards(hops.flatMap((hop) => hop.hazards));
  const reboots = planUngated({ ...planInput, matrix });
  const [ungated] = markIrreversible(reboots ? [reboots] : [], { ...planInput, matrix, held });
  const boots = [...(ungated?.changes ?? []), ...changes];
  const permanent = [
    ...unreadableRefusals(snapshot),
    ...conflictRefusals(snapshot, request),
    ...misspeltPinRefusals(snapshot, request, hops),
    ...containerRefusals(snapshot, request, [...path.hops, ...hops]),
    ...unmanagedNodeRefusals(snapshot, hops),
    ...(path.kind === "refused" ? path.refusals.filter(isNotOf(hazards)) : []),
    ...imageRefusals,
    ...etcdRefusals(snapshot, changes),
    ...rebootEtcdRefusals(hops),
    ...installationRefusals(installations, changes),
    ...stagedRefusals(snapshot, boots),
    ...revertedRefusals(snapshot, boots, { ...context, request }),
    ...lockRefusals(snapshot, hops),
    ...unreadSettingRefusals(request, hops),
  ];
  const refusals = [
    ...withOwnImageAdvice(
      mergeByNode(permanent, ({ message }) => message),
      imageRefusals,
      planInput,
    ),
    ...allowRefusals(hops, { ...pathFacts, request, held }),
  ].map((each) => ({ ...each, message: withAddresses(each.message, snapshot.nodes) }));
  let plan: Plan = {
    changes,
    hops,
    ...(ungated && { ungated }),
    hazards,
    lines: describePlan({ changes, hops }, { ...planInput, ...context, fallbacks }),
  };
  if (hops.length > 0)
    plan = { ...plan, estimatedMs: planDuration(plan, { ...planInput, ...context }) };
  // No other hop may start before a begun Talos hop has finished.
  const isTalosBegun = hops.some((hop) => hop.kind === "talos" && ifSameHop(context.lastHop, hop));
  if (!isTalosBegun && hops.some((hop) => !marked.includes(hop))) {
    const separate = changesOf(marked, { snapshot: observed, request, context });
    plan = { ...plan, undeferred: { hops: marked, changes: separate } };
  }
  if (installations.length > 0) plan = { ...plan, installations };
  return refusals.length === 0 ? { kind: "plan", plan } : { kind: "refused", refusals, plan };
}

/** The last of the refusals about the images of some nodes says how to change only those. */
function withOwnImageAdvice(
  merged: readonly Refusal[],
  imageRefusals: readonly Refusal[],
  { snapshot: { nodes }, request }: Omit<PlanParts, "context">,
): readonly Refusal[] {
  const refused = nodes.filter(({ name }) => imageRefusals.some(({ node }) => node === name));
  const last = merged.findLast(({ code, node }) =>
    imageRefusals.some((each) => each.code === code && each.node === node),
  );
  const advice = ownImageAdvice(refused, { request, nodes });
  return merged.map((each) =>
    each === last ? { ...each, message: msg`${each.message}${advice}` } : each,
  );
}

/** Drops the path's hazard refusals, which `allowRefusals` reports with the complete `allow` value. */
function isNotOf(hazards: readonly Hazard[]): (refusal: Refusal) => boolean {
  return ({ hazard }) => hazard === undefined || !hazards.includes(hazard);
}

interface PlanParts {
  readonly snapshot: ClusterSnapshot;
  readonly request: Request;
  readonly context: PlanContext;
}

interface AllowParts extends Omit<PlanParts, "context"> {
  readonly held: readonly Rejection[];
  readonly wayBack: WayBack | undefined;
}

/** The refusals that `allow` can override. Each includes the complete value to set. */
function allowRefusals(
  hops: readonly Hop[],
  { snapshot, request, held, wayBack }: AllowParts,
): readonly Refusal[] {
  const allow = [...allowedHazards(request)];
  const isWayBack =
    wayBack !== undefined && takesOnlyWayBack(hops, pathRequest(snapshot, request), wayBack);
  if (isWayBack || areDowngradesNamed(hops, snapshot, request)) allow.push("downgrade");
  const blocking = blockingFallbacks(hops, held, request);
  const missing = missingHazards(hops, allow);
  return [
    ...fallbackRefusals(blocking, {
      snapshot,
      request,
      missing,
      running: versionsToStayOn(snapshot, request),
    }),
    ...hazardRefusals(hops, request, missing).map((refusal) =>
      refusal.hazard === "control-plane-downtime"
        ? refuseDowntime(snapshot, allowLine(request, missing))
        : refusal,
    ),
  ];
}

/** Whether `downgrade-from` entries cover every downgrade of the hops. */
function areDowngradesNamed(
  hops: readonly Hop[],
  snapshot: ClusterSnapshot,
  request: Request,
): boolean {
  const versions = allowedSubjects(request, "downgrade-from");
  if (versions.length === 0) return false;
  const path = pathRequest(snapshot, request);
  return downgradesOnlyFrom(versions, path) && takesOnlyRequestedBack(hops, path);
}

function changesOf(hops: readonly Hop[], parts: PlanParts): readonly PendingChange[] {
  return [
    ...planCordons(parts.snapshot),
    ...planTaints(parts.snapshot),
    ...planAutoscalerAnnotations(parts.snapshot),
    ...planFallbackClearing(parts.snapshot, hops, parts.request),
    ...hops.flatMap((hop) => hop.changes),
    ...planHooks(parts.request, parts.context),
    ...planProfile(parts.request, parts.context.profile, everyVersion(parts.snapshot)),
  ];
}

function refuseDowntime(snapshot: ClusterSnapshot, line: Message): Refusal {
  const voters = voterCount(snapshot);
  return refuse({
    code: "CONTROL_PLANE_DOWNTIME",
    values: { voters, quorum: quorumOf(voters), line },
    hazard: "control-plane-downtime",
  });
}

/** Nodes that an interrupted run left cordoned, sorted by name. */
export function planCordons(snapshot: ClusterSnapshot): readonly RestoreCordon[] {
  return snapshot.nodes
    .filter(({ cordonState }) => cordonState !== undefined)
    .toSorted(byName)
    .map(({ name, cordonState, unschedulable }) => ({
      kind: "restore-cordon",
      node: name,
      staysCordoned: unschedulable && cordonState === "true",
    }));
}

function planTaints(snapshot: ClusterSnapshot): readonly PendingChange[] {
  const nodes = snapshot.nodes.filter((node) => node.hasWaitingTaint).map(({ name }) => name);
  return nodes.length === 0 ? [] : [{ kind: "remove-taints", nodes: nodes.toSorted() }];
}

/** Restoring a cordon also restores the annotations of that node. */
function planAutoscalerAnnotations(snapshot: ClusterSnapshot): readonly PendingChange[] {
  const nodes = snapshot.nodes
    .filter((node) => node.isProtectedFromAutoscalers && node.cordonState === undefined)
    .map(({ name }) => name)
    .toSorted();
  return nodes.length === 0 ? [] : [{ kind: "restore-autoscaler-annotations", nodes }];
}

function planHooks(
  { hooks }: Request,
  { areHooksPending = false }: PlanContext,
): readonly FinishHooks[] {
  return areHooksPending && hooks.afterRun.length > 0 ? [{ kind: "finish-hooks" }] : [];
}

/**
 * The profile has one Talos version for all nodes. It is not updated while excluded nodes run a different one, or
 * while an override keeps a node on an older one.
 */
export function planProfile(
  request: Request,
  profile: ProfileVersions | undefined,
  nodes: readonly (NodeIdentity & Pick<Node, "talosVersion">)[],
): readonly UpdateProfile[] {
  if (request.profile === undefined || profile === undefined) return [];
  const { talosVersion } = request;
  const isForAll = nodes.every((node) => {
    if (!selects(request, node, request)) return node.talosVersion === talosVersion;
    const desired = desiredSystem(node, request).talosVersion;
    return !desired || !talosVersion || !isOlder(desired, talosVersion);
  });
  const moves = [
    ...(isForAll ? moveOf("Talos", profile.talosVersion, talosVersion) : []),
    ...moveOf("Kubernetes", profile.kubernetesVersion, request.kubernetesVersion),
  ];
  return moves.length === 0 ? [] : [{ kind: "update-profile", path: request.profile, moves }];
}

function everyVersion({
  nodes,
  unmanagedNodes = [],
}: Pick<ClusterSnapshot, "nodes" | "unmanagedNodes">) {
  return [
    ...nodes,
    ...unmanagedNodes.flatMap((node) =>
      node.skipped ? { labels: {}, ...node, ...node.skipped } : [],
    ),
  ];
}

function moveOf(
  component: ProfileMove["component"],
  from: Version,
  to: Version | undefined,
): readonly ProfileMove[] {
  return to === undefined || to === from ? [] : [{ component, from, to }];
}
