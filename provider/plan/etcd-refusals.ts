import { membersOf, quorumOf, survivesLoss } from "../model/etcd";
import { type EtcdFact, findOtherEtcdProblems, mergeObstacles } from "../model/etcd-health";
import { type PendingChange, type Refusal, takesLegacyPath, type UpgradeNode } from "../model/plan";
import type { ClusterSnapshot } from "../model/snapshot";
import { refuse } from "./refusal";

/** Why etcd cannot tolerate the loss of a control-plane node. `allow` cannot override these refusals. */
export function etcdRefusals(
  snapshot: ClusterSnapshot,
  changes: readonly PendingChange[],
): readonly Refusal[] {
  const controlPlane = changes.filter(isControlPlane);
  if (controlPlane.length === 0) return [];
  const failedMember = controlPlane.find(({ hasFailedMember }) => hasFailedMember)?.node;
  return [
    ...unhealthyRefusal(snapshot, failedMember),
    ...twoMembersRefusal(snapshot, controlPlane),
  ];
}

/** Whether the changes cause control-plane downtime: with one or two voters, a reboot loses quorum. */
export function hasControlPlaneDowntime(
  changes: readonly PendingChange[],
  snapshot: ClusterSnapshot,
): boolean {
  return changes.some(isControlPlane) && !survivesLoss(voterCount(snapshot));
}

function isControlPlane(change: PendingChange): change is UpgradeNode {
  return change.kind === "upgrade-control-plane-node";
}

/**
 * On the legacy path Talos rejects the upgrade if etcd has exactly two members, learners included (v1.14.0-rc.1
 * internal/pkg/etcd/etcd.go ValidateForUpgrade).
 */
function twoMembersRefusal(snapshot: ClusterSnapshot, changes: readonly UpgradeNode[]): Refusal[] {
  if (membersOf(snapshot.etcd).length !== 2) return [];
  const legacy = changes.filter(takesLegacyPath);
  if (legacy.length === 0) return [];
  const nodes = [...new Set(legacy.map(({ node }) => node))].join(", ");
  return [refuse({ code: "ETCD_TWO_MEMBERS", values: { nodes, ...thirdWithoutEtcd(snapshot) } })];
}

/** If a third control-plane node exists but is not an etcd member, the advice is to join it rather than add a node. */
function thirdWithoutEtcd({ nodes, etcd }: ClusterSnapshot): Readonly<Record<string, string>> {
  const controlPlane = nodes.filter(({ role }) => role === "controlplane");
  const third = controlPlane.find(({ name }) => !etcd.some(({ node }) => node === name));
  if (third === undefined || controlPlane.length < 3) return {};
  return { cause: "third-without-etcd", third: third.name, address: third.address };
}

/** Problems that do not resolve by waiting. The check before each node is stricter, but waits. */
export const permanentProblems: ReadonlySet<EtcdFact> = new Set<EtcdFact>([
  "alarm",
  "error",
  "no-answer",
  "no-leader",
  "no-node",
  "not-started",
]);

function unhealthyRefusal(snapshot: ClusterSnapshot, failedMember: string | undefined): Refusal[] {
  const problems = findOtherEtcdProblems(snapshot, failedMember).filter(({ fact }) =>
    permanentProblems.has(fact),
  );
  if (problems.length === 0) return [];
  const { remedy } = mergeObstacles(problems);
  const known = membersOf(snapshot.etcd).filter(({ isLearner }) => !isLearner).length;
  const voters = known === 0 ? voterCount(snapshot) : known;
  const values = { problems: problems.map(({ what }) => what).join(". "), voters, remedy };
  return [refuse({ code: "ETCD_NOT_WHOLE", values: { ...values, quorum: quorumOf(voters) } })];
}

/**
 * The number of voting members when a control-plane node goes down. Learners count, because the run waits for their
 * promotion. If no member responds, this is the number of control-plane nodes, and at least 1.
 */
export function voterCount(snapshot: ClusterSnapshot): number {
  const controlPlane = snapshot.nodes.filter((node) => node.role === "controlplane").length;
  return Math.max(1, membersOf(snapshot.etcd).length || controlPlane);
}
