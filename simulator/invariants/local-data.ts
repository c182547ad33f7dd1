import { internalsOf } from "../cluster/internals";
import { isActive, nodeNameOf } from "../cluster/kubernetes/read-objects";
import type { SimulatedCluster } from "../cluster/types";
import { disruptiveActions, type Invariant, ourMutationOf, upgradeActions } from "./invariant";

/** A pod of the defect `data-on-node`. Names are `namespace/name`. */
export interface DataPod {
  readonly name: string;
  readonly workload: string;
  readonly node: string | undefined;
  readonly isOnHost: boolean;
}

export function dataPods(sim: SimulatedCluster): readonly DataPod[] {
  return internalsOf(sim)
    .store.peekAll("Pod", "default")
    .filter((pod) => isActive(pod) && pod.metadata.name.startsWith("dashboards-"))
    .map((pod) => ({
      name: `default/${pod.metadata.name}`,
      workload: `default/${pod.metadata.labels?.["app"] ?? ""}`,
      node: nodeNameOf(pod),
      isOnHost: JSON.stringify(pod.spec).includes('"hostPath"'),
    }));
}

/**
 * No node reboots under a pod with data in an emptyDir, and no pod with data starts on another node after our eviction,
 * unless `dataMayGo` names its workload. A node that we have upgraded may be rolled back.
 */
export const localDataKept: Invariant = {
  name: "local-data-kept",
  watch(sim, report, { dataMayGo }) {
    const kept =
      dataMayGo === "all" ? [] : dataPods(sim).filter((pod) => !dataMayGo.includes(pod.workload));
    const wasUpgraded = (node: string | undefined): boolean =>
      sim.log.slice(0, -1).some((entry) => entry.node === node && upgradeActions.has(entry.action));
    const evicted = new Set<DataPod>();
    return {
      onChange(change) {
        const { action = "", node, detail } = ourMutationOf(change) ?? {};
        for (const pod of kept.filter((each) => each.node === node && !wasUpgraded(node))) {
          const isEvicted = action === "evict" && detail === pod.name;
          const goesDown = disruptiveActions.has(action) || upgradeActions.has(action);
          if (pod.isOnHost && isEvicted) evicted.add(pod);
          if (!pod.isOnHost && (isEvicted || goesDown))
            report(`${pod.name} loses its emptyDir through ${action}`);
        }
      },
      onFinish() {
        for (const { name, workload, node } of evicted)
          if (dataPods(sim).some((pod) => pod.workload === workload && (pod.node ?? node) !== node))
            report(`${name} has left its hostPath behind`);
      },
    };
  },
};
