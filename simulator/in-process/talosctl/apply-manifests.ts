import { inventoryKey, inventoryName } from "../../cluster/kubernetes/bootstrap-manifests";
import type { KubernetesObject } from "../../cluster/object-store";
import type { SimulatedCluster } from "../../cluster/types";

/** Resets the fields of `spec` and `data` that the manifest has, regardless of their field manager. */
export function applyManifest({ kubernetes }: SimulatedCluster, wanted: KubernetesObject): void {
  const live = kubernetes.get(wanted.kind, wanted.metadata.namespace, wanted.metadata.name);
  if (live === undefined) {
    kubernetes.create(wanted);
    return;
  }
  const part = ["spec", "data"].find((each) => wanted[each] !== undefined);
  if (part === undefined) return;
  kubernetes.update({
    ...live,
    [part]: { ...(live[part] as object), ...(wanted[part] as object) },
  });
}

/** Deletes what the inventory lists and the manifests lack, regardless of its field manager (go-kubernetes ssa/apply.go). */
export function pruneManifests(
  { kubernetes }: SimulatedCluster,
  manifests: readonly KubernetesObject[],
): void {
  const inventory = kubernetes.get("ConfigMap", "kube-system", inventoryName);
  const shipped = new Set(manifests.map(inventoryKey));
  for (const key of Object.keys(inventory?.data ?? {}).filter((each) => !shipped.has(each))) {
    const [namespace, name = "", , kind = ""] = key.split("_");
    if (kubernetes.get(kind, namespace || undefined, name) !== undefined)
      kubernetes.delete(kind, namespace || undefined, name);
  }
}
