import assert from "node:assert/strict";
import { updatedBy } from "../../../simulator/cluster/kubernetes/managed-fields";
import { setConfigurationValue } from "../../../simulator/cluster/machine-configuration/set-value";
import { controlPlanesOf } from "../../../simulator/cluster/nodes";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { applyManifest } from "../../../simulator/in-process/talosctl/apply-manifests";
import { strategicMergePatch } from "../../../simulator/kubernetes-api/patches";

/** Puts the objects into `cluster.inlineManifests`. */
export function ship(sim: SimulatedCluster, objects: readonly KubernetesObject[]): void {
  const inline = objects.map((each, index) => ({
    name: `own-${index}`,
    contents: JSON.stringify(each),
  }));
  for (const node of controlPlanesOf(sim))
    setConfigurationValue(node, ["cluster", "inlineManifests"], inline);
}

/** Ships the objects, and applies them as Talos does. */
export function install(sim: SimulatedCluster, objects: readonly KubernetesObject[]): void {
  ship(sim, objects);
  for (const object of objects) applyManifest(sim, object);
}

export function liveObject(
  sim: SimulatedCluster,
  { kind, metadata }: KubernetesObject,
): KubernetesObject {
  return sim.kubernetes.get(kind, metadata.namespace, metadata.name) ?? assert.fail(metadata.name);
}

export function patchAs(
  sim: SimulatedCluster,
  manager: string,
  object: KubernetesObject,
  patch: object = object,
): void {
  const live = liveObject(sim, object);
  sim.kubernetes.update(
    updatedBy(manager, live, strategicMergePatch(live, patch) as KubernetesObject),
  );
}

/** The Deployment `kube-system/add-on`, with one container. */
export function addOn(container: object, podSpec: object = {}): KubernetesObject {
  const labels = { app: "add-on" };
  const template = {
    metadata: { labels },
    spec: { containers: [{ name: "main", ...container }], ...podSpec },
  };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { namespace: "kube-system", name: "add-on" },
    spec: { replicas: 1, selector: { matchLabels: labels }, template },
  };
}

export function configMap(name: string, data: object): KubernetesObject {
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { namespace: "kube-system", name },
    data,
  };
}
