import type { Plan, UpgradeKubernetes, UpgradeNode } from "../../provider/model/plan";
import type { Request } from "../../provider/model/request";
import type { ClusterSnapshot } from "../../provider/model/snapshot";
import type { PdbFacts } from "../../provider/ports";
import type {
  AccessFacts,
  DeprecatedCalls,
  ManifestFacts,
  ObjectReference,
  PlacedPodFacts,
  VolumeFacts,
} from "../../provider/ports/inspection";
import type { NodeCapacityFacts, PersistentVolumeFacts } from "../../provider/ports/scheduling";
import type { PreflightInput, PreflightPorts } from "../../provider/preflight/facts";
import { buildPdbFacts } from "../unit/provider/run/pods";
import { buildRequest } from "./request-builder";
import { buildSnapshot } from "./snapshot-builder";
import { readsFrom } from "./pods";

/** The current time in all preflight tests, in milliseconds since 1970. */
export const now = 1_800_000_000_000;

export const gibibyte = 1024 ** 3;
export const mebibyte = 1024 ** 2;

/** Everything that preflight checks can read from a cluster, as plain values. */
export interface PreflightCluster {
  readonly snapshot: ClusterSnapshot;
  readonly plan: Plan;
  readonly request: Request;
  readonly access: AccessFacts;
  readonly pdbs: readonly PdbFacts[];
  readonly pods: readonly PlacedPodFacts[];
  readonly capacities: readonly NodeCapacityFacts[];
  readonly persistentVolumes: readonly PersistentVolumeFacts[];
  readonly renewals: readonly { readonly node: string; readonly renewedAt: number }[];
  readonly deprecatedCalls: readonly DeprecatedCalls[];
  readonly customResources: readonly string[];
  /** Missing permissions of the user, as `verb resource`. */
  readonly denied: readonly string[];
  /** Volumes of every node. */
  readonly volumes: readonly VolumeFacts[];
  readonly manifests: readonly ManifestFacts[];
  /** Live objects by `kind namespace/name`. */
  readonly objects: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  /** Why a manifest is rejected, by the same name. */
  readonly refusals?: Readonly<Record<string, string>>;
  /** The error of talosctl for every machine configuration. */
  readonly validationError: string | undefined;
}

/** Three control-plane nodes and two workers, all healthy, to be upgraded to Talos 1.13.0 and Kubernetes 1.35.1. */
export function healthyCluster(changes: Partial<PreflightCluster> = {}): PreflightCluster {
  const snapshot = changes.snapshot ?? buildSnapshot();
  const names = snapshot.nodes.map(({ name }) => name);
  return {
    snapshot,
    plan: buildPlan(snapshot),
    request: buildRequest(),
    access: { roles: ["os:admin"], expiresAt: now + 300 * 24 * 3_600_000 },
    pdbs: [buildPdbFacts({ disruptionsAllowed: 1 })],
    pods: [
      buildPlacedPod("web-1", { node: "demo-worker-1" }),
      buildPlacedPod("web-2", { node: "demo-worker-2" }),
    ],
    capacities: names.map((node) => buildCapacity(node)),
    persistentVolumes: [],
    renewals: names.map((node, index) => ({ node, renewedAt: now - 1_000 * index })),
    deprecatedCalls: [],
    customResources: ["ciliumnodes.cilium.io"],
    denied: [],
    volumes: [
      { label: "EFI", sizeBytes: 2_101 * mebibyte },
      { label: "EPHEMERAL", sizeBytes: 40 * gibibyte },
    ],
    manifests: [coreDns],
    objects: { "Deployment kube-system/coredns": coreDns.object },
    validationError: undefined,
    ...changes,
  };
}

/** A pod of a workload with two replicas and small resource requests. */
export function buildPlacedPod(name: string, facts: Partial<PlacedPodFacts> = {}): PlacedPodFacts {
  return {
    namespace: "default",
    name,
    uid: `${name}-uid`,
    node: "demo-worker-1",
    labels: {},
    images: ["registry.example.org/web:v1"],
    phase: "Running",
    ready: true,
    isMirror: false,
    controller: { kind: "ReplicaSet", name: "web" },
    containers: [],
    hasLocalData: false,
    terminating: false,
    finalizers: [],
    toleratesCordon: false,
    requests: { cpuMillis: 100, memoryBytes: 64 * mebibyte },
    gracePeriodSeconds: 30,
    claims: [],
    nodeSelector: {},
    ...facts,
  };
}

/** A node with 4 CPUs and 8 GiB. Control-plane nodes have their taint. */
export function buildCapacity(
  node: string,
  facts: Partial<NodeCapacityFacts> = {},
): NodeCapacityFacts {
  return {
    node,
    allocatable: { cpuMillis: 3_950, memoryBytes: 7 * gibibyte },
    labels: { "kubernetes.io/hostname": node },
    annotations: {},
    unschedulable: false,
    taints: node.includes("control-plane")
      ? [{ key: "node-role.kubernetes.io/control-plane", effect: "NoSchedule" }]
      : [],
    ...facts,
  };
}

/** A plan with Kubernetes first, then every node. */
export function buildPlan(snapshot: ClusterSnapshot, facts: Partial<Plan> = {}): Plan {
  const kubernetes: UpgradeKubernetes = {
    kind: "upgrade-kubernetes",
    from: "1.34.1",
    to: "1.35.1",
    prune: false,
  };
  const nodes = snapshot.nodes.map(
    ({ name, address, role, talosVersion, schematic }): UpgradeNode => ({
      kind: role === "controlplane" ? "upgrade-control-plane-node" : "upgrade-worker",
      node: name,
      address,
      from: talosVersion,
      to: "1.13.0",
      image: `factory.talos.dev/metal-installer/${schematic?.id ?? ""}:v1.13.0`,
      legacy: false,
    }),
  );
  return { changes: [kubernetes, ...nodes], hops: [], hazards: [], lines: [], ...facts };
}

/**
 * One of the manifests that Talos installs (v1.13.0
 * internal/app/machined/pkg/controllers/k8s/internal/k8stemplates/coredns.go).
 */
export const coreDns: ManifestFacts = {
  apiVersion: "apps/v1",
  kind: "Deployment",
  namespace: "kube-system",
  name: "coredns",
  object: {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name: "coredns", namespace: "kube-system", labels: { "k8s-app": "kube-dns" } },
    spec: {
      replicas: 2,
      template: {
        spec: {
          containers: [
            {
              name: "coredns",
              image: "registry.k8s.io/coredns/coredns:v1.13.1",
              resources: { requests: { cpu: "100m", memory: "70Mi" } },
            },
          ],
        },
      },
    },
  },
};

/** The input of the preflight checks for this cluster. */
export function inputOf(
  cluster: PreflightCluster,
  changes: Partial<PreflightInput> = {},
): PreflightInput {
  const { snapshot, plan, request } = cluster;
  return {
    snapshot,
    plan,
    request,
    ports: portsOf(cluster),
    validate: () => Promise.resolve(cluster.validationError),
    estimatedMs: 3_600_000,
    ...changes,
  };
}

/** Ports that read this cluster. */
export function portsOf(cluster: PreflightCluster): PreflightPorts {
  return {
    talos: {
      machineConfiguration: () => Promise.resolve("machine: {}\n"),
      bootedWithUpgradeTag: () => Promise.resolve(false),
      volumes: () => Promise.resolve(cluster.volumes),
      persistentConfiguration: () => Promise.resolve(undefined),
      diagnostics: () => Promise.resolve([]),
      manifests: () => Promise.resolve(cluster.manifests),
      access: () => cluster.access,
    },
    kubernetes: {
      pdbs: () => Promise.resolve(cluster.pdbs),
      ...readsFrom(() => Promise.resolve(undefined)),
      pods: () => Promise.resolve(cluster.pods),
      capacities: () => Promise.resolve(cluster.capacities),
      persistentVolumes: () => Promise.resolve(cluster.persistentVolumes),
      nodeLeases: () => Promise.resolve(cluster.renewals),
      deprecatedCalls: () => Promise.resolve(cluster.deprecatedCalls),
      dryRunDetachment: () => Promise.resolve(undefined),
      featureStages: () => Promise.resolve([]),
      customResources: () => Promise.resolve(cluster.customResources),
      permits: ({ verb, resource }) =>
        Promise.resolve(!cluster.denied.includes(`${verb} ${resource}`)),
      object: (reference) => Promise.resolve(cluster.objects[keyOf(reference)]),
      refusal: (manifest) => Promise.resolve(cluster.refusals?.[keyOf(manifest)]),
    },
    clock: { now: () => now, sleep: () => Promise.resolve() },
  };
}

function keyOf({ kind, namespace, name }: ObjectReference): string {
  return `${kind} ${namespace}/${name}`;
}
