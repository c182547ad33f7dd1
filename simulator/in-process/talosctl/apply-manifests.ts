import {
  inventoryKey,
  inventoryName,
  withInventoryAnnotation,
} from "../../cluster/kubernetes/bootstrap-manifests";
import type { KubernetesObject } from "../../cluster/object-store";
import type { SimulatedCluster } from "../../cluster/types";
import { appliedBy, createdBy, updatedBy } from "../../cluster/kubernetes/managed-fields";
import { isAtLeastMinor } from "../../../provider/model/version";
import { controlPlanesOf } from "../../cluster/nodes";

/** With `--upgrade-kubelet=false`, the oldest control-plane node decides (v1.13.0 pkg/cluster/kubernetes/talos_managed.go). */
function usesServerSideApply(sim: SimulatedCluster): boolean {
  return controlPlanesOf(sim).every(({ running }) => isAtLeastMinor(running.talosVersion, 13));
}

/** A forced server-side apply, or else a PUT of the whole object (go-kubernetes v0.2.36 ssa/apply.go, manifests/sync.go). */
export function applyManifest(sim: SimulatedCluster, wanted: KubernetesObject): void {
  const { kubernetes } = sim;
  const live = kubernetes.get(wanted.kind, wanted.metadata.namespace, wanted.metadata.name);
  const object = usesServerSideApply(sim)
    ? appliedBy("talos", live, withInventoryAnnotation(wanted))
    : replaced(live, wanted);
  if (live === undefined) kubernetes.create(object);
  else kubernetes.update(object);
}

/** talosctl names no field manager there, so the API server takes it from Go's default User-Agent. */
const replacingManager = "Go-http-client";

function replaced(live: KubernetesObject | undefined, wanted: KubernetesObject): KubernetesObject {
  if (live === undefined) return createdBy(replacingManager, wanted);
  const { status } = live;
  return updatedBy(replacingManager, live, status === undefined ? wanted : { ...wanted, status });
}

/** Deletes what the inventory lists and the manifests lack, regardless of its field manager (go-kubernetes ssa/apply.go). */
export function pruneManifests(
  sim: SimulatedCluster,
  manifests: readonly KubernetesObject[],
): void {
  if (!usesServerSideApply(sim)) return;
  const { kubernetes } = sim;
  const inventory = kubernetes.get("ConfigMap", "kube-system", inventoryName);
  const shipped = new Set(manifests.map(inventoryKey));
  for (const key of Object.keys(inventory?.data ?? {}).filter((each) => !shipped.has(each))) {
    const [namespace, name = "", , kind = ""] = key.split("_");
    if (kubernetes.get(kind, namespace || undefined, name) !== undefined)
      kubernetes.delete(kind, namespace || undefined, name);
  }
}
