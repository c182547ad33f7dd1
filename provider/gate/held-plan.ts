import type { Gate, TargetVersions } from "../model/gate";
import type { Hop, PendingChange, Plan } from "../model/plan";
import type { ClusterSnapshot } from "../model/snapshot";
import { isOlder } from "../model/version";
import { isUpgrade, runningVersions } from "../model/target-versions";

/** A cluster, and the versions that unfinished runs have begun to install on it. */
interface Progress {
  readonly snapshot: ClusterSnapshot;
  readonly begun: TargetVersions;
}

/** Whether the hop installs a newer version, and has not begun. Between hops a cluster can wait. */
export function needsGate({ kind, to, changes }: Hop, { snapshot, begun }: Progress): boolean {
  if (kind === "reboot") return false;
  const limit = begun[kind];
  const hasBegun =
    limit !== undefined && !isOlder(limit, to) && runningVersions(snapshot, kind).includes(to);
  return !hasBegun && changes.some(isUpgrade);
}

/** The begun versions whose hops may finish. A Kubernetes hop is never halted, because its control plane has changed already. */
export function finishable(begun: TargetVersions, gate: Gate | undefined): TargetVersions {
  return gate?.haltsHop ? { kubernetes: begun.kubernetes } : begun;
}

/** What may run at a closed gate: clean-up, reboots, and the rollbacks and begun hops before the first hop that needs the gate. */
export function withoutGatedHops(plan: Plan, progress: Progress): Plan {
  const index = plan.hops.findIndex((hop) => needsGate(hop, progress));
  const gated = plan.hops[index];
  if (gated === undefined) return plan;
  // The gate may stay closed for days, and the kubelets of a begun hop must not wait for it.
  const holdsKubelets = plan.hops
    .slice(index)
    .some(({ changes }) => changes.some((change) => "node" in change && change.kubelet));
  if (holdsKubelets && plan.undeferred !== undefined)
    return withoutGatedHops({ ...plan, ...plan.undeferred, undeferred: undefined }, progress);
  // One hop can take some nodes down to its version and others up.
  const rollbacks = gated.changes.filter(({ from, to }) => isOlder(to, from));
  const hops = [
    ...plan.hops.slice(0, index),
    ...(rollbacks.length === 0 ? [] : [{ ...gated, changes: rollbacks }]),
  ];
  const waiting = plan.hops.slice(index);
  const held = new Set<PendingChange>(waiting.flatMap(({ changes }) => changes));
  for (const change of rollbacks) held.delete(change);
  // The profile must not name versions that the cluster does not run.
  const changes = plan.changes.filter((each) => !held.has(each) && each.kind !== "update-profile");
  const booting = new Set(changes.flatMap((each) => ("image" in each ? each.node : [])));
  const reboots = plan.ungated?.changes.filter((each) => "node" in each && !booting.has(each.node));
  if (plan.ungated && reboots?.length) hops.push({ ...plan.ungated, changes: reboots });
  return { ...plan, hops, changes: [...changes, ...(reboots ?? [])], waiting };
}
