import semver from "semver";
import type { Role } from "../../provider/model/node";
import { isAtLeastMinor } from "../../provider/model/version";
import { timestampOf, type SimulatedClock } from "./clocks";
import { commitWrite, initialEtcd } from "./etcd/membership";
import { emptySchematic } from "./factory/registry";
import { type Internals, requestReconcile, setInternals } from "./internals";
import {
  bootstrapManifests,
  inventoryOf,
  withInventoryAnnotation,
} from "./kubernetes/bootstrap-manifests";
import { indexChanges } from "./kubernetes/change-index";
import { recordingStore } from "./kubernetes/recording-store";
import { createSecrets } from "./machine-configuration/render";
import { createNode } from "./node/create-node";
import { controlPlanesOf } from "./nodes";
import { type KubernetesObject, memoryObjectStore, type MemoryObjectStore } from "./object-store";
import { changeAndConverge, reconcile } from "./reconcile";
import { type Random, seededRandom } from "./seeded-random";
import type {
  Durations,
  NodeOptions,
  WorkloadOptions,
  SimulatedCluster,
  SimulatedNode,
  ClusterOptions,
} from "./types";
import { appliedBy, createdBy } from "./kubernetes/managed-fields";

/** As on a small real cluster with a mirror nearby, in milliseconds. */
export const defaultDurations: Durations = {
  pullImage: 20_000,
  install: 30_000,
  stopServices: 15_000,
  boot: 60_000,
  etcdRejoin: 10_000,
  kubeletReady: 20_000,
  // Real nodes took 55 s (npm run test:real).
  staticPodsReady: 30_000,
  kubeletRestart: 8_000,
  staticPodRestart: 12_000,
  apiServerStart: 0,
  podTermination: 3_000,
  podStart: 6_000,
  // kube-controller-manager --node-monitor-grace-period: 40 s up to Kubernetes 1.31, 50 s from 1.32.
  nodeMonitorGrace: 50_000,
};

/** The extensions of the default schematic, as the factory lists them. */
const extensions = [
  { name: "iscsi-tools", version: "v0.2.0" },
  { name: "util-linux-tools", version: "2.41.2" },
];

export const defaultClusterOptions: ClusterOptions = {
  clusterName: "demo",
  controlPlanes: 3,
  workers: 2,
  talosVersion: "1.12.0",
  kubernetesVersion: "1.34.1",
  platform: "metal",
  secureBoot: false,
  secureBootEnforced: true,
  bootloader: "systemd-boot",
  extraKernelArgs: [],
  // SHA-256 of the canonical schematic with siderolabs/iscsi-tools and siderolabs/util-linux-tools.
  schematic: {
    id: "613e1592b2da41ae5e265e8789429f22e121aab91cb4deb6bc3c0b6262961245",
    factory: "factory.talos.dev",
    extensions,
  },
  namedEndpoint: undefined,
  documents: {},
  kubernetesDigest: undefined,
  etcdImage: undefined,
  hasEtcdVolume: false,
  workloads: [{ namespace: "default", name: "web", replicas: 3, minAvailable: 2 }],
  etcdWritesBetweenPolls: 0,
  controllerLagMs: 0,
  clientAccess: { roles: ["os:admin"], validForMs: 10 * 365 * 24 * 3_600_000 },
  durations: defaultDurations,
  seed: 1,
};

/** Omitted options default to `defaultClusterOptions`. */
export type CreateClusterOptions = Partial<Omit<ClusterOptions, "durations">> & {
  readonly durations?: Partial<Durations>;
};

/** Creates a cluster in a steady state. The same options and seed produce the same cluster. */
export function createCluster(
  options: CreateClusterOptions,
  clock: SimulatedClock,
): SimulatedCluster {
  const given: ClusterOptions = {
    ...defaultClusterOptions,
    ...options,
    durations: { ...defaultDurations, ...options.durations },
  };
  const complete = { ...given, bootloader: bootloaderOf(given) };
  const random = seededRandom(complete.seed);
  const nodes = createNodes(complete, random);
  const sim = attachStore({
    options: complete,
    clock,
    random,
    nodes,
    etcd: initialEtcd(controlPlanesOf({ nodes }), random),
    log: [],
    violations: [],
    listeners: new Set(),
    faults: new Set(),
    faultsByKind: new Map(),
    fired: new Map(),
    defects: new Set(),
    schematics: schematicsOf(complete),
  });
  return sim;
}

/** v1.9.6 internal/app/machined/pkg/runtime/v1alpha1/bootloader/bootloader.go, New; v1.10.0 hack/release.toml. */
function bootloaderOf(options: ClusterOptions): ClusterOptions["bootloader"] {
  if (options.secureBoot) return "systemd-boot";
  return isAtLeastMinor(options.talosVersion, 10) ? options.bootloader : "grub";
}

/** Nodes get addresses from 10.5.0.2 upwards, control-plane nodes first. The network fits 65,000. */
function createNodes(options: ClusterOptions, random: Random): Map<string, SimulatedNode> {
  const secrets = createSecrets(random);
  const endpoint = options.namedEndpoint ?? "https://10.5.0.2:6443";
  const nodes = (options.nodes ?? namedNodes(options)).map(({ name, role, ...own }, index) => {
    const sim = { ...options, ...own };
    const address = addressOf(index + 2);
    return createNode({ sim, role, name, address, endpoint, secrets }, random);
  });
  return new Map(nodes.map((node) => [node.name, node]));
}

function namedNodes({
  clusterName,
  controlPlanes,
  workers,
}: ClusterOptions): readonly NodeOptions[] {
  const named = (count: number, role: Role, word: string) =>
    Array.from({ length: count }, (_, index) => ({
      name: `${clusterName}-${word}-${String(index + 1)}`,
      role,
    }));
  return [
    ...named(controlPlanes, "controlplane", "control-plane"),
    ...named(workers, "worker", "worker"),
  ];
}

/** The address of this host number in 10.5.0.0/16. */
function addressOf(host: number): string {
  return `10.5.${String(Math.floor(host / 256))}.${String(host % 256)}`;
}

/** Adds the Kubernetes object store with its initial objects, and runs the controllers until they converge. */
function attachStore(parts: Omit<SimulatedCluster, "kubernetes">): SimulatedCluster {
  const sim = parts as SimulatedCluster;
  const store = memoryObjectStore({
    revision: () => sim.etcd.revision,
    nextRevision: () => commitWrite(sim.etcd),
    uid: () => sim.random.uuid(),
    timestamp: () => timestampOf(sim),
  });
  Object.assign(parts, { kubernetes: recordingStore(sim, store) });
  const internals = internalsFor(sim, store);
  setInternals(sim, internals);
  countWrites(store, internals);
  changeAndConverge(sim, () => {
    // Talos skips a manifest whose object exists, such as an inline one with the name of its own.
    for (const object of initialObjects(sim))
      if (store.peek(object.kind, object.metadata.namespace, object.metadata.name) === undefined)
        store.create(object);
  });
  reconcileOnChange(sim, store);
  return sim;
}

function internalsFor(sim: SimulatedCluster, store: MemoryObjectStore): Internals {
  return {
    store,
    podReadyAt: new Map(),
    podBootIds: new Map(),
    podGoneAt: new Map(),
    writes: 0,
    changes: indexChanges(store),
    seenBy: new Map(),
    reconcile: () => {
      reconcile(sim);
    },
    operators: [],
    isInitializing: false,
    isReconcileDue: false,
    heldBoots: new Map(),
    heldMembers: new Map(),
    actor: undefined,
    pendingChanges: [],
    currentSequences: new Map(),
    stagedConfigurations: new Map(),
    snapshots: new Map(),
    etcdData: new Map(),
    uploadedSnapshots: new Map(),
    departed: new Map(),
  };
}

/** Kinds that no controller watches. An upgrade writes them constantly, for its Lease and journal. */
const unwatchedKinds: ReadonlySet<string> = new Set(["ConfigMap", "Lease"]);

function countWrites(store: MemoryObjectStore, internals: Internals): void {
  store.onChange((kind) => {
    if (!unwatchedKinds.has(kind)) internals.writes += 1;
  });
}

/** Reconciles after every change to an object, a node or etcd. */
function reconcileOnChange(sim: SimulatedCluster, store: MemoryObjectStore): void {
  store.onChange(() => {
    requestReconcile(sim);
  });
  sim.listeners.add((change) => {
    if (change.kind === "node" || change.kind === "etcd") requestReconcile(sim);
  });
}

function schematicsOf({ schematic, nodes = [] }: ClusterOptions): SimulatedCluster["schematics"] {
  const schematics: SimulatedCluster["schematics"] = new Map([[emptySchematic, []]]);
  for (const built of [schematic, ...nodes.map((node) => node.schematic)])
    if (built !== undefined) schematics.set(built.id, built.extensions);
  return schematics;
}

/** The initial Kubernetes objects, before any controller has run. */
export function initialObjects(sim: SimulatedCluster): KubernetesObject[] {
  const workloads = sim.options.workloads;
  const own = workloads.map(({ namespace }) => namespace);
  const names = ["default", "kube-system", "kube-public", "kube-node-lease", ...own];
  return [
    ...[...new Set(names)].map(namespaceObject),
    ...talosObjects(sim),
    ...workloads.flatMap(workloadObjects),
  ];
}

function namespaceObject(name: string): KubernetesObject {
  return {
    apiVersion: "v1",
    kind: "Namespace",
    metadata: { name, labels: { "kubernetes.io/metadata.name": name } },
    spec: { finalizers: ["kubernetes"] },
    status: { phase: "Active" },
  };
}

/** Since 1.13, Talos keeps an inventory of what it applies (v1.13.0 …/controllers/k8s/manifest_apply.go). */
function talosObjects(sim: SimulatedCluster): KubernetesObject[] {
  // Upgrading Talos does not apply its manifests, so a mixed cluster still has those of its oldest version.
  const [oldest] = semver.sort([...sim.nodes.values()].map(({ running }) => running.talosVersion));
  const manifests = bootstrapManifests(sim, controlPlanesOf(sim)[0], oldest);
  if (!isAtLeastMinor(sim.options.talosVersion, 13))
    return manifests.map((each) => createdBy("machined", each));
  const applied = manifests.map((each) =>
    appliedBy("talos", undefined, withInventoryAnnotation(each)),
  );
  return [...applied, inventoryOf(manifests)];
}

function workloadObjects(workload: WorkloadOptions): KubernetesObject[] {
  const { kind = "Deployment", namespace, name, replicas, minAvailable } = workload;
  const { readinessDelaySeconds: initialDelaySeconds, tolerations, node } = workload;
  const readiness =
    initialDelaySeconds === undefined ? {} : { readinessProbe: { initialDelaySeconds } };
  const labels = { app: name };
  const object: KubernetesObject = {
    apiVersion: "apps/v1",
    kind,
    metadata: { name, namespace, labels: { ...labels } },
    spec: {
      replicas,
      selector: { matchLabels: { ...labels } },
      template: {
        metadata: { labels: { ...labels } },
        spec: {
          containers: [{ name, image: "registry.k8s.io/pause:3.10", ...readiness }],
          ...(tolerations === undefined ? {} : { tolerations }),
          ...(node === undefined ? {} : { nodeSelector: { "kubernetes.io/hostname": node } }),
        },
      },
    },
  };
  if (minAvailable === undefined) return [object];
  const pdb: KubernetesObject = {
    apiVersion: "policy/v1",
    kind: "PodDisruptionBudget",
    metadata: { name, namespace },
    spec: { minAvailable, selector: { matchLabels: { ...labels } } },
  };
  return [object, pdb];
}
