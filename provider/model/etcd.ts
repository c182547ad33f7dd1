import type { ClusterSnapshot, EtcdMember, EtcdView } from "./snapshot";

/** etcd as its members report it, and the nodes that it may run on. */
export type ObservedEtcd = Pick<ClusterSnapshot, "etcd" | "nodes" | "unreadable">;

/** The union of all member lists, sorted by ID. A member has its name if any list has it. */
export function membersOf(views: readonly EtcdView[]): readonly EtcdMember[] {
  const named = views
    .flatMap(({ members }) => members)
    .toSorted((left, right) => Number(left.name !== "") - Number(right.name !== ""));
  const byId = new Map(named.map((member) => [member.id, member]));
  return [...byId.values()].toSorted((left, right) => (left.id < right.id ? -1 : 1));
}

/** The node that runs a member: the one that reports its ID, or else the one that matches its name or peer address. */
export function nodeOfMember(member: EtcdMember, observed: ObservedEtcd): string | undefined {
  const view = observed.etcd.find(({ memberId }) => memberId === member.id);
  if (view !== undefined) return view.node;
  const hosts = member.peerUrls.map((url) => (URL.canParse(url) ? new URL(url).hostname : url));
  return [...observed.nodes, ...observed.unreadable].find(
    ({ name, address }) =>
      name === member.name || hosts.some((host) => host === address || host === `[${address}]`),
  )?.name;
}

export function hasLeader({ leaderId }: Pick<EtcdView, "leaderId">): boolean {
  return !/^0*$/.test(leaderId);
}

/** Each member's leader and term. Two polls count as consecutive only if this is unchanged. */
export function leadershipFingerprint(views: readonly EtcdView[]): string {
  return views
    .map(({ node, leaderId, raftTerm }) => `${node} ${leaderId} ${raftTerm}`)
    .toSorted()
    .join("; ");
}

/** A majority of the voters. */
export function quorumOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

export function survivesLoss(voters: number): boolean {
  return voters - 1 >= quorumOf(voters);
}

/**
 * Advice for every change of etcd's settings. Talos 1.15 restarts a member as soon as they are applied, whatever the others
 * do (v1.15.0 internal/app/machined/pkg/controllers/etcd/service.go).
 */
export const stageEtcdChange =
  "Apply the change with --mode=staged and set rebootIfStaged: true, so that the members restart one at a time, after a backup";
