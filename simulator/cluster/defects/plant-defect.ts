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

type Planter<Kind extends Defect["kind"]> = (
  sim: SimulatedCluster,
  defect: DefectOf<Kind>,
) => ClearFault;

const planters: { readonly [Kind in Defect["kind"]]: Planter<Kind> } = {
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
  "clock-skew": onlySeen,
  "deprecated-api-in-use": onlySeen,
  "removed-resource-in-use": plantRemovedResource,
  "overridden-kubelet-image": plantKubeletImage,
  "small-boot-partition": onlySeen,
  "managed-elsewhere": plantManager,
  "rejected-configuration": plantRejectedConfiguration,
  "changed-object": plantChangedObject,
  "stale-inventory-object": plantStaleObject,
  "discovery-away": onlySeen,
  "public-address": plantPublicAddress,
  "another-system": plantAnotherSystem,
  "never-registered": plantNeverRegistered,
  "left-behind-node": plantLeftBehindNode,
  "missing-permission": onlySeen,
  "missing-extension": onlySeen,
};

/** Nothing changes: those who are asked look into `world.defects`. */
function onlySeen(sim: SimulatedCluster, defect: Defect): ClearFault {
  if ("node" in defect) nodeOf(sim, defect.node);
  return () => undefined;
}

/** The kind of every defect. */
export const defectKinds = Object.keys(planters) as readonly Defect["kind"][];

/**
 * Gives a world a defect until the returned function is called. It is there at once, as if it had been for a while,
 * and the log says nothing of it.
 *
 * @throws WorldError `not-found` for a node, or a member, that does not exist.
 */
export function plantDefect(sim: SimulatedCluster, defect: Defect): ClearFault {
  // The list is right for every kind; TypeScript cannot see that the key and the argument belong together.
  const plant = planters[defect.kind] as Planter<Defect["kind"]>;
  const clear = plant(sim, defect);
  sim.defects.add(defect);
  return () => {
    if (sim.defects.delete(defect)) clear();
  };
}
