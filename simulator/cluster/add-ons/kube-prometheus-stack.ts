import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster } from "../types";
import { webhookRule } from "./admission-webhook";
import { installObjects, serviceObject, validatingConfiguration } from "./install-objects";
import { definitionObject, workloadObject } from "./stateful-operators";

export interface KubePrometheusStackOptions {
  /** Replicas of Prometheus and of Alertmanager. 1 by default, as in the chart. */
  readonly replicas?: number;
}

const namespace = "monitoring";
const release = "kube-prometheus-stack";

function labelsOf(component: string): Record<string, string> {
  return { "app.kubernetes.io/name": component };
}

/**
 * Installs kube-prometheus-stack without volumes, so an evicted Prometheus or Alertmanager loses its data
 * (prometheus-community/helm-charts: charts/kube-prometheus-stack). The Services do not serve requests.
 */
export function installKubePrometheusStack(
  sim: SimulatedCluster,
  { replicas = 1 }: KubePrometheusStackOptions = {},
): void {
  const operator = { namespace, name: `${release}-operator` };
  const deployment = (component: string, image: string): KubernetesObject =>
    workloadObject("Deployment", {
      namespace,
      name: `${release}-${component}`,
      image,
      labels: labelsOf(component),
    });
  const exporter = { name: "node-exporter", image: "quay.io/prometheus/node-exporter:v1.9.1" };
  installObjects(sim, [
    definitionObject("monitoring.coreos.com/v1", "PrometheusRule"),
    deployment("operator", "quay.io/prometheus-operator/prometheus-operator:v0.86.0"),
    serviceObject(operator, labelsOf("operator"), 443),
    // templates/prometheus-operator/admission-webhooks/validatingWebhookConfiguration.yaml
    validatingConfiguration(`${release}-admission`, {
      name: "prometheusrulemutate.monitoring.coreos.com",
      clientConfig: { service: { ...operator, path: "/admission-prometheusrules/validate" } },
      failurePolicy: "Fail",
      rules: [webhookRule("monitoring.coreos.com", ["prometheusrules"])],
    }),
    ...serverObjects("prometheus", { replicas, port: 9090, version: "v3.7.0", graceSeconds: 600 }),
    ...serverObjects("alertmanager", {
      replicas,
      port: 9093,
      version: "v0.28.1",
      graceSeconds: 120,
    }),
    deployment(
      "kube-state-metrics",
      "registry.k8s.io/kube-state-metrics/kube-state-metrics:v2.17.0",
    ),
    deployment("grafana", "docker.io/grafana/grafana:12.2.0"),
    workloadObject("DaemonSet", {
      namespace,
      name: `${release}-prometheus-node-exporter`,
      image: exporter.image,
      labels: labelsOf("prometheus-node-exporter"),
      pod: {
        containers: [{ ...exporter, ports: [{ containerPort: 9100 }] }],
        hostNetwork: true,
        tolerations: [{ effect: "NoSchedule", operator: "Exists" }],
      },
    }),
  ]);
}

function serverObjects(
  component: "prometheus" | "alertmanager",
  server: Readonly<Record<"replicas" | "port" | "graceSeconds", number>> & {
    readonly version: string;
  },
): readonly KubernetesObject[] {
  const labels = labelsOf(component);
  const name = `${component}-${release}-${component}`;
  return [
    workloadObject("StatefulSet", {
      namespace,
      name,
      labels,
      image: `quay.io/prometheus/${component}:${server.version}`,
      replicas: server.replicas,
      pod: {
        terminationGracePeriodSeconds: server.graceSeconds,
        volumes: [{ name: `${name}-db`, emptyDir: {} }],
      },
    }),
    serviceObject({ namespace, name: `${release}-${component}` }, labels, server.port),
    serviceObject({ namespace, name: `${component}-operated` }, labels, server.port),
  ];
}
