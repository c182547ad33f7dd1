import { memberOf } from "../etcd/membership";
import { internalsOf } from "../internals";
import { placeDeployment } from "../kubernetes/deployments";
import { isSchedulable } from "../kubernetes/read-objects";
import type { KubernetesObject } from "../object-store";
import { changeAndConverge } from "../reconcile";
import type { SimulatedCluster, SimulatedEtcdMember, SimulatedNode } from "../types";
import { ClusterError } from "../cluster-error";
import type { DefectOf } from "./defect";
import { crashingPlugin } from "./passive-defects";
import { updatedBy } from "../kubernetes/managed-fields";

export function injectBlockingPdb(
  sim: SimulatedCluster,
  { node }: DefectOf<"budget-without-disruptions">,
): ClearDefect {
  const name = `guarded-${node}`;
  const clears = [
    injectObjects(sim, [pdb({ name, app: name, minAvailable: 1 })]),
    deployOn(sim, node, deployment({ name })),
  ];
  return inReverse(clears);
}

/** A PDB for the pods of the Deployment `app`. */
function pdb({
  name,
  app,
  minAvailable,
}: {
  readonly name: string;
  readonly app: string;
  readonly minAvailable: number;
}): KubernetesObject {
  return {
    apiVersion: "policy/v1",
    kind: "PodDisruptionBudget",
    metadata: { name, namespace: "default" },
    spec: { minAvailable, selector: { matchLabels: { app } } },
  };
}

function deployOn(sim: SimulatedCluster, node: string, wanted: KubernetesObject): ClearDefect {
  const target = nodeOf(sim, node);
  changeAndConverge(sim, () => {
    placeDeployment(sim, wanted, target);
  });
  return () => {
    changeAndConverge(sim, () => {
      removeWithPods(sim, wanted);
    });
  };
}

function inReverse(clears: readonly ClearDefect[]): ClearDefect {
  return () => {
    for (const clear of clears.toReversed()) clear();
  };
}

export function injectOverlappingPdbs(
  sim: SimulatedCluster,
  { node }: DefectOf<"two-budgets">,
): ClearDefect {
  const app = `twice-guarded-${node}`;
  const pdbs = [app, `${app}-again`].map((name) => pdb({ name, app, minAvailable: 0 }));
  const clears = [injectObjects(sim, pdbs), deployOn(sim, node, deployment({ name: app }))];
  return inReverse(clears);
}

export function injectBarePod(sim: SimulatedCluster, { node }: DefectOf<"bare-pod">): ClearDefect {
  return injectObjects(sim, [barePod(`bare-${node}`, nodeOf(sim, node))]);
}

export function injectLocalVolume(
  sim: SimulatedCluster,
  { node }: DefectOf<"local-volume">,
): ClearDefect {
  const name = `local-data-${node}`;
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: name } }];
  const clears = [
    injectObjects(sim, localVolume(name, nodeOf(sim, node).name)),
    deployOn(sim, node, deployment({ name, pod: { volumes } })),
  ];
  return inReverse(clears);
}

export function injectDataOnNode(
  sim: SimulatedCluster,
  { node, volume }: DefectOf<"data-on-node">,
): ClearDefect {
  const source = volume === "emptyDir" ? {} : { path: "/var/mnt/dashboards" };
  return deployOn(
    sim,
    node,
    deployment({
      name: `dashboards-${node}`,
      podLabels: { "app.kubernetes.io/name": "grafana" },
      pod: { volumes: [{ name: "storage", [volume]: source }] },
      volumeMounts: [{ name: "storage", mountPath: "/var/lib/grafana" }],
    }),
  );
}

export function injectLongGracePeriod(
  sim: SimulatedCluster,
  { node, seconds }: DefectOf<"long-grace-period">,
): ClearDefect {
  const pod = { terminationGracePeriodSeconds: seconds };
  return deployOn(sim, node, deployment({ name: `slow-to-end-${node}`, pod }));
}

/** One replica per schedulable node, each requesting more than half of a node. */
export function injectFullNodes(sim: SimulatedCluster): ClearDefect {
  const nodes = nodesForWorkloads(sim);
  // Every node has 3950m allocatable, and the default pods request less than 1000m.
  const requests = { cpu: "2200m", memory: "256Mi" };
  return injectObjects(sim, [deployment({ name: "greedy", replicas: nodes.length, requests })]);
}

function nodesForWorkloads(sim: SimulatedCluster): KubernetesObject[] {
  return sim.kubernetes
    .list("Node")
    .filter(isSchedulable)
    .filter(({ spec }) => {
      const { taints } = (spec ?? {}) as { taints?: readonly object[] };
      return sim.options.workers === 0 || (taints ?? []).length === 0;
    });
}

export function injectPinnedPod(
  sim: SimulatedCluster,
  { node }: DefectOf<"pinned-to-node">,
): ClearDefect {
  const { name } = nodeOf(sim, node);
  const pod = { nodeSelector: { "kubernetes.io/hostname": name } };
  return deployOn(sim, node, deployment({ name: `pinned-${node}`, pod }));
}

export function injectLastReplicas(
  sim: SimulatedCluster,
  { node }: DefectOf<"last-replicas">,
): ClearDefect {
  return inReverse(
    ["ledger", "mailer"].map((name) =>
      deployOn(sim, node, deployment({ name: `${name}-${node}` })),
    ),
  );
}

export function injectPlugin(sim: SimulatedCluster): ClearDefect {
  return injectObjects(sim, [daemonSet(crashingPlugin)]);
}

const pause = "registry.k8s.io/pause:3.10";

/** A DaemonSet in namespace `kube-system`. */
export function daemonSet(name: string, container: object = {}): KubernetesObject {
  const labels = { app: name };
  return {
    apiVersion: "apps/v1",
    kind: "DaemonSet",
    metadata: { name, namespace: "kube-system", labels: { ...labels } },
    spec: {
      selector: { matchLabels: { ...labels } },
      template: {
        metadata: { labels },
        spec: {
          containers: [{ name, image: pause, ...container }],
          tolerations: [{ operator: "Exists" }],
        },
      },
    },
  };
}

/** Gives every node a pod through which a run can check its pod network. */
export function networkProbe(): KubernetesObject {
  return daemonSet("network-probe", { readinessProbe: { httpGet: { port: 8080 } } });
}

interface WorkloadShape {
  readonly podLabels?: Readonly<Record<string, string>>;
  readonly volumeMounts?: readonly object[];
  readonly name: string;
  readonly replicas?: number;
  readonly image?: string;
  readonly requests?: Readonly<Record<string, string>>;
  /** Additional fields of the pod spec. */
  readonly pod?: Readonly<Record<string, unknown>>;
}

/** A Deployment in namespace `default`, with one replica by default. */
export function deployment(shape: WorkloadShape): KubernetesObject {
  const { name, replicas = 1, image = pause, requests, pod, podLabels, volumeMounts } = shape;
  const labels = { app: name };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name, namespace: "default", labels: { ...labels } },
    spec: {
      replicas,
      selector: { matchLabels: { ...labels } },
      template: {
        metadata: { labels: { ...labels, ...podLabels } },
        spec: {
          ...pod,
          containers: [
            {
              name,
              image,
              ...(requests === undefined ? {} : { resources: { requests } }),
              ...(volumeMounts && { volumeMounts }),
            },
          ],
        },
      },
    },
  };
}

/** A pod without an owner. */
export function barePod(name: string, node: { name: string; address: string }): KubernetesObject {
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name, namespace: "default", labels: { app: name } },
    spec: {
      containers: [{ name, image: pause }],
      nodeName: node.name,
      terminationGracePeriodSeconds: 30,
    },
    status: { phase: "Pending", conditions: [], hostIP: node.address },
  };
}

/** A volume on a node's own disk, and the claim that is bound to it. */
export function localVolume(name: string, node: string): KubernetesObject[] {
  const size = { storage: "10Gi" };
  const volume = {
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: { name },
    spec: {
      accessModes: ["ReadWriteOnce"],
      capacity: size,
      claimRef: { apiVersion: "v1", kind: "PersistentVolumeClaim", namespace: "default", name },
      local: { path: `/var/mnt/${name}` },
      nodeAffinity: {
        required: {
          nodeSelectorTerms: [
            {
              matchExpressions: [{ key: "kubernetes.io/hostname", operator: "In", values: [node] }],
            },
          ],
        },
      },
      persistentVolumeReclaimPolicy: "Retain",
      storageClassName: "local",
    },
    status: { phase: "Bound" },
  };
  const claim = {
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: { name, namespace: "default" },
    spec: {
      accessModes: ["ReadWriteOnce"],
      resources: { requests: size },
      storageClassName: "local",
      volumeName: name,
    },
    status: { phase: "Bound", capacity: size },
  };
  return [volume, claim];
}

/** Removes an injected defect. */
export type ClearDefect = () => void;

/** Creates objects as if they had existed for a while. This is not logged. */
export function injectObjects(
  sim: SimulatedCluster,
  objects: readonly KubernetesObject[],
): ClearDefect {
  const { store } = internalsOf(sim);
  changeAndConverge(sim, () => {
    for (const object of objects) store.create(object);
  });
  return () => {
    changeAndConverge(sim, () => {
      for (const object of objects) removeWithPods(sim, object);
    });
  };
}

/** Mutates a copy of the object. */
type Change = (object: KubernetesObject) => void;

/** Changes an object without logging it. Clearing reverts the change if the object still exists. */
export function injectChange(
  sim: SimulatedCluster,
  which: { readonly kind: string; readonly namespace?: string; readonly name: string },
  change: { readonly make: Change; readonly undo: Change },
): ClearDefect {
  const apply = (make: Change): void => {
    const { store } = internalsOf(sim);
    const object = store.get(which.kind, which.namespace, which.name);
    if (object === undefined) return;
    const before = structuredClone(object);
    make(object);
    changeAndConverge(sim, () => {
      store.update(updatedBy("kubectl-edit", before, object));
    });
  };
  apply(change.make);
  return () => {
    apply(change.undo);
  };
}

/** Deletes an object and its dependents immediately, without waiting for garbage collection. */
export function removeWithPods(sim: SimulatedCluster, { kind, metadata }: KubernetesObject): void {
  const { store } = internalsOf(sim);
  const removed = store.delete(kind, metadata.namespace, metadata.name);
  if (removed === undefined) return;
  const owned = ["ReplicaSet", "Pod"]
    .flatMap((dependent) => store.peekAll(dependent, metadata.namespace))
    .filter(({ metadata: { ownerReferences } }) =>
      ownerReferences?.some(({ uid }) => uid === removed.metadata.uid),
    );
  for (const object of owned) removeWithPods(sim, object);
}

/** @throws ClusterError `not-found` if there is no such node. */
export function nodeOf(sim: SimulatedCluster, name: string | undefined): SimulatedNode {
  if (name === undefined) throw new ClusterError("not-found", "this defect needs node=<name>");
  const node = sim.nodes.get(name);
  if (node !== undefined) return node;
  throw new ClusterError("not-found", `node ${name} does not exist`);
}

/** @throws ClusterError `not-found` if the node has no etcd member. */
export function memberOn(sim: SimulatedCluster, name: string): SimulatedEtcdMember {
  const member = memberOf(sim, nodeOf(sim, name).name);
  if (member !== undefined) return member;
  throw new ClusterError("not-found", `node ${name} has no etcd member`);
}
