import type { KubernetesObject } from "../../simulator/cluster/object-store";

/** Workloads on which a surge depends on Kubernetes' own controllers. They run on real nodes and in the simulator. */
export interface Experiment {
  readonly namespace: string;
  readonly objects: readonly KubernetesObject[];
}

type Labels = Readonly<Record<string, string>>;

interface Workload {
  readonly kind?: "Deployment" | "DaemonSet" | "StatefulSet";
  readonly labels?: Labels;
  readonly spec?: object;
  readonly pod?: object;
}

function workload(name: string, given: Workload = {}): KubernetesObject {
  const { kind = "Deployment", labels = { app: name } } = given;
  const spec = {
    terminationGracePeriodSeconds: 2,
    tolerations: [{ key: "node-role.kubernetes.io/control-plane", operator: "Exists" }],
    containers: [{ name: "main", image: "registry.k8s.io/pause:3.10" }],
    ...given.pod,
  };
  const template = { metadata: { labels }, spec };
  return {
    apiVersion: "apps/v1",
    kind,
    metadata: { name },
    spec: { selector: { matchLabels: labels }, template, ...given.spec },
  };
}

function pdb(name: string, limit: object): KubernetesObject {
  const spec = { ...limit, selector: { matchLabels: { app: name } } };
  return { apiVersion: "policy/v1", kind: "PodDisruptionBudget", metadata: { name }, spec };
}

const slowServer = {
  name: "main",
  image: "registry.k8s.io/web:1",
  readinessProbe: { httpGet: { port: 8_080 }, periodSeconds: 2, timeoutSeconds: 5 },
};

/** The selector of a DaemonSet also matches the pod of a Deployment. */
export const adoption: Experiment = {
  namespace: "surge-adoption",
  objects: [
    workload("web", { labels: { app: "web", chart: "shared" }, pod: { containers: [slowServer] } }),
    pdb("web", { minAvailable: 1 }),
    workload("agent", { kind: "DaemonSet", labels: { chart: "shared" } }),
  ],
};

/** For a rollout and a scale to zero while the pod is detached. */
export const rollout: Experiment = {
  namespace: "surge-rollout",
  objects: [
    workload("web"),
    pdb("web", { maxUnavailable: 1 }),
    {
      apiVersion: "v1",
      kind: "Service",
      metadata: { name: "web" },
      spec: { selector: { app: "web" }, ports: [{ port: 80 }] },
    },
  ],
};

const policyName = "surge-policy";
const policyHeader = {
  apiVersion: "admissionregistration.k8s.io/v1",
  metadata: { name: policyName },
};

export const policyMessage = "a running pod keeps its labels";

/** A policy admits new pods, and rejects the patch of those of `web`. */
export const refusedPatch: Experiment = {
  namespace: policyName,
  objects: [
    {
      ...policyHeader,
      kind: "ValidatingAdmissionPolicy",
      spec: {
        matchConstraints: {
          resourceRules: [
            { apiGroups: [""], apiVersions: ["v1"], operations: ["UPDATE"], resources: ["pods"] },
          ],
        },
        validations: [
          {
            expression: "oldObject.metadata.labels.all(key, key in object.metadata.labels)",
            message: policyMessage,
          },
        ],
      },
    },
    {
      ...policyHeader,
      kind: "ValidatingAdmissionPolicyBinding",
      spec: {
        policyName,
        validationActions: ["Deny"],
        matchResources: {
          namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": policyName } },
          objectSelector: { matchLabels: { app: "web" } },
        },
      },
    },
    workload("web"),
    workload("other"),
  ],
};

function onePerNode(name: string, more: object): readonly KubernetesObject[] {
  const constraint = {
    maxSkew: 1,
    topologyKey: "kubernetes.io/hostname",
    whenUnsatisfiable: "DoNotSchedule",
    labelSelector: { matchLabels: { app: name } },
    ...more,
  };
  return [
    workload(name, { spec: { replicas: 4 }, pod: { topologySpreadConstraints: [constraint] } }),
    pdb(name, { maxUnavailable: 0 }),
  ];
}

/** For four nodes. The constraint of `by-hash` no longer counts a detached pod. */
export const spread: Experiment = {
  namespace: "surge-spread",
  objects: [
    ...onePerNode("plain", {}),
    ...onePerNode("by-hash", { matchLabelKeys: ["pod-template-hash"] }),
  ],
};

const onHost = { pod: { hostNetwork: true } };
const onWorker = { pod: { hostNetwork: true, tolerations: [] } };

/** All but `plain` need a privileged namespace. */
export const privileged: Experiment = {
  namespace: "surge-privileged",
  objects: [
    workload("home", onHost),
    workload("store", { ...onHost, kind: "StatefulSet", spec: { serviceName: "store" } }),
    workload("agent", { ...onWorker, kind: "DaemonSet" }),
    workload("plain"),
  ],
};
