import { internalsOf } from "../internals";
import type { PodTemplate } from "../kubernetes/pods";
import {
  type Condition,
  isActive,
  isFinished,
  mayMove,
  nodeNameOf,
} from "../kubernetes/read-objects";
import { claimsOf, placementMismatch, reachesVolumes } from "../kubernetes/schedule";
import { joinWorker, leaveCluster } from "../node/join-and-leave";
import type { KubernetesObject } from "../object-store";
import { actAs } from "../record";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { clusterScopedDefinition, installObjects, pauseImage } from "./install-objects";
import {
  addController,
  applyObject,
  isAnyRunning,
  pdbObject,
  workloadObject,
} from "./stateful-operators";

export interface AutoscalerOptions {
  /** How long a worker must be empty before it is removed. 600 for Cluster Autoscaler, 15 for Karpenter. */
  readonly delaySeconds?: number;
  /** 2 by default. */
  readonly minWorkers?: number;
  /** Defaults to the initial number of workers, so it only replaces those that it removed. */
  readonly maxWorkers?: number;
}

const namespace = "kube-system";
const controlPlane = "node-role.kubernetes.io/control-plane";

/** Keeps the autoscaler on a node that it never removes. */
const onControlPlane = {
  nodeSelector: { [controlPlane]: "" },
  tolerations: [{ key: controlPlane, operator: "Exists" }],
};

/** kubernetes/autoscaler: cluster-autoscaler/core/scaledown/eligibility/eligibility.go. */
export function installClusterAutoscaler(
  sim: SimulatedCluster,
  options: AutoscalerOptions = {},
): void {
  const name = "cluster-autoscaler";
  const image = "registry.k8s.io/autoscaling/cluster-autoscaler:v1.34.0";
  installObjects(sim, [
    workloadObject("Deployment", { namespace, name, image, pod: onControlPlane }),
    {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { namespace, name: `${name}-status` },
      data: { status: "autoscalerStatus: Running" },
    },
  ]);
  const optOut = "cluster-autoscaler.kubernetes.io/scale-down-disabled";
  runAutoscaler(sim, { name, optOut, delaySeconds: 600, ...options });
}

const karpenterApi = "karpenter.sh/v1";

/**
 * Karpenter removes an empty node once it has validated that decision, cordoned or not (kubernetes-sigs/karpenter:
 * pkg/controllers/disruption/emptiness.go; replicas and PDB: aws/karpenter-provider-aws, charts/karpenter/values.yaml).
 */
export function installKarpenter(sim: SimulatedCluster, options: AutoscalerOptions = {}): void {
  const name = "karpenter";
  const image = "public.ecr.aws/karpenter/controller:1.8.0";
  const replicas = Math.min(2, sim.options.controlPlanes);
  const disruption = { consolidationPolicy: "WhenEmpty", consolidateAfter: "0s" };
  addController(sim, () => {
    registerNodes(sim);
  });
  installObjects(sim, [
    ...["NodePool", "NodeClaim"].map((kind) => clusterScopedDefinition(karpenterApi, kind)),
    {
      apiVersion: karpenterApi,
      kind: "NodePool",
      metadata: { name: "default" },
      spec: { disruption },
    },
    workloadObject("Deployment", { namespace, name, image, replicas, pod: onControlPlane }),
    pdbObject({ namespace, name }, { maxUnavailable: 1, selector: { matchLabels: { app: name } } }),
  ]);
  runAutoscaler(sim, {
    name,
    optOut: "karpenter.sh/do-not-disrupt",
    delaySeconds: 15,
    ...options,
  });
}

/** Each worker has Karpenter's labels and a NodeClaim. */
function registerNodes(sim: SimulatedCluster): void {
  const { store } = internalsOf(sim);
  const pool = { "karpenter.sh/nodepool": "default" };
  for (const { metadata } of store.peekAll("NodeClaim"))
    if (!sim.nodes.has(metadata.name)) store.delete("NodeClaim", undefined, metadata.name);
  for (const { name } of workersOf(sim)) {
    const node = store.peek("Node", undefined, name);
    if (node === undefined || node.metadata.labels?.["karpenter.sh/nodepool"] !== undefined)
      continue;
    const state = { "karpenter.sh/registered": "true", "karpenter.sh/initialized": "true" };
    const labels = { ...node.metadata.labels, ...pool, ...state };
    store.write({ ...node, metadata: { ...node.metadata, labels } });
    const metadata = { name, labels: pool };
    applyObject(sim, {
      apiVersion: karpenterApi,
      kind: "NodeClaim",
      metadata,
      status: { nodeName: name },
    });
  }
}

function workersOf({ nodes }: SimulatedCluster): SimulatedNode[] {
  return [...nodes.values()].filter(({ role }) => role === "worker");
}

interface Autoscaler extends AutoscalerOptions {
  /** Name of its Deployment, and the actor in the log. */
  readonly name: string;
  /** The Node annotation that prevents removal. */
  readonly optOut: string;
  readonly delaySeconds: number;
}

/** From a pending pod until a new worker is Ready, in milliseconds. */
const provisionMs = 90_000;

function runAutoscaler(sim: SimulatedCluster, autoscaler: Autoscaler): void {
  const { name, optOut, delaySeconds, minWorkers = 2 } = autoscaler;
  const { store } = internalsOf(sim);
  installLoad(sim);
  const scaleUp = scalingUp(sim, autoscaler);
  const emptySince = new WeakMap<SimulatedNode, number>();
  addController(sim, (requeueAt) => {
    const isRunning = isAnyRunning(sim, namespace, ["app", name]);
    const pods = store.peekAll("Pod").filter((pod) => mayMove(pod) && !isFinished(pod));
    if (isRunning) scaleUp(pods);
    for (const worker of workersOf(sim)) {
      const node = store.peek("Node", undefined, worker.name);
      const isKept = node === undefined || node.metadata.annotations?.[optOut] === "true";
      if (!isRunning || isKept || pods.some((pod) => needs(sim, pod, node))) {
        emptySince.delete(worker);
        continue;
      }
      if (workersOf(sim).length <= minWorkers) continue;
      const since = emptySince.get(worker) ?? sim.clock.now();
      emptySince.set(worker, since);
      if (sim.clock.now() < since + delaySeconds * 1000) requeueAt(since + delaySeconds * 1000);
      else
        actAs(sim, name, () => {
          leaveCluster(sim, worker);
        });
    }
  });
}

/** One pod per worker: an autoscaled cluster at rest has no empty node. */
function installLoad(sim: SimulatedCluster): void {
  const containers = [{ name: "api", image: pauseImage, resources: { requests: { cpu: "1" } } }];
  const api = { namespace: "api", name: "api", image: pauseImage, pod: { containers } };
  installObjects(sim, [workloadObject("Deployment", { ...api, replicas: workersOf(sim).length })]);
}

/** Whether the pod runs on the node, or is pending and may run there once there is room. */
function needs(sim: SimulatedCluster, pod: KubernetesObject, node: KubernetesObject): boolean {
  const bound = nodeNameOf(pod);
  if (bound !== undefined) return bound === node.metadata.name;
  const spec = pod.spec as PodTemplate["spec"];
  const claims = { namespace: pod.metadata.namespace ?? "default", names: claimsOf(spec) };
  return (
    placementMismatch(spec, node) === undefined && reachesVolumes(sim, claims, node.metadata.name)
  );
}

/** Adds one worker at a time, at most one per pod. It copies the most recently booted worker. */
function scalingUp(
  sim: SimulatedCluster,
  autoscaler: Autoscaler,
): (pods: readonly KubernetesObject[]) => void {
  const { name, maxWorkers = workersOf(sim).length } = autoscaler;
  const served = new Set<string | undefined>();
  let isProvisioning = false;
  return (pods) => {
    if (isProvisioning || workersOf(sim).length >= maxWorkers) return;
    const pod = pods.find((each) => lacksCapacity(each) && !served.has(each.metadata.uid));
    if (pod === undefined) return;
    served.add(pod.metadata.uid);
    isProvisioning = true;
    sim.clock.after(provisionMs, () => {
      isProvisioning = false;
      const [model] = workersOf(sim).sort((left, right) => right.lastUpAt - left.lastUpAt);
      const added = `${sim.options.clusterName}-scaled-${String(served.size)}`;
      actAs(sim, name, () => joinWorker(sim, added, model));
    });
  };
}

function lacksCapacity(pod: KubernetesObject): boolean {
  if (nodeNameOf(pod) !== undefined || !isActive(pod)) return false;
  const { conditions = [] } = (pod.status ?? {}) as { conditions?: readonly Condition[] };
  return conditions.some(({ message = "" }) =>
    /Insufficient|anti-affinity|free ports/.test(message),
  );
}
