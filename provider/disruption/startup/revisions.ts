import { type Fields, fieldsOf } from "../../model/fields";
import { groupBy } from "../../model/text";
import type { PodFacts } from "../../workloads/pod";

function revisionOf({ labels }: PodFacts): string {
  return labels["controller-revision-hash"] ?? "";
}

/**
 * Whether a StatefulSet recreates this pod from its old template (Kubernetes:
 * pkg/controller/statefulset/stateful_set_utils.go, newVersionedStatefulSetPod).
 */
export function keepsRevision(pod: string, { spec, status }: Fields): boolean {
  const { updateStrategy, ordinals } = fieldsOf(spec);
  const { type, rollingUpdate } = fieldsOf(updateStrategy);
  const { currentReplicas = 0, currentRevision, updateRevision } = fieldsOf(status);
  if (currentRevision === updateRevision) return false;
  const { start = 0 } = fieldsOf(ordinals);
  const index = Number(pod.split("-").at(-1)) - Number(start);
  if (rollingUpdate !== undefined) return index < Number(fieldsOf(rollingUpdate)["partition"]);
  // The pod itself is no longer counted by then.
  return type === "RollingUpdate" && index < Number(currentReplicas) - 1;
}

/** The pods of a StatefulSet or DaemonSet that have its newest template. Empty if that is unclear. */
export function updatedPods({ status }: Fields, pods: readonly PodFacts[]): readonly PodFacts[] {
  const { updateRevision, updatedNumberScheduled } = fieldsOf(status);
  if (updateRevision !== undefined) return pods.filter((pod) => revisionOf(pod) === updateRevision);
  // A DaemonSet only counts them, but it has created its youngest pod from that template.
  const latest = pods.toSorted((a, b) => (a.createdAt ?? 0) - (b.createdAt ?? 0)).at(-1);
  const revisions = [...groupBy(pods, revisionOf).values()];
  const newest = revisions.filter((group) =>
    group.some((pod) => pod.createdAt === latest?.createdAt),
  );
  return newest.find((group) => group.length === updatedNumberScheduled) ?? [];
}
