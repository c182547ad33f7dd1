import type { SimulatedCluster } from "../types";
import {
  plantChangedObject,
  plantCordon,
  plantManager,
  plantRemovedResource,
  plantStaleObject,
} from "./cluster-defects";
import { plantKubeletImage, plantRejectedConfiguration } from "./configuration-defects";
import type { Defect, DefectOf } from "./defect";
import {
  plantAlarm,
  plantAnotherSystem,
  plantDifferingMemberList,
  plantGpu,
  plantLearner,
  plantLeftBehindNode,
  plantMissingMember,
  plantNeverRegistered,
  plantPublicAddress,
} from "./member-defects";
import {
  type ClearFault,
  nodeOf,
  plantBarePod,
  plantBudget,
  plantFullNodes,
  plantLastReplicas,
  plantLocalVolume,
  plantLongGracePeriod,
  plantPinnedPod,
  plantPlugin,
  plantTwoBudgets,
} from "./workload-defects";

type Injector<Kind extends Defect["kind"]> = (
  sim: SimulatedCluster,
  defect: DefectOf<Kind>,
) => ClearFault;

const injectors: { readonly [Kind in Defect["kind"]]: Injector<Kind> } = {
  "budget-without-disruptions": plantBudget,
  "two-budgets": plantTwoBudgets,
  "bare-pod": plantBarePod,
  "local-volume": plantLocalVolume,
  "long-grace-period": plantLongGracePeriod,
  "no-room-elsewhere": plantFullNodes,
  "pinned-to-node": plantPinnedPod,
  "last-replicas": plantLastReplicas,
  "plugin-crashes": plantPlugin,
  "gpu-not-found": plantGpu,
  "etcd-alarm": plantAlarm,
  "etcd-learner": plantLearner,
  "differing-member-list": plantDifferingMemberList,
  "missing-member": plantMissingMember,
  "human-cordon": plantCordon,
  "clock-skew": passive,
  "deprecated-api-in-use": passive,
  "removed-resource-in-use": plantRemovedResource,
  "overridden-kubelet-image": plantKubeletImage,
  "small-boot-partition": passive,
  "managed-elsewhere": plantManager,
  "rejected-configuration": plantRejectedConfiguration,
  "changed-object": plantChangedObject,
  "stale-inventory-object": plantStaleObject,
  "discovery-away": passive,
  "public-address": plantPublicAddress,
  "another-system": plantAnotherSystem,
  "never-registered": plantNeverRegistered,
  "left-behind-node": plantLeftBehindNode,
  "missing-permission": passive,
  "missing-extension": passive,
};

/** Changes no state: the API handlers check `sim.defects`. */
function passive(sim: SimulatedCluster, defect: Defect): ClearFault {
  if ("node" in defect) nodeOf(sim, defect.node);
  return () => undefined;
}

/** The kind of every defect. */
export const defectKinds = Object.keys(injectors) as readonly Defect["kind"][];

/**
 * Injects a defect until the returned function is called. It takes effect immediately, as if it had existed for a
 * while, and is not logged.
 *
 * @throws ClusterError `not-found` for a node, or a member, that does not exist.
 */
export function plantDefect(sim: SimulatedCluster, defect: Defect): ClearFault {
  // TypeScript cannot correlate the key with the argument type.
  const inject = injectors[defect.kind] as Injector<Defect["kind"]>;
  const clear = inject(sim, defect);
  sim.defects.add(defect);
  return () => {
    if (sim.defects.delete(defect)) clear();
  };
}
