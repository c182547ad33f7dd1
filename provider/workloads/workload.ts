import { getOrCreate } from "../model/memoize";
import { templateHashLabel } from "../model/surge";
import type { PodFacts } from "./pod";

/** Names what manages pods, such as a Deployment or a custom resource. A static or bare pod is its own workload. */
export interface WorkloadRef {
  readonly kind: string;
  /** Empty if it is cluster-scoped. */
  readonly namespace: string;
  readonly name: string;
  /** Absent for the workloads of `apps/v1`, and for a pod that is its own workload. */
  readonly apiVersion?: string | undefined;
}

/** These name each ReplicaSet after themselves and a hash, which its pods carry as a label. */
const replicaSetOwners = [
  { hashLabel: templateHashLabel, owner: { kind: "Deployment" } },
  {
    hashLabel: "rollouts-pod-template-hash",
    owner: { kind: "Rollout", apiVersion: "argoproj.io/v1alpha1" },
  },
];

/** The workload that manages the pod. Both halves of a rollout belong to the same one. */
export function workloadOf(pod: PodFacts): WorkloadRef {
  return getOrCreate(workloads, pod, findWorkload);
}

/** Each poll needs the workload of every pod several times. */
const workloads = new WeakMap<PodFacts, WorkloadRef>();

function findWorkload(pod: PodFacts): WorkloadRef {
  const controller = controllerOf(pod);
  if (!isKind(controller, "ReplicaSet")) return controller;
  for (const { hashLabel, owner } of replicaSetOwners) {
    const hash = pod.labels[hashLabel];
    if (hash !== undefined && controller.name.endsWith(`-${hash}`))
      return { ...controller, ...owner, name: controller.name.slice(0, -`-${hash}`.length) };
  }
  return controller;
}

/** The object that would create the pod's replacement, or the pod itself if it is static or bare. */
export function controllerOf({ namespace, name, controller }: PodFacts): WorkloadRef {
  if (controller === undefined || controller.kind === "Node")
    return { kind: "Pod", namespace, name };
  return { ...controller, namespace };
}

/** Such as `Deployment default/web`. For messages and as a key of maps, but never parsed. */
export function describeWorkload({ kind, namespace, name }: WorkloadRef): string {
  return `${kind} ${namespace}/${name}`;
}

export function workloadName(pod: PodFacts): string {
  return describeWorkload(workloadOf(pod));
}

/** The form in which baselines store a reference. */
export function workloadKey(workload: WorkloadRef): string {
  return `${describeWorkload(workload)} ${workload.apiVersion ?? ""}`.trimEnd();
}

/** The same for all pods that one controller has created from one version of its template. */
export function templateKey(pod: PodFacts): string {
  return getOrCreate(templateKeys, pod, () =>
    `${describeWorkload(controllerOf(pod))} ${pod.labels["controller-revision-hash"] ?? ""}`.trimEnd(),
  );
}

/** The name of the controller in a `templateKey`, without its namespace. */
export function controllerNameIn(key: string): string | undefined {
  return /\/(\S+)/.exec(key)?.[1];
}

/** Each poll needs the key of every pod several times. */
const templateKeys = new WeakMap<PodFacts, string>();

const systemTemplates = [
  /^Pod kube-system\/kube-(?:apiserver|controller-manager|scheduler)-/,
  /^DaemonSet kube-system\/kube-(?:proxy|flannel)(?: |$)/,
  /^ReplicaSet kube-system\/coredns-[^-]+$/,
];

/** Whether the `templateKey` is that of a control-plane component or an add-on of Talos, and not of a user's workload. */
export function isSystemTemplate(template: string): boolean {
  return systemTemplates.some((pattern) => pattern.test(template));
}

export function parseWorkloadKey(key: string): WorkloadRef {
  const [kind = "", path = "", apiVersion] = key.split(" ");
  const [namespace = "", name = ""] = path.split("/");
  return { kind, namespace, name, apiVersion };
}

/** Whether it is one of these kinds of Kubernetes itself. Operators reuse their names in other API groups. */
export function isKind(workload: WorkloadRef, ...kinds: readonly string[]): boolean {
  return workload.apiVersion === undefined && kinds.includes(workload.kind);
}

/** Whether its pods are expected on the same node again after a reboot. */
export function isNodeBound(workload: WorkloadRef): boolean {
  return isKind(workload, "DaemonSet", "Pod");
}

/** Whether Kubernetes itself keeps and counts its replicas. */
export function isReplicated(workload: WorkloadRef): boolean {
  return isKind(workload, "Deployment", "ReplicaSet", "StatefulSet");
}

/** Whether its pods may hold data that the others must catch up with. An Argo Rollout replaces a Deployment. */
export function isStateful(workload: WorkloadRef): boolean {
  const isStateless = isKind(workload, "Deployment", "ReplicaSet") || workload.kind === "Rollout";
  return !isStateless && !isNodeBound(workload);
}
