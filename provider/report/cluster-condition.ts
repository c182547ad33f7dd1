import { findEtcdProblems } from "../model/etcd-health";
import { type ClusterSnapshot, unreadNodes } from "../model/snapshot";
import { counted, listed } from "../model/text";

/** Whether the cluster is serving, as far as its nodes and etcd show. It says nothing about applications. */
export function describeCondition(snapshot: ClusterSnapshot): string {
  const { nodes } = snapshot;
  const unread = unreadNodes(snapshot);
  const ready = nodes.filter((node) => node.kubernetesReady);
  const exceptions = {
    "not Ready": nodes.filter((node) => !node.kubernetesReady),
    unreachable: unread,
    cordoned: nodes.filter((node) => node.unschedulable),
  };
  const clauses = [`${ready.length} of ${counted(nodes.length + unread.length, "node")} Ready`];
  for (const [state, affected] of Object.entries(exceptions)) {
    const names = affected.map(({ name }) => name);
    // The advice names the nodes that a run keeps cordoned.
    if (names.length > 0) clauses.push(`${state}: ${listed(names, state === "cordoned" ? 1 : 3)}`);
  }
  const problems = findEtcdProblems(snapshot);
  const worst = problems.find(({ severity }) => severity === "blocker") ?? problems[0];
  clauses.push(worst?.what ?? "etcd has quorum");
  return clauses.join("; ");
}
