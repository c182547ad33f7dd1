import { memberOf } from "../etcd/membership";
import { internalsOf } from "../internals";
import { placeDeployment } from "../kubernetes/deployments";
import { isSchedulable } from "../kubernetes/read-objects";
import type { KubernetesObject } from "../object-store";
import { changeAtOnce } from "../reconcile";
import type { World, WorldEtcdMember, WorldNode } from "../types";
import { WorldError } from "../cluster-error";
import type { DefectOf } from "./defect";
import { crashingPlugin } from "./seen-defects";

export function plantBudget(world: World, { node }: DefectOf<"budget-without-disruptions">): Lift {
  const name = `guarded-${node}`;
  const lifts = [
    plantObjects(world, [budget({ name, app: name, minAvailable: 1 })]),
    plantOn(world, node, deployment({ name })),
  ];
  return inReverse(lifts);
}

/** A budget for the pods of the Deployment `app`. */
function budget({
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

function plantOn(world: World, node: string, wanted: KubernetesObject): Lift {
  const place = nodeOf(world, node);
  changeAtOnce(world, () => {
    placeDeployment(world, wanted, place);
  });
  return () => {
    changeAtOnce(world, () => {
      removeWithPods(world, wanted);
    });
  };
}

function inReverse(lifts: readonly Lift[]): Lift {
  return () => {
    for (const lift of lifts.toReversed()) lift();
  };
}

export function plantTwoBudgets(world: World, { node }: DefectOf<"two-budgets">): Lift {
  const app = `twice-guarded-${node}`;
  const budgets = [app, `${app}-again`].map((name) => budget({ name, app, minAvailable: 0 }));
  const lifts = [plantObjects(world, budgets), plantOn(world, node, deployment({ name: app }))];
  return inReverse(lifts);
}

export function plantBarePod(world: World, { node }: DefectOf<"bare-pod">): Lift {
  return plantObjects(world, [barePod(`bare-${node}`, nodeOf(world, node))]);
}

export function plantLocalVolume(world: World, { node }: DefectOf<"local-volume">): Lift {
  const name = `local-data-${node}`;
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: name } }];
  const lifts = [
    plantObjects(world, localVolume(name, nodeOf(world, node).name)),
    plantOn(world, node, deployment({ name, pod: { volumes } })),
  ];
  return inReverse(lifts);
}

export function plantLongGracePeriod(
  world: World,
  { node, seconds }: DefectOf<"long-grace-period">,
): Lift {
  const pod = { terminationGracePeriodSeconds: seconds };
  return plantOn(world, node, deployment({ name: `slow-to-end-${node}`, pod }));
}

/** As many replicas as there are nodes for workloads, each with more than half of a node. */
export function plantFullNodes(world: World): Lift {
  const nodes = nodesForWorkloads(world);
  // Allocatable are 3950m on every node, and less than 1000m of that is taken by what every world runs.
  const requests = { cpu: "2200m", memory: "256Mi" };
  return plantObjects(world, [deployment({ name: "greedy", replicas: nodes.length, requests })]);
}

function nodesForWorkloads(world: World): KubernetesObject[] {
  return world.kubernetes
    .list("Node")
    .filter(isSchedulable)
    .filter(({ spec }) => {
      const { taints } = (spec ?? {}) as { taints?: readonly object[] };
      return world.options.workers === 0 || (taints ?? []).length === 0;
    });
}

export function plantPinnedPod(world: World, { node }: DefectOf<"pinned-to-node">): Lift {
  const { name } = nodeOf(world, node);
  const pod = { nodeSelector: { "kubernetes.io/hostname": name } };
  return plantOn(world, node, deployment({ name: `pinned-${node}`, pod }));
}

export function plantLastReplicas(world: World, { node }: DefectOf<"last-replicas">): Lift {
  return inReverse(
    ["ledger", "mailer"].map((name) =>
      plantOn(world, node, deployment({ name: `${name}-${node}` })),
    ),
  );
}

export function plantPlugin(world: World): Lift {
  return plantObjects(world, [daemonSet(crashingPlugin)]);
}

const pause = "registry.k8s.io/pause:3.10";

/** A DaemonSet in namespace `kube-system`. */
function daemonSet(name: string): KubernetesObject {
  const labels = { app: name };
  return {
    apiVersion: "apps/v1",
    kind: "DaemonSet",
    metadata: { name, namespace: "kube-system", labels: { ...labels } },
    spec: {
      selector: { matchLabels: { ...labels } },
      template: {
        metadata: { labels },
        spec: { containers: [{ name, image: pause }], tolerations: [{ operator: "Exists" }] },
      },
    },
  };
}

interface WorkloadShape {
  readonly name: string;
  readonly replicas?: number;
  readonly image?: string;
  readonly requests?: Readonly<Record<string, string>>;
  /** More of the pod's spec. */
  readonly pod?: Readonly<Record<string, unknown>>;
}

/** A Deployment of one replica in namespace `default`, unless the shape says otherwise. */
export function deployment(shape: WorkloadShape): KubernetesObject {
  const { name, replicas = 1, image = pause, requests, pod } = shape;
  const labels = { app: name };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name, namespace: "default", labels: { ...labels } },
    spec: {
      replicas,
      selector: { matchLabels: { ...labels } },
      template: {
        metadata: { labels: { ...labels } },
        spec: {
          ...pod,
          containers: [
            { name, image, ...(requests === undefined ? {} : { resources: { requests } }) },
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

/** Takes a planted defect back. */
export type Lift = () => void;

/** Puts objects into Kubernetes as if they had been there for a while; the log says nothing of it. */
export function plantObjects(world: World, objects: readonly KubernetesObject[]): Lift {
  const { store } = internalsOf(world);
  changeAtOnce(world, () => {
    for (const object of objects) store.create(object);
  });
  return () => {
    changeAtOnce(world, () => {
      for (const object of objects) removeWithPods(world, object);
    });
  };
}

/** Changes a copy in place. */
type Change = (object: KubernetesObject) => void;

/** Changes an object as if it had been so for a while; lifting changes back what is still there. */
export function plantChange(
  world: World,
  which: { readonly kind: string; readonly namespace?: string; readonly name: string },
  change: { readonly make: Change; readonly undo: Change },
): Lift {
  const apply = (make: Change): void => {
    const { store } = internalsOf(world);
    const object = store.get(which.kind, which.namespace, which.name);
    if (object === undefined) return;
    make(object);
    changeAtOnce(world, () => {
      store.update(object);
    });
  };
  apply(change.make);
  return () => {
    apply(change.undo);
  };
}

/** What belongs to an object goes with it at once, instead of in its own time. */
export function removeWithPods(world: World, { kind, metadata }: KubernetesObject): void {
  const { store } = internalsOf(world);
  const removed = store.delete(kind, metadata.namespace, metadata.name);
  if (removed === undefined) return;
  const owned = ["ReplicaSet", "Pod"]
    .flatMap((dependent) => store.peekAll(dependent, metadata.namespace))
    .filter(({ metadata: { ownerReferences } }) =>
      ownerReferences?.some(({ uid }) => uid === removed.metadata.uid),
    );
  for (const object of owned) removeWithPods(world, object);
}

/** The node on which a defect is planted. @throws WorldError `not-found`. */
export function nodeOf(world: World, name: string): WorldNode {
  const node = world.nodes.get(name);
  if (node !== undefined) return node;
  throw new WorldError("not-found", `node ${name} does not exist`);
}

/** The etcd member on which a defect is planted. @throws WorldError `not-found` for a node without one. */
export function memberOn(world: World, name: string): WorldEtcdMember {
  const member = memberOf(world, nodeOf(world, name).name);
  if (member !== undefined) return member;
  throw new WorldError("not-found", `node ${name} has no etcd member`);
}
