import { internalsOf, requestReconcile } from "../internals";
import { isCordoned, isPodReady, isTerminating, nodeNameOf } from "../kubernetes/read-objects";
import type { KubernetesObject } from "../object-store";
import { addOperator } from "../reconcile";
import type { SimulatedCluster, SimulatedNode } from "../types";

type Labels = Record<string, string>;

interface Named {
  readonly namespace: string;
  readonly name: string;
}

/** Requests another pass of a controller at a simulated time. */
export type RequeueAt = (time: number) => void;

/** Registers a controller that runs only after an object or a machine has changed, or when it is requeued. */
export function addController(
  sim: SimulatedCluster,
  control: (requeueAt: RequeueAt) => void,
): void {
  const internals = internalsOf(sim);
  const timers = new Set<number>();
  let seen = -1;
  const requeueAt: RequeueAt = (time) => {
    if (timers.has(time)) return;
    timers.add(time);
    sim.clock.after(Math.max(0, time - sim.clock.now()), () => {
      timers.delete(time);
      seen = -1;
      requestReconcile(sim);
    });
  };
  sim.listeners.add(({ kind }) => {
    if (kind === "node") seen = -1;
  });
  addOperator(sim, () => {
    if (seen === internals.writes) return;
    seen = internals.writes;
    control(requeueAt);
  });
}

const harms = new WeakMap<SimulatedCluster, readonly string[]>();

/** The distinct outages that the operators exist to prevent, whether a client or a fault caused them. */
export function harmOf(sim: SimulatedCluster): readonly string[] {
  return harms.get(sim) ?? [];
}

export function reportHarm(sim: SimulatedCluster, harm: string): void {
  // Nothing runs yet while an add-on is being installed.
  if (internalsOf(sim).isInitializing || harmOf(sim).includes(harm)) return;
  harms.set(sim, [...harmOf(sim), harm]);
}

/** The workers, or the control-plane nodes of a cluster without workers. */
export function workloadNodes(sim: SimulatedCluster): readonly SimulatedNode[] {
  const role = sim.options.workers > 0 ? "worker" : "controlplane";
  return [...sim.nodes.values()].filter((node) => node.role === role);
}

export function isNodeCordoned(sim: SimulatedCluster, name: string | undefined): boolean {
  const node = internalsOf(sim).store.peek("Node", undefined, name ?? "");
  return node !== undefined && isCordoned(node);
}

/** Whether the pod's process runs. It stops with its machine, long before Kubernetes notices. */
export function isRunning(sim: SimulatedCluster, pod: KubernetesObject | undefined): boolean {
  if (pod === undefined || isTerminating(pod) || !isPodReady(pod)) return false;
  const node = sim.nodes.get(nodeNameOf(pod) ?? "");
  if (node?.isUp !== true) return false;
  // Containers survive a restart of the kubelet, but not a reboot.
  return node.kubelet.isReporting || (node.kubelet.silentSince ?? -1) >= node.lastUpAt;
}

/** Whether a pod with this label runs in the namespace. */
export function isAnyRunning(
  sim: SimulatedCluster,
  namespace: string,
  [key, value]: [string, string],
) {
  return internalsOf(sim)
    .store.peekAll("Pod", namespace)
    .some((pod) => pod.metadata.labels?.[key] === value && isRunning(sim, pod));
}

/** Creates the object or overwrites it. A status that is left out is kept. */
export function applyObject(sim: SimulatedCluster, object: KubernetesObject): KubernetesObject {
  const { store } = internalsOf(sim);
  const { name, namespace } = object.metadata;
  const exists = store.peek(object.kind, namespace, name) !== undefined;
  return exists ? store.write(object) : store.create(object);
}

export function ownerOf({ apiVersion, kind, metadata }: KubernetesObject) {
  return { apiVersion, kind, name: metadata.name, uid: metadata.uid ?? "", controller: true };
}

export function namespaceObject(name: string): KubernetesObject {
  const metadata = { name, labels: { "kubernetes.io/metadata.name": name } };
  return { apiVersion: "v1", kind: "Namespace", metadata, status: { phase: "Active" } };
}

/** The definition of a namespaced kind whose plural ends in `s`. */
export function definitionObject(apiVersion: string, kind: string): KubernetesObject {
  const [group = "", version] = apiVersion.split("/");
  const singular = kind.toLowerCase();
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${singular}s.${group}` },
    spec: {
      group,
      names: { kind, plural: `${singular}s`, singular },
      scope: "Namespaced",
      versions: [{ name: version, served: true, storage: true }],
    },
  };
}

interface Workload extends Named {
  readonly image: string;
  /** `app: <name>` by default. */
  readonly labels?: Labels;
  readonly replicas?: number;
  /** Further fields of its pods' spec. */
  readonly pod?: object;
}

export function workloadObject(
  kind: "Deployment" | "DaemonSet" | "StatefulSet",
  { namespace, name, image, labels = { app: name }, replicas = 1, pod }: Workload,
): KubernetesObject {
  return {
    apiVersion: "apps/v1",
    kind,
    metadata: { name, namespace, labels },
    spec: {
      ...(kind === "DaemonSet" ? {} : { replicas }),
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name, image }], ...pod } },
    },
  };
}

export function pdbObject(metadata: KubernetesObject["metadata"], spec: object): KubernetesObject {
  return { apiVersion: "policy/v1", kind: "PodDisruptionBudget", metadata, spec };
}

export function claimObject({ namespace, name }: Named, spec: object): KubernetesObject {
  return {
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: { name, namespace },
    spec: { accessModes: ["ReadWriteOnce"], ...spec },
  };
}

/** Provisions a PersistentVolume with this spec for the claim. Returns its name. */
export function bindClaim(
  sim: SimulatedCluster,
  claim: KubernetesObject,
  specOf: (volumeName: string) => object,
): string {
  const { store } = internalsOf(sim);
  const { name, namespace, uid = "" } = claim.metadata;
  const volumeName = `pvc-${uid}`;
  const status = { phase: "Bound" };
  store.create({
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: { name: volumeName },
    spec: { claimRef: { name, namespace }, ...specOf(volumeName) },
    status,
  });
  store.write({ ...claim, spec: { ...(claim.spec as object), volumeName }, status });
  return volumeName;
}

interface Webhook {
  readonly configuration: string;
  readonly name: string;
  readonly rules: readonly object[];
}

interface WebhookServer {
  readonly service: Named & { readonly port: number };
  readonly selector: Labels;
  readonly validating: Webhook;
  readonly mutating: Webhook;
}

/** A Service and the two fail-closed webhooks behind it. */
export function webhookObjects(server: WebhookServer): readonly KubernetesObject[] {
  const { service, selector, validating, mutating } = server;
  const { port, ...metadata } = service;
  const configurationOf = (kind: string, { configuration, name, rules }: Webhook) => ({
    apiVersion: "admissionregistration.k8s.io/v1",
    kind,
    metadata: { name: configuration },
    webhooks: [{ name, rules, failurePolicy: "Fail", clientConfig: { service } }],
  });
  return [
    { apiVersion: "v1", kind: "Service", metadata, spec: { selector, ports: [{ port }] } },
    configurationOf("ValidatingWebhookConfiguration", validating),
    configurationOf("MutatingWebhookConfiguration", mutating),
  ];
}
