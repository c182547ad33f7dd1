import { fieldsOf } from "../../../provider/model/fields";
import { internalsOf } from "../../../simulator/cluster/internals";
import {
  controllerOf,
  isActive,
  isPodReady,
  nodeNameOf,
} from "../../../simulator/cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { addOperator } from "../../../simulator/cluster/reconcile";
import type { SimulatedCluster } from "../../../simulator/cluster/types";

/** The seconds in which a workload had no ready pod, summed over all workloads. */
export interface Outage {
  /** While the injected fault could explain it. */
  readonly faultSeconds: number;
  /** At any other time: the cost of drains and reboots. */
  readonly otherSeconds: number;
}

export interface Workload {
  readonly kind: string;
  readonly namespace: string | undefined;
  readonly name: string;
}

/** Starts measuring. Returns a function that reports the outage so far. */
export function trackOutage(
  sim: SimulatedCluster,
  isFaulty: (workload: Workload) => boolean,
): () => Outage {
  const findUnavailable = watchWorkloads(sim);
  const totalMs = { fault: 0, other: 0 };
  let unavailable = { fault: 0, other: 0 };
  let since = sim.clock.now();
  const update = (): void => {
    const elapsedMs = sim.clock.now() - since;
    totalMs.fault += unavailable.fault * elapsedMs;
    totalMs.other += unavailable.other * elapsedMs;
    since = sim.clock.now();
    const workloads = findUnavailable();
    const fault = workloads.filter(isFaulty).length;
    unavailable = { fault, other: workloads.length - fault };
  };
  update();
  addOperator(sim, update);
  // No controller runs while etcd has no quorum, as during the reboot of the only control-plane node.
  sim.listeners.add((change) => {
    if (change.kind === "log" && change.entry.action === "down") update();
  });
  return () => {
    update();
    return {
      faultSeconds: Math.round(totalMs.fault / 1_000),
      otherSeconds: Math.round(totalMs.other / 1_000),
    };
  };
}

export function sumOutages(outages: readonly Outage[]): Outage {
  return {
    faultSeconds: outages.reduce((sum, each) => sum + each.faultSeconds, 0),
    otherSeconds: outages.reduce((sum, each) => sum + each.otherSeconds, 0),
  };
}

export function describeOutage({ faultSeconds, otherSeconds }: Outage): string {
  return `${faultSeconds} s during the injected fault, ${otherSeconds} s otherwise`;
}

/** Returns a function that lists the workloads that want a pod, and have no ready one. */
function watchWorkloads(sim: SimulatedCluster): () => readonly Workload[] {
  const { store } = internalsOf(sim);
  const workloads = new Map<string, Workload>();
  // A surge detaches the old pod from its controller while it keeps serving, so the first owner counts.
  const keysByPod = new Map<string | undefined, string>();
  const keyOf = (pod: KubernetesObject): string | undefined => {
    const known = keysByPod.get(pod.metadata.uid);
    const workload = known === undefined ? workloadOf(sim, pod) : undefined;
    if (workload === undefined) return known;
    const key = `${workload.kind} ${workload.namespace}/${workload.name}`;
    workloads.set(key, workload);
    keysByPod.set(pod.metadata.uid, key);
    return key;
  };
  return () => {
    const available = new Set<string | undefined>();
    for (const pod of store.peekAll("Pod")) {
      const key = keyOf(pod);
      if (!available.has(key) && isServing(sim, pod)) available.add(key);
    }
    return [...workloads]
      .filter(([key, workload]) => !available.has(key) && wantsPods(sim, workload))
      .map(([, workload]) => workload);
  };
}

/** Undefined for bare pods, static pods and Jobs, which serve nothing for good. */
function workloadOf(sim: SimulatedCluster, pod: KubernetesObject): Workload | undefined {
  const { namespace } = pod.metadata;
  const owner = controllerOf(pod);
  if (owner === undefined || ["Node", "Job"].includes(owner.kind)) return undefined;
  const set =
    owner.kind === "ReplicaSet"
      ? internalsOf(sim).store.peek(owner.kind, namespace, owner.name)
      : undefined;
  const { kind, name } = (set && controllerOf(set)) ?? owner;
  return { kind, namespace, name };
}

/** The status of a pod stays as it was for a while after its node has gone down. */
function isServing(sim: SimulatedCluster, pod: KubernetesObject): boolean {
  return isActive(pod) && isPodReady(pod) && sim.nodes.get(nodeNameOf(pod) ?? "")?.isUp === true;
}

function wantsPods(sim: SimulatedCluster, { kind, namespace, name }: Workload): boolean {
  const object = internalsOf(sim).store.peek(kind, namespace, name);
  return object !== undefined && fieldsOf(object.spec)["replicas"] !== 0;
}
