import { isHealthyNode } from "../model/damage";
import { survivesLoss } from "../model/etcd";
import { type Hop, takesLegacyPath, type UpgradeNode } from "../model/plan";
import type { ClusterSnapshot } from "../model/snapshot";
import type { WayBack } from "../model/unresolved";
import { isOlder, minorDistance } from "../model/version";
import { voterCount } from "./etcd-refusals";

interface FailureFacts {
  readonly snapshot: ClusterSnapshot;
  readonly wayBack: WayBack | undefined;
}

/** Starts the next hop with the nodes that are broken on a version that it takes back or replaces. */
export function withBrokenNodesFirst(hops: readonly Hop[], facts: FailureFacts): readonly Hop[] {
  const [next, ...later] = hops;
  if (next === undefined) return hops;
  const { snapshot } = facts;
  const all = next.changes.filter((change) => "node" in change);
  const repairs = all.filter(
    (change) => change.repairsConfiguration ?? leavesFailedVersion(change, next, facts),
  );
  const member = repairs.find((change) => hasFailedMember(change, snapshot));
  const unhealthy = snapshot.nodes.filter((node) => !isHealthyNode(node)).map(({ name }) => name);
  const broken = repairs.filter(({ node }) => unhealthy.includes(node));
  const first = member ?? broken.find(({ kind }) => kind !== "upgrade-worker") ?? broken[0];
  if (first === undefined) return hops;
  // A hop changes all nodes of one role, and then those of the other.
  const changes = [...new Set([first, ...broken, ...all])]
    .toSorted((left, right) => Number(right.kind === first.kind) - Number(left.kind === first.kind))
    .map((change): UpgradeNode =>
      change === member ? { ...change, hasFailedMember: true } : change,
    );
  return [{ ...next, changes }, ...later];
}

/** A new minor keeps its order, in which the control plane goes first. */
function leavesFailedVersion(
  { from, to }: UpgradeNode,
  { repairs = [] }: Hop,
  { wayBack }: FailureFacts,
): boolean {
  const failed = wayBack?.upgrades.findLast((each) => each.kind === "talos" && each.to !== to);
  const hasFailed = from === failed?.to || repairs.includes(from);
  return isOlder(to, from) || (hasFailed && minorDistance(from, to) === 0);
}

/** On the legacy path, Talos itself refuses an upgrade unless every member is healthy. */
export function hasFailedMember(change: UpgradeNode, snapshot: ClusterSnapshot): boolean {
  if (change.kind === "upgrade-worker" || takesLegacyPath(change)) return false;
  const responds = snapshot.etcd.some(({ node }) => node === change.node);
  return !responds && survivesLoss(voterCount(snapshot));
}
