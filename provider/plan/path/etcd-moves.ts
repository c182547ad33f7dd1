import type { EtcdChange } from "../../model/plan";
import type { BadRelease } from "../../model/releases";
import { isInRange, minorDistance } from "../../model/version";
import { etcdChange, isEtcdReversible, memberAfterBoot } from "../../releases/etcd-versions";
import type { ClusterState, Group, SearchSpace, TalosPoint } from "./search-space";

/** The changes of etcd's minor if these groups boot `to`. */
export function etcdChanges(moving: readonly Group[], to: TalosPoint): readonly EtcdChange[] {
  return moving.flatMap(({ etcd }) => (etcd && etcdChange(etcd, memberAfterBoot(etcd, to))) ?? []);
}

/**
 * etcd goes up one minor at a time, and no member may end up two minors below another (etcd v3.7 documentation, "Upgrade
 * policy"). It goes down only to undo an unfinished upgrade.
 */
export function keepsEtcdCompatible(changes: readonly EtcdChange[], state: ClusterState): boolean {
  return changes.every(({ from, to }) => {
    const members = state.groups.flatMap(({ etcd }) => etcd?.version ?? []);
    if (minorDistance(from, to) < 0) return isEtcdReversible({ from: to, to: from }, members);
    return members.every((version) => minorDistance(version, to) <= 1);
  });
}

/** The members that still run an older minor than one that these changes start. */
export function olderMembers(
  changes: readonly EtcdChange[],
  state: ClusterState,
): readonly Group[] {
  return state.groups.filter(
    ({ etcd }) => etcd && changes.some(({ to }) => minorDistance(etcd.version, to) > 0),
  );
}

/** Whether an edge of the kind `etcd-members` covers this group's member, while some member boots `to`. */
export function coversMember(
  edge: BadRelease,
  group: Group,
  { to, space }: { readonly to: TalosPoint; readonly space: SearchSpace },
): boolean {
  const { etcd } = group;
  return !!etcd && isInRange(etcd.version, edge.etcd ?? "*") && space.takesEdge(edge, group, to);
}
