import { isDeepStrictEqual } from "node:util";
import { fieldsOf, listOf } from "../../../provider/model/fields";
import { getOrCreate } from "../../../provider/model/memoize";
import { ClusterError } from "../cluster-error";
import { internalsOf } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster } from "../types";

export interface AdmissionRequest {
  readonly operation: "CREATE" | "UPDATE" | "DELETE";
  readonly object: KubernetesObject;
  readonly subresource?: string;
  readonly isDryRun?: boolean;
}

/** A rule for the pods of one namespace, as a webhook of Kyverno or Gatekeeper applies it. */
export interface PodPolicy {
  readonly name: string;
  readonly namespace: string;
  readonly operation: "CREATE" | "UPDATE";
  /** Returns the reason for a denial. */
  readonly validate?: (pod: KubernetesObject) => string | undefined;
  readonly mutate?: (pod: KubernetesObject) => KubernetesObject;
  /** The API server rejects dry runs instead of calling it. */
  readonly hasSideEffects?: boolean;
}

const policies = new WeakMap<SimulatedCluster, PodPolicy[]>();

export function addPodPolicy(sim: SimulatedCluster, policy: PodPolicy): void {
  getOrCreate(policies, sim, () => []).push(policy);
}

function isForPod({ object, subresource }: AdmissionRequest): boolean {
  return object.kind === "Pod" && subresource === undefined;
}

function policiesFor(sim: SimulatedCluster, request: AdmissionRequest): readonly PodPolicy[] {
  if (!isForPod(request)) return [];
  return (policies.get(sim) ?? []).filter(
    ({ namespace, operation }) =>
      namespace === request.object.metadata.namespace && operation === request.operation,
  );
}

/** @throws ClusterError `failed-precondition` if a mutation changes more of a running pod's spec than its images. */
export function applyMutations(sim: SimulatedCluster, request: AdmissionRequest): KubernetesObject {
  let { object } = request;
  for (const { mutate } of policiesFor(sim, request)) object = mutate?.(object) ?? object;
  if (request.operation !== "UPDATE" || object === request.object) return object;
  if (isDeepStrictEqual(immutableSpec(object), immutableSpec(request.object))) return object;
  throw new ClusterError(
    "failed-precondition",
    `Pod "${object.metadata.name}" is invalid: spec: Forbidden: pod updates may not change fields other than \`spec.containers[*].image\``,
  );
}

function immutableSpec(pod: KubernetesObject): object {
  const spec = fieldsOf(pod.spec);
  const containers = listOf(spec["containers"]).map((each) => ({ ...each, image: "" }));
  return { ...spec, containers };
}

/** The error with which Pod Security or a policy denies the request. */
export function findDenial(
  sim: SimulatedCluster,
  request: AdmissionRequest,
): ClusterError | undefined {
  const isNewPod = isForPod(request) && request.operation === "CREATE";
  const violation = isNewPod ? podSecurityViolation(sim, request.object) : undefined;
  if (violation !== undefined) return new ClusterError("permission-denied", violation);
  for (const { name, validate, hasSideEffects } of policiesFor(sim, request)) {
    const webhook = `admission webhook "${name}"`;
    if (hasSideEffects && request.isDryRun)
      return new ClusterError("invalid-argument", `${webhook} does not support dry run`);
    const reason = validate?.(request.object);
    if (reason !== undefined)
      return new ClusterError("invalid-argument", `${webhook} denied the request: ${reason}`);
  }
  return undefined;
}

function podSecurityViolation(
  sim: SimulatedCluster,
  { metadata, spec }: KubernetesObject,
): string | undefined {
  const shared = ["hostNetwork", "hostPID", "hostIPC"].find((key) => fieldsOf(spec)[key] === true);
  if (shared === undefined) return undefined;
  const namespace = internalsOf(sim).store.peek("Namespace", undefined, metadata.namespace ?? "");
  const level = namespace?.metadata.labels?.["pod-security.kubernetes.io/enforce"] ?? "privileged";
  if (level === "privileged") return undefined;
  return `pods "${metadata.name}" is forbidden: violates PodSecurity "${level}:latest": host namespaces (${shared}=true)`;
}
