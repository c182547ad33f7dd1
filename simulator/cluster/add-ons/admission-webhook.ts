import type { WebhookRule } from "../kubernetes/admission";
import type { LabelSelector } from "../kubernetes/selectors";
import type { SimulatedCluster } from "../types";
import {
  installObjects,
  pauseImage,
  serviceObject,
  validatingConfiguration,
} from "./install-objects";
import { workloadObject } from "./stateful-operators";

export interface AdmissionWebhookOptions {
  /** `capsule` intercepts Node updates, `kyverno` (the default) pods, `cert-manager` only its own kinds. */
  readonly kind?: keyof typeof presets;
  /** 1 by default, as in all three charts. */
  readonly replicas?: number;
  readonly failurePolicy?: "Fail" | "Ignore";
  /** Replaces the rules of the kind, for a webhook on Leases or evictions. */
  readonly rules?: readonly WebhookRule[];
  /** Replaces the selector of the kind. With `{}`, a webhook on pods blocks its own replacement pod. */
  readonly namespaceSelector?: LabelSelector;
  /** The only node that its pods can run on. */
  readonly node?: string;
}

/** A rule for all versions of the resources of one API group. */
export function webhookRule(
  group: string,
  resources: readonly string[],
  operations: readonly string[] = ["CREATE", "UPDATE"],
): WebhookRule {
  return { apiGroups: [group], apiVersions: ["*"], operations, resources };
}

function excluding(...values: readonly string[]): LabelSelector {
  return { matchExpressions: [{ key: "kubernetes.io/metadata.name", operator: "NotIn", values }] };
}

const presets = {
  // The webhook that blocks an uncordon in projectcapsule/capsule#1135.
  capsule: {
    deployment: "capsule-controller-manager",
    service: { namespace: "capsule-system", name: "capsule-webhook-service", path: "/nodes" },
    configuration: "capsule-validating-webhook-configuration",
    name: "nodes.projectcapsule.dev",
    rules: [webhookRule("", ["nodes"], ["UPDATE"])],
    namespaceSelector: {},
  },
  // With one policy on pods (kyverno.io/docs/guides/admission-controllers).
  kyverno: {
    deployment: "kyverno-admission-controller",
    service: { namespace: "kyverno", name: "kyverno-svc", path: "/validate/fail" },
    configuration: "kyverno-resource-validating-webhook-cfg",
    name: "validate.kyverno.svc-fail",
    rules: [webhookRule("", ["pods"])],
    namespaceSelector: excluding("kube-system", "kyverno"),
  },
  // cert-manager: deploy/charts/cert-manager/templates/webhook-validating-webhook.yaml.
  "cert-manager": {
    deployment: "cert-manager-webhook",
    service: { namespace: "cert-manager", name: "cert-manager-webhook", path: "/validate" },
    configuration: "cert-manager-webhook",
    name: "webhook.cert-manager.io",
    rules: [webhookRule("cert-manager.io", ["*/*"])],
    namespaceSelector: {},
  },
};

/** Installs a validating webhook with its Service and its Deployment. */
export function installAdmissionWebhook(
  sim: SimulatedCluster,
  options: AdmissionWebhookOptions = {},
): void {
  const { kind = "kyverno", replicas = 1, node, ...overrides } = options;
  const { deployment: name, service, configuration, ...webhook } = presets[kind];
  const labels = { "app.kubernetes.io/name": name };
  const pod = node === undefined ? {} : { nodeSelector: { "kubernetes.io/hostname": node } };
  const { namespace } = service;
  installObjects(sim, [
    workloadObject("Deployment", { namespace, name, image: pauseImage, labels, replicas, pod }),
    serviceObject(service, labels, 443),
    validatingConfiguration(configuration, {
      clientConfig: { service },
      failurePolicy: "Fail",
      ...webhook,
      ...overrides,
    }),
  ]);
}
