import { UpgradeError } from "../../errors/upgrade-error";
import { kubeletPatches, candidateKubelets } from "../../model/changes/node-patches";
import type { NodePatch } from "../../model/changes/parts";
import type {
  Hop,
  PendingChange,
  Plan,
  Planned,
  UpgradeKubernetes,
  UpgradeNode,
} from "../../model/plan";
import { refusalError } from "../../plan/refusal";
import { inGroups } from "../../plan/requested";
import type { KnownFacts, RunState } from "./run-state";

type RunOfHop = Pick<RunState, "planned" | "plannedHop">;

/** The next hop. Later hops are planned again once it is done. */
export function pendingHop(plan: Plan): Hop | undefined {
  return plan.hops[0];
}

/** The current hop's Kubernetes upgrade, if it has one. */
export function pendingKubernetes(run: RunOfHop): UpgradeKubernetes | undefined {
  return changesNow(run).find((change) => change.kind === "upgrade-kubernetes");
}

/** The current hop's pending node upgrades of one kind, in plan order. */
export function pendingNodes(run: RunOfHop, kind: UpgradeNode["kind"]): readonly UpgradeNode[] {
  return changesNow(run).filter((change): change is UpgradeNode => change.kind === kind);
}

/** The kubelets that the current hop has yet to change, in the order of their groups. Any may be the first. */
export function pendingKubelets(run: KnownFacts): readonly NodePatch[] {
  const change = pendingKubernetes(run);
  if (change === undefined) return [];
  const { snapshot, request } = run;
  const nodes = inGroups(snapshot.nodes, request.workerGroups);
  return candidateKubelets(change, { snapshot: { nodes }, request });
}

/** The kubelets that the current hop leaves to a later one. */
export function deferredKubelets(run: KnownFacts): readonly NodePatch[] {
  const change = pendingKubernetes(run);
  if (change?.deferred === undefined || change.deferred.triesFirst) return [];
  const names = new Set(change.deferred.nodes);
  return kubeletPatches(change.to, run).filter(({ node }) => names.has(node));
}

/** Like `pendingNodes`, and in a Kubernetes hop its pending kubelets. */
export function pendingTurns(run: KnownFacts, kind: UpgradeNode["kind"]): readonly UpgradeNode[] {
  const kubelets = pendingKubelets(run).filter((change) => change.kind === kind);
  return [...pendingNodes(run, kind), ...kubelets];
}

/** The nodes that the next hop has yet to change. */
export function pendingNodeNames(
  run: Pick<RunState, "planned" | "request" | "snapshot">,
): ReadonlySet<string> {
  const turns = (pendingHop(run.planned.plan)?.changes ?? []).flatMap(
    (change): readonly UpgradeNode[] =>
      change.kind === "upgrade-kubernetes" ? kubeletPatches(change.to, run) : [change],
  );
  return new Set(turns.map(({ node }) => node));
}

/** Empty once the plan starts with a different hop, which means that the current one is done. */
function changesNow({ planned, plannedHop: hop }: RunOfHop): Hop["changes"] {
  const next = pendingHop(planned.plan);
  if (next === undefined || (hop !== undefined && !isSame(hop, next))) return [];
  return next.changes;
}

// `from` is not compared, because it changes as nodes are upgraded.
function isSame(left: Hop, right: Hop): boolean {
  return left.kind === right.kind && left.to === right.to;
}

/**
 * Throws UpgradeError STEP_WITHOUT_EFFECT if a step completed no pending change, since it would repeat forever. Changes
 * that were added meanwhile are limited by `recordAdded`.
 */
export function requireProgress(step: string, before: Plan, after: Plan): void {
  const left = new Set(after.changes.map(changeKey));
  if (before.changes.some((change) => !left.has(changeKey(change)))) return;
  throw new UpgradeError("STEP_WITHOUT_EFFECT", {
    values: { step, lines: after.lines.join("; ") },
  });
}

/** Throws UpgradeError PLAN_REFUSED with every reason if the plan is refused. */
export function requireAllowed(planned: Planned): void {
  if (planned.kind === "refused") throw refusalError(planned.refusals);
}

/** Identifies a change across plans. It excludes the source version, which may have changed. */
export function changeKey(change: PendingChange): string {
  switch (change.kind) {
    case "upgrade-control-plane-node":
    case "upgrade-worker":
      return `${change.kind} ${change.node} ${change.image}`;
    case "upgrade-kubernetes":
      return `${change.kind} ${change.to}`;
    case "roll-back":
    case "restore-cordon":
    case "lift-fallback":
      return `${change.kind} ${change.node}`;
    case "remove-taints":
    case "restore-autoscaler-annotations":
    case "finish-hooks":
    case "update-profile":
      return change.kind;
  }
}

/**
 * A contained node is empty already, and the other nodes' drains need its capacity. Nodes with a failed change follow,
 * and then those that have only the new kubelet, so that the nodes which are still waiting have neither change.
 */
export function containedFirst(
  run: Pick<RunState, "hopRecord" | "progress" | "unresolved">,
  changes: readonly UpgradeNode[],
): readonly UpgradeNode[] {
  const { kubelets = [] } = run.hopRecord.current?.kubernetes ?? {};
  const rank = (change: UpgradeNode): number => {
    if (run.progress.nodes.outOfService.has(change.node)) return 0;
    if (leavesFailedVersion(run, change)) return 1;
    return kubelets.some(({ node }) => node === change.node) ? 2 : 3;
  };
  return changes.toSorted((left, right) => rank(left) - rank(right));
}

/** Such a node goes before the others, whose drains would move rescued pods back to it. */
export function leavesFailedVersion(
  { unresolved: { hopAtStart: hop } }: Pick<RunState, "unresolved">,
  { from }: UpgradeNode,
): boolean {
  if (hop === undefined) return false;
  return from === hop.replaces || (hop.isUpgrade && hop.failure !== undefined && from === hop.to);
}
