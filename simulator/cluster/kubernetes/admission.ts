import { internalsOf } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster } from "../types";
import { ClusterError } from "../cluster-error";
import { isPodReady, isShuttingDown, isTerminating, nodeNameOf, referenceTo } from "./read-objects";
import { type LabelSelector, matchesSelector } from "./selectors";
import { type AdmissionRequest, applyMutations, findDenial } from "./pod-policies";

export interface WebhookRule {
  readonly apiGroups: readonly string[];
  readonly apiVersions: readonly string[];
  readonly operations: readonly string[];
  readonly resources: readonly string[];
  readonly scope?: "Cluster" | "Namespaced" | "*";
}

interface ServiceReference {
  readonly namespace: string;
  readonly name: string;
  readonly path?: string;
  readonly port?: number;
}

/** An entry of a Validating- or MutatingWebhookConfiguration. One that is reachable allows every request. */
export interface Webhook {
  readonly name: string;
  readonly clientConfig: { readonly service?: ServiceReference };
  readonly rules?: readonly WebhookRule[];
  readonly failurePolicy?: "Fail" | "Ignore";
  readonly namespaceSelector?: LabelSelector;
  readonly objectSelector?: LabelSelector;
  readonly timeoutSeconds?: number;
}

/** @throws ClusterError for a denial, and `internal` while a fail-closed webhook that matches is unavailable. */
export function requireAdmission(sim: SimulatedCluster, request: AdmissionRequest): void {
  const failure = admissionFailure(sim, request);
  if (failure !== undefined) throw new ClusterError("internal", failure);
  const denial = findDenial(sim, request);
  if (denial !== undefined) throw denial;
}

/** The API server's message if a fail-closed webhook that matches the request is unavailable. */
export function admissionFailure(
  sim: SimulatedCluster,
  request: AdmissionRequest,
): string | undefined {
  // Webhooks never see their own configuration, so that a broken one can be removed.
  if (request.object.kind.endsWith("WebhookConfiguration")) return undefined;
  const webhook = unavailableWebhooks(sim).find((each) => matches(sim, each, request));
  if (webhook?.clientConfig.service === undefined) return undefined;
  const { name, namespace, port = 443, path = "/" } = webhook.clientConfig.service;
  const url = `https://${name}.${namespace}.svc:${String(port)}${path}?timeout=${String(webhook.timeoutSeconds ?? 10)}s`;
  return `Internal error occurred: failed calling webhook "${webhook.name}": failed to call webhook: Post "${url}": no endpoints available for service "${name}"`;
}

/** Why a controller cannot create a pod from the `spec.template` of this workload now. */
export function podCreationFailure(
  sim: SimulatedCluster,
  workload: KubernetesObject,
): string | undefined {
  const { template } = (workload.spec ?? {}) as { template?: { metadata?: object; spec?: object } };
  const { namespace = "default" } = workload.metadata;
  const metadata = {
    ...template?.metadata,
    name: "",
    namespace,
    ownerReferences: [referenceTo(workload)],
  };
  const pod = { apiVersion: "v1", kind: "Pod", metadata, spec: template?.spec };
  const operation = "CREATE";
  const request = { operation, object: applyMutations(sim, { operation, object: pod }) } as const;
  const failure = admissionFailure(sim, request) ?? findDenial(sim, request)?.message;
  if (failure !== undefined) failedCreations.set(sim, countFailedCreations(sim) + 1);
  return failure;
}

const failedCreations = new WeakMap<SimulatedCluster, number>();

/** How often admission has kept a controller from creating a pod. */
export function countFailedCreations(sim: SimulatedCluster): number {
  return failedCreations.get(sim) ?? 0;
}

function unavailableWebhooks(sim: SimulatedCluster): readonly Webhook[] {
  const { store, isInitializing: isBeginning } = internalsOf(sim);
  // The initial objects predate the webhooks.
  if (isBeginning) return [];
  return ["MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"]
    .flatMap((kind) => store.peekAll(kind))
    .flatMap(({ webhooks }) => (webhooks ?? []) as readonly Webhook[])
    .filter(
      ({ failurePolicy, clientConfig: { service } }) =>
        failurePolicy !== "Ignore" &&
        service !== undefined &&
        endpointsOf(sim, service).length === 0,
    );
}

/** The pods that serve a Service. One whose node is down does not, even while it is still reported Ready. */
export function endpointsOf(
  sim: SimulatedCluster,
  { namespace, name }: Pick<ServiceReference, "namespace" | "name">,
): readonly KubernetesObject[] {
  const { store } = internalsOf(sim);
  const { selector } = (store.peek("Service", namespace, name)?.spec ?? {}) as {
    selector?: Readonly<Record<string, string>>;
  };
  if (selector === undefined) return [];
  return store.peekAll("Pod", namespace).filter((pod) => {
    const node = sim.nodes.get(nodeNameOf(pod) ?? "");
    if (node?.isUp !== true || isShuttingDown(node)) return false;
    const isSelected = matchesSelector({ matchLabels: selector }, pod.metadata.labels ?? {});
    return isSelected && isPodReady(pod) && !isTerminating(pod);
  });
}

function matches(sim: SimulatedCluster, webhook: Webhook, request: AdmissionRequest): boolean {
  const { rules = [], objectSelector = {}, namespaceSelector = {} } = webhook;
  const { namespace, labels = {} } = request.object.metadata;
  if (!rules.some((rule) => matchesRule(rule, request))) return false;
  if (!matchesSelector(objectSelector, labels)) return false;
  if (namespace === undefined) return true;
  return matchesSelector(namespaceSelector, {
    ...internalsOf(sim).store.peek("Namespace", undefined, namespace)?.metadata.labels,
    "kubernetes.io/metadata.name": namespace,
  });
}

function matchesRule(
  { apiGroups, apiVersions, operations, resources, scope = "*" }: WebhookRule,
  { operation, object, subresource = "" }: AdmissionRequest,
): boolean {
  const includes = (patterns: readonly string[], value: string): boolean =>
    patterns.includes("*") || patterns.includes(value);
  const [version = "", group = ""] = object.apiVersion.split("/").toReversed();
  const plural = `${object.kind.toLowerCase().replace(/y$/, "ie").replace(/ss$/, "sse")}s`;
  return (
    includes(operations, operation) &&
    includes(apiGroups, group) &&
    includes(apiVersions, version) &&
    includes([scope], object.metadata.namespace === undefined ? "Cluster" : "Namespaced") &&
    resources.some((pattern) => {
      const [resource = "", sub = ""] = pattern.split("/");
      return includes([resource], plural) && includes([sub], subresource);
    })
  );
}
