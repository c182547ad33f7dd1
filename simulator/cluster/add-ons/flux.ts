import { injectObjects } from "../defects/workload-defects";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster } from "../types";

const namespace = "flux-system";

/** The default components and their versions (fluxcd/flux2 pkg/manifestgen/install/options.go, manifests/bases). */
const controllers = {
  "source-controller": "1.9.4",
  "kustomize-controller": "1.9.4",
  "helm-controller": "1.6.3",
  "notification-controller": "1.9.3",
} as const;

/** Installs Flux's controllers as workloads. They reconcile nothing here, and have no PodDisruptionBudget. */
export function installFlux(sim: SimulatedCluster): void {
  injectObjects(sim, [
    {
      apiVersion: "v1",
      kind: "Namespace",
      metadata: { name: namespace },
      status: { phase: "Active" },
    },
    ...Object.entries(controllers).map(([name, version]) => controller(name, version)),
  ]);
}

/** All four are modelled on fluxcd/source-controller config/manager/deployment.yaml. */
function controller(name: string, version: string): KubernetesObject {
  const isSource = name === "source-controller";
  const labels = {
    "app.kubernetes.io/component": name,
    "app.kubernetes.io/instance": namespace,
    "app.kubernetes.io/part-of": "flux",
  };
  const resources = {
    requests: { cpu: "50m", memory: "64Mi" },
    limits: { cpu: "1", memory: "1Gi" },
  };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name, namespace, labels: { ...labels, "control-plane": "controller" } },
    spec: {
      replicas: 1,
      selector: { matchLabels: { app: name } },
      ...(isSource ? { strategy: { type: "Recreate" } } : {}),
      template: {
        metadata: { labels: { ...labels, app: name } },
        spec: {
          containers: [{ name: "manager", image: `ghcr.io/fluxcd/${name}:v${version}`, resources }],
          ...(name === "notification-controller"
            ? {}
            : { priorityClassName: "system-cluster-critical" }),
          terminationGracePeriodSeconds: 10,
          volumes: (isSource ? ["data", "tmp"] : ["tmp"]).map((each) => ({
            name: each,
            emptyDir: {},
          })),
        },
      },
    },
  };
}
