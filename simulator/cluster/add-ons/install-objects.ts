import { internalsOf } from "../internals";
import type { Webhook } from "../kubernetes/admission";
import { behaviorAnnotations, type PodBehavior } from "../kubernetes/pod-behavior";
import { templateOf } from "../kubernetes/pods";
import type { KubernetesObject } from "../object-store";
import { changeAndConverge } from "../reconcile";
import type { SimulatedCluster } from "../types";
import { definitionObject, namespaceObject } from "./stateful-operators";

export const pauseImage = "registry.k8s.io/pause:3.10";

/** Creates objects and their namespaces as if they had been running for a while. */
export function installObjects(sim: SimulatedCluster, objects: readonly KubernetesObject[]): void {
  const { store } = internalsOf(sim);
  changeAndConverge(sim, () => {
    for (const object of objects) {
      const { namespace } = object.metadata;
      if (namespace !== undefined && store.peek("Namespace", undefined, namespace) === undefined)
        store.create(namespaceObject(namespace));
      store.create(object);
    }
  });
}

export function withSpec(object: KubernetesObject, spec: object): KubernetesObject {
  return { ...object, spec: { ...(object.spec as object), ...spec } };
}

export function withBehavior(workload: KubernetesObject, behavior: PodBehavior): KubernetesObject {
  const { metadata, spec } = templateOf(workload);
  const annotations = behaviorAnnotations(behavior);
  return withSpec(workload, { template: { metadata: { ...metadata, annotations }, spec } });
}

/** A StatefulSet with one claim of this StorageClass per replica. */
export function withClaimTemplate(
  set: KubernetesObject,
  storageClassName: string,
): KubernetesObject {
  const resources = { requests: { storage: "10Gi" } };
  const spec = { accessModes: ["ReadWriteOnce"], resources, storageClassName };
  return withSpec(set, { volumeClaimTemplates: [{ metadata: { name: "data" }, spec }] });
}

export function storageClassObject(name: string, provisioner: string): KubernetesObject {
  return {
    apiVersion: "storage.k8s.io/v1",
    kind: "StorageClass",
    metadata: { name },
    provisioner,
    volumeBindingMode: "WaitForFirstConsumer",
  };
}

export function serviceObject(
  { namespace, name }: { readonly namespace: string; readonly name: string },
  selector: Readonly<Record<string, string>>,
  port: number,
): KubernetesObject {
  const spec = { selector, ports: [{ port }] };
  return { apiVersion: "v1", kind: "Service", metadata: { name, namespace }, spec };
}

export function validatingConfiguration(name: string, webhook: Webhook): KubernetesObject {
  return {
    apiVersion: "admissionregistration.k8s.io/v1",
    kind: "ValidatingWebhookConfiguration",
    metadata: { name },
    webhooks: [{ admissionReviewVersions: ["v1"], sideEffects: "None", ...webhook }],
  };
}

export function clusterScopedDefinition(apiVersion: string, kind: string): KubernetesObject {
  return withSpec(definitionObject(apiVersion, kind), { scope: "Cluster" });
}
