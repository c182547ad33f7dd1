import type { Damage } from "../model/damage";
import type { Hop } from "../model/plan";
import type { ClusterSnapshot } from "../model/snapshot";
import { findDamage } from "../state/damage";
import { findRepair } from "../state/repair";
import type { PodFacts } from "../workloads/pod";
import { isReverting, type RunState } from "./run-state";
import { mayBeSlow } from "./workloads/start-times";

/** What the run has yet to repair. Undefined unless its next hop is a repair. */
export function pendingDamage(
  run: RunState,
  now: ClusterSnapshot = run.snapshot,
): Damage | undefined {
  const { planned, progress, unresolved, before } = run;
  const repair = findRepair({ hops: planned.plan.hops, last: progress.recordedHop, unresolved });
  if (repair === undefined) return undefined;
  // A node stays in the plan until it has been verified.
  const isPending = (change: Hop["changes"][number]): boolean =>
    !("node" in change) || progress.upgraded.get(change.node)?.to !== change.to;
  const hops = planned.plan.hops.map((hop) => ({ ...hop, changes: hop.changes.filter(isPending) }));
  return findDamage(repair, { hops, nodes: now.nodes, before: before.nodes });
}

/** Whether the pod is among those that its node's rollback or repair is meant to bring back. No PDB holds such a pod. */
export function failsWithChange(run: RunState, pod: PodFacts): boolean {
  if (pod.ready || pod.controller === undefined) return false;
  if (!isReverting(run) && pendingDamage(run)?.includesPodsOn(pod.node) !== true) return false;
  // A database that is still recovering its data keeps the protection of its PDB.
  return !mayBeSlow(run, pod);
}
