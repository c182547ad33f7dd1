import { type Fields, fieldsOf, listOf, textIn } from "../model/fields";
import { type Node, waitingTaint } from "../model/node";
import type { KubernetesApi } from "../ports";

/**
 * The nodes whose OSDs Rook would stop updating if they had our taint. Its operator treats every taint that the OSD
 * placement does not tolerate as excluding the node, whatever the effect, and does not reconcile again when the taint
 * is removed. OSDs on PersistentVolumeClaims are not affected (rook/rook at d0c3b9c: pkg/operator/k8sutil/node.go,
 * pkg/operator/ceph/cluster/osd/update.go and pkg/operator/ceph/cluster/watcher.go).
 *
 * @throws PortError.
 */
export async function nodesThatRookWouldSkip(
  kubernetes: Pick<KubernetesApi, "objects">,
  nodes: readonly Pick<Node, "name" | "labels">[],
): Promise<ReadonlySet<string>> {
  const all = { apiVersion: "ceph.rook.io/v1", kind: "CephCluster" };
  const clusters = (await kubernetes.objects(all)) ?? [];
  const hostLabels = new Set<string>();
  for (const { metadata } of clusters.filter((cluster) => !toleratesTaint(cluster))) {
    const namespace = textIn(fieldsOf(metadata)["namespace"]);
    // Not pods: that of an OSD has no node while the node is cordoned or down.
    const found = await kubernetes.objects({
      apiVersion: "apps/v1",
      kind: "Deployment",
      namespace,
    });
    for (const label of (found ?? []).flatMap(hostLabelsOf)) hostLabels.add(label);
  }
  const hosts = nodes.filter(({ labels }) => labelsOf(labels).some((each) => hostLabels.has(each)));
  return new Set(hosts.map(({ name }) => name));
}

function toleratesTaint({ spec }: Fields): boolean {
  const placement = fieldsOf(fieldsOf(spec)["placement"]);
  return ["all", "osd"]
    .flatMap((daemon) => listOf(fieldsOf(placement[daemon])["tolerations"]))
    .some(({ key, operator, value, effect }) => {
      if ((textIn(effect) ?? waitingTaint.effect) !== waitingTaint.effect) return false;
      if (operator === "Exists") return (textIn(key) ?? waitingTaint.key) === waitingTaint.key;
      return key === waitingTaint.key && textIn(value) === undefined;
    });
}

/** An OSD on a node's own disk selects that node by one label, whose key is configurable. */
function hostLabelsOf({ metadata, spec }: Fields): readonly string[] {
  const labels = fieldsOf(fieldsOf(metadata)["labels"]);
  if (labels["app"] !== "rook-ceph-osd" || "ceph.rook.io/pvc" in labels) return [];
  const pod = fieldsOf(fieldsOf(fieldsOf(spec)["template"])["spec"]);
  return labelsOf(fieldsOf(pod["nodeSelector"]));
}

function labelsOf(labels: Fields): readonly string[] {
  return Object.entries(labels).map(([key, value]) => `${key}=${String(value)}`);
}
