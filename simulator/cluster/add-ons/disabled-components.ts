import { internalsOf } from "../internals";
import { bootstrapManifests, inventoryKey } from "../kubernetes/bootstrap-manifests";
import { syncOptionalStaticPods } from "../kubernetes/static-pods";
import { disablingSettings, type OptionalComponent } from "../machine-configuration/read";
import { setConfigurationValue } from "../machine-configuration/set-value";
import { controlPlanesOf } from "../nodes";
import { changeAndConverge } from "../reconcile";
import type { SimulatedCluster, SimulatedNode } from "../types";

export interface DisableOptions {
  /** Keeps the objects that Talos deployed before the component was disabled. By default they are deleted. */
  readonly leftover?: boolean;
  /** The nodes whose machine configuration changes. Defaults to all control-plane nodes. */
  readonly nodes?: readonly SimulatedNode[];
}

/**
 * Disables a component in the machine configuration; `flannel` stands for CNI `none`. Talos then renders no manifest
 * or static pod for it (siderolabs/talos v1.13.0 internal/app/machined/pkg/controllers/k8s/manifest.go and
 * control_plane.go).
 */
export function disableComponent(
  sim: SimulatedCluster,
  component: OptionalComponent,
  { leftover = false, nodes = controlPlanesOf(sim) }: DisableOptions = {},
): void {
  const { store } = internalsOf(sim);
  const { path, value } = disablingSettings[component];
  const before = bootstrapManifests(sim);
  changeAndConverge(sim, () => {
    for (const node of nodes) {
      setConfigurationValue(node, path, value);
      syncOptionalStaticPods(sim, node);
    }
    if (leftover) return;
    const kept = new Set(bootstrapManifests(sim).map(inventoryKey));
    for (const { kind, metadata } of before.filter((object) => !kept.has(inventoryKey(object)))) {
      const uid = store.peek(kind, metadata.namespace, metadata.name)?.metadata.uid;
      if (uid !== undefined) deleteWithDependents(sim, { kind, ...metadata, uid });
    }
  });
}

interface Owner {
  readonly kind: string;
  readonly namespace?: string | undefined;
  readonly name: string;
  readonly uid?: string | undefined;
}

function deleteWithDependents(sim: SimulatedCluster, { kind, namespace, name, uid }: Owner): void {
  const { store } = internalsOf(sim);
  store.delete(kind, namespace, name);
  for (const dependent of ["ReplicaSet", "Pod"].flatMap((each) => store.peekAll(each, namespace))) {
    if (dependent.metadata.ownerReferences?.some((owner) => owner.uid === uid) === true)
      deleteWithDependents(sim, { kind: dependent.kind, ...dependent.metadata });
  }
}

export interface KubeProxyOptions {
  /** Keeps the DaemonSet running: `true` at the cluster's version, or at a version such as `1.31.4`. */
  readonly leftover?: boolean | string;
}

/** Sets `cluster.proxy.disabled`, as in a cluster whose CNI replaces kube-proxy. */
export function disableKubeProxy(
  sim: SimulatedCluster,
  { leftover = false }: KubeProxyOptions = {},
): void {
  if (typeof leftover === "string") deployKubeProxy(sim, leftover);
  disableComponent(sim, "kube-proxy", { leftover: leftover !== false });
}

function deployKubeProxy(sim: SimulatedCluster, version: string): void {
  for (const node of controlPlanesOf(sim))
    setConfigurationValue(
      node,
      ["cluster", "proxy", "image"],
      `registry.k8s.io/kube-proxy:v${version}`,
    );
  const { store } = internalsOf(sim);
  const wanted = bootstrapManifests(sim).find(
    ({ kind, metadata }) => kind === "DaemonSet" && metadata.name === "kube-proxy",
  );
  const live = store.peek("DaemonSet", "kube-system", "kube-proxy");
  if (wanted === undefined || live === undefined) return;
  changeAndConverge(sim, () => {
    deleteWithDependents(sim, { kind: live.kind, ...live.metadata });
    store.create(wanted);
  });
}
