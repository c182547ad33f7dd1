import { createHash } from "node:crypto";
import type { Fields } from "../../provider/model/fields";

export interface ClusterSize {
  readonly nodes: readonly string[];
  /** Each has ten replicas, a PodDisruptionBudget, and a custom resource that owns it. */
  readonly deployments: number;
  readonly namespaces: number;
}

export interface ClusterObject extends Fields {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: Fields & { readonly namespace?: string; readonly name: string };
  readonly spec?: Fields;
  readonly status?: Fields;
}

const replicas = 10;
const time = "2026-01-01T00:00:00Z";

/** The healthy workloads of a large cluster. A pod has the usual fields, and 7.4 kB as JSON. */
export function largeWorkloads({ nodes, deployments, namespaces }: ClusterSize): ClusterObject[] {
  return range(deployments).flatMap((index) => {
    const placement = range(replicas).map((at) => nodes[(index * replicas + at) % nodes.length]);
    return application(`team-${index % namespaces}`, `service-${index}`, placement);
  });
}

function application(
  namespace: string,
  name: string,
  placement: readonly (string | undefined)[],
): ClusterObject[] {
  const matchLabels = { "app.kubernetes.io/name": name };
  const labels = { ...matchLabels, "app.kubernetes.io/part-of": namespace, tier: "backend" };
  const object = (
    type: string,
    own: string,
    body: Fields,
    owner?: ClusterObject,
  ): ClusterObject => {
    const [apiVersion = "", kind = ""] = type.split(" ");
    const ownerReferences = owner && [referenceTo(owner)];
    const uid = uuid(`${kind}/${own}`);
    const identity = { namespace, name: own, uid, generation: 1, creationTimestamp: time };
    const managedFields = Object.entries({ metadata: { labels }, ...body }).map(managedEntry);
    const metadata = { ...identity, labels, ownerReferences, managedFields };
    return { apiVersion, kind, metadata, ...body };
  };
  const selector = { matchLabels };
  const template = { metadata: { labels }, spec: podSpec(name) };
  const workload = {
    spec: { replicas, selector, template },
    status: { observedGeneration: 1, replicas, readyReplicas: replicas },
  };
  const app = object("example.org/v1 App", name, { status: { conditions: [condition("Ready")] } });
  const deployment = object("apps/v1 Deployment", name, workload, app);
  const set = object("apps/v1 ReplicaSet", `${name}-${hash(name, 10)}`, workload, deployment);
  const healthy = { currentHealthy: replicas, desiredHealthy: replicas - 1 };
  const pdb = object("policy/v1 PodDisruptionBudget", name, {
    spec: { selector, maxUnavailable: 1 },
    status: { observedGeneration: 1, disruptionsAllowed: 1, expectedPods: replicas, ...healthy },
  });
  const pods = placement.map((nodeName, at) => {
    const own = `${set.metadata.name}-${hash(`${name}/${at}`, 5)}`;
    const body = { spec: { ...template.spec, nodeName }, status: podStatus(name, own) };
    return object("v1 Pod", own, body, set);
  });
  return [app, deployment, set, pdb, ...pods];
}

function referenceTo({ apiVersion, kind, metadata: { name, uid } }: ClusterObject): Fields {
  return { apiVersion, kind, name, uid, controller: true };
}

function podSpec(name: string): Fields {
  const probe = { httpGet: { path: "/healthz", port: 8080 }, periodSeconds: 10 };
  const container = {
    name: "main",
    image: `registry.example.org/${name}:1.2.3`,
    ports: [{ name: "http", containerPort: 8080, protocol: "TCP" }],
    env: range(16).map((at) => ({ name: `SETTING_${at}`, value: hash(`${name}${at}`, 32) })),
    resources: { requests: { cpu: "10m", memory: "16Mi" }, limits: { memory: "256Mi" } },
    volumeMounts: volumeNames.map((each) => ({ name: each, mountPath: `/etc/${each}` })),
    livenessProbe: probe,
    readinessProbe: probe,
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
  };
  return {
    containers: [container],
    volumes: volumeNames.map((each) => ({ name: each, configMap: { name: `${name}-${each}` } })),
    restartPolicy: "Always",
    serviceAccountName: name,
    tolerations: ["not-ready", "unreachable"].map((taint) => ({
      key: `node.kubernetes.io/${taint}`,
      operator: "Exists",
      effect: "NoExecute",
      tolerationSeconds: 300,
    })),
  };
}

const volumeNames = ["configuration", "certificates", "templates"];

function podStatus(name: string, pod: string): Fields {
  const image = `registry.example.org/${name}`;
  const container = {
    name: "main",
    state: { running: { startedAt: time } },
    ready: true,
    started: true,
    restartCount: 0,
    image: `${image}:1.2.3`,
    imageID: `${image}@sha256:${hash(name, 64)}`,
    containerID: `containerd://${hash(pod, 64)}`,
  };
  const stages = ["PodReadyToStartContainers", "Initialized", "ContainersReady", "PodScheduled"];
  return {
    phase: "Running",
    conditions: [...stages, "Ready"].map(condition),
    hostIP: "10.5.0.2",
    podIP: "10.244.0.2",
    startTime: time,
    qosClass: "Burstable",
    containerStatuses: [container],
  };
}

function condition(type: string): Fields {
  return { type, status: "True", lastTransitionTime: time };
}

function managedEntry([field, value]: [string, unknown]): Fields {
  return {
    manager: field === "status" ? "kubelet" : "kube-controller-manager",
    operation: "Update",
    apiVersion: "v1",
    time,
    fieldsType: "FieldsV1",
    // Computed only for serialization, since most callers never read it.
    fieldsV1: { toJSON: () => fieldSet({ [field]: value }) },
  };
}

/** The keys of a value in the format FieldsV1. */
function fieldSet(value: unknown): Fields {
  if (typeof value !== "object" || value === null) return {};
  const entries = Object.entries(value as Record<string, Fields>).map(([key, each]) => [
    Array.isArray(value) ? `k:${JSON.stringify({ name: each["name"] ?? key })}` : `f:${key}`,
    fieldSet(each),
  ]);
  return { ".": {}, ...Object.fromEntries(entries) } as Fields;
}

function hash(text: string, length: number): string {
  return createHash("sha256").update(text).digest("hex").slice(0, length);
}

function uuid(text: string): string {
  return hash(text, 32).replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

export function range(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index);
}
