import { replicasOf } from "../../cluster/kubernetes/deployments";
import type { KubernetesObject } from "../../cluster/object-store";
import type { SimulatedCluster } from "../../cluster/types";
import { kubernetesStore, poll, type RunningCommand } from "./command";

/** The live generation of each manifest's workload, or undefined if it does not exist. */
type Generations = ReadonlyMap<KubernetesObject, number | undefined>;

export function workloadGenerations(
  sim: SimulatedCluster,
  manifests: readonly KubernetesObject[],
): Generations {
  const workloads = manifests.filter(({ kind }) => kind === "DaemonSet" || kind === "Deployment");
  return new Map(workloads.map((each) => [each, liveObject(sim, each)?.metadata.generation]));
}

/**
 * Waits only for the workloads that this call has changed, so a second call succeeds on a stuck rollout
 * (go-kubernetes v0.2.26 kubernetes/manifests, v0.2.41 kubernetes/ssa).
 */
export function awaitRollouts(command: RunningCommand, before: Generations): Promise<void> {
  const { sim } = command;
  const changed = [...before.keys()].filter(
    (each) => liveObject(sim, each)?.metadata.generation !== before.get(each),
  );
  return poll(command, {
    intervalMs: 2_000,
    limitMs: 300_000,
    problem: () => {
      const live = changed.flatMap((each) => liveObject(sim, each) ?? []);
      const waiting = live.find((each) => !isRolledOut(each));
      return waiting && `waiting for ${waiting.metadata.name}`;
    },
  });
}

function liveObject(
  sim: SimulatedCluster,
  { kind, metadata }: KubernetesObject,
): KubernetesObject | undefined {
  return kubernetesStore(sim).peek(kind, metadata.namespace, metadata.name);
}

function isRolledOut(workload: KubernetesObject): boolean {
  const status = (workload.status ?? {}) as Record<string, number | undefined>;
  if ((status.observedGeneration ?? 0) < (workload.metadata.generation ?? 1)) return false;
  if (workload.kind === "Deployment") {
    const counts = [status.replicas, status.updatedReplicas, status.readyReplicas];
    return counts.every((count) => count === replicasOf(workload));
  }
  const counts = [status.updatedNumberScheduled, status.numberReady];
  return counts.every((count = 0) => count >= (status.desiredNumberScheduled ?? 0));
}
