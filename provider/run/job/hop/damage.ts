import { isPatch } from "../../../model/changes/parts";
import type { Damage } from "../../../model/damage";
import type { Node } from "../../../model/node";
import type { Hop } from "../../../model/plan";
import type { ClusterSnapshot } from "../../../model/snapshot";
import { findDamage } from "../../../state/damage";
import type { KnownFacts } from "../run-state";
import { continuedHop } from "./begun-hop";
import { hopPolicy, pendingRepair } from "./hop-policy";

/** What the run has yet to repair. Undefined unless its next hop is a repair. */
export function pendingDamage(
  run: KnownFacts,
  now: ClusterSnapshot = run.snapshot,
): Damage | undefined {
  const failed = hopPolicy(run).excused?.nodes ?? [];
  const before = run.before.nodes.filter(({ name }) => failed.includes(name));
  return damageOf(run, { nodes: now.nodes, before });
}

/**
 * The nodes that still run what a repair replaces. A failure on one of them is no new fault. Until the control plane and the
 * add-ons are replaced, that applies to every node.
 */
export function nodesAwaitingRepair(run: KnownFacts): ReadonlySet<string> {
  const { changes, progress, snapshot } = run;
  // The snapshot predates the turn of a node in flight.
  const nodes = snapshot.nodes.map((node) => {
    const patch = changes.begun
      .filter(isPatch)
      .findLast((each) => each.node === node.name && each.part.kind === "kubelet");
    return patch === undefined ? node : { ...node, kubeletVersion: patch.to };
  });
  const damage = damageOf(run, { nodes, before: [] });
  if (damage === undefined) return new Set();
  const hasNewControlPlane =
    progress.verification.isPending("kubernetes") ||
    continuedHop(run)?.isControlPlaneVerified === true;
  const awaits = (name: string): boolean =>
    hasNewControlPlane
      ? damage.nodes.has(name)
      : damage.includesPodsOn(name) && !changes.upgraded.has(name);
  return new Set(nodes.map(({ name }) => name).filter(awaits));
}

function damageOf(
  run: KnownFacts,
  facts: { readonly nodes: readonly Node[]; readonly before: readonly Node[] },
): Damage | undefined {
  const { planned, changes } = run;
  const repair = pendingRepair(run);
  if (repair === undefined) return undefined;
  // A node stays in the plan until it has been verified.
  const isPending = (change: Hop["changes"][number]): boolean =>
    !("node" in change) || changes.upgraded.get(change.node)?.to !== change.to;
  const hops = planned.plan.hops.map((hop) => ({ ...hop, changes: hop.changes.filter(isPending) }));
  return findDamage(repair, { ...facts, hops });
}
