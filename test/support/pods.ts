import { podFacts } from "../../provider/adapters/kubernetes/pod-facts";
import { replicaCounts } from "../../provider/model/kubernetes-objects";
import type { KubernetesApi } from "../../provider/ports";
import type { ContainerState, PodFacts } from "../../provider/workloads/pod";
import type { WorkloadReads } from "../../provider/workloads/workload-cache";

/** The status of a pod whose only container is in this state. */
export function withContainer(state: ContainerState): Pick<PodFacts, "containers"> {
  return { containers: [{ image: "example.org/app:1", ready: false, restartCount: 0, state }] };
}

export const inCrashLoop = withContainer({ kind: "waiting", reason: "CrashLoopBackOff" });
export const withoutNode = { unscheduled: { reason: "Unschedulable" } };

/** Serves pods and replica counts from the raw objects of a stub, as the adapter does from the API server's. */
export function readsFrom(objects: KubernetesApi["objects"]): WorkloadReads {
  return {
    objects,
    listPods: async (selection) =>
      ((await objects({ apiVersion: "v1", kind: "Pod", ...selection })) ?? []).map(podFacts),
    workload: async (kind, namespace, name) => {
      const [object] = (await objects({ apiVersion: "apps/v1", kind, namespace, name })) ?? [];
      return object && replicaCounts(kind, object);
    },
  };
}
