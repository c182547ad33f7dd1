import type { SimulatedCluster } from "../types";
import {
  injectChangedObject,
  injectCordon,
  injectManager,
  injectRemovedResource,
  injectStaleObject,
} from "./cluster-defects";
import { injectKubeletImage, injectRejectedConfiguration } from "./configuration-defects";
import type { Defect, DefectOf } from "./defect";
import {
  injectAlarm,
  injectAnotherSystem,
  injectDifferingMemberList,
  injectGpu,
  injectLearner,
  injectLeftBehindNode,
  injectMissingMember,
  injectNeverRegistered,
  injectPublicAddress,
} from "./member-defects";
import {
  type ClearDefect,
  nodeOf,
  injectBarePod,
  injectBlockingPdb,
  injectFullNodes,
  injectLastReplicas,
  injectLocalVolume,
  injectLongGracePeriod,
  injectPinnedPod,
  injectPlugin,
  injectOverlappingPdbs,
  injectDataOnNode,
} from "./workload-defects";
import { trackEndpoints } from "../kubernetes/kube-proxy";
import { injectLostPath } from "../kubernetes/lost-paths";
import { injectSlowControllers } from "./slow-controllers";

type Injector<Kind extends Defect["kind"]> = (
  sim: SimulatedCluster,
  defect: DefectOf<Kind>,
) => ClearDefect;

const injectors: { readonly [Kind in Defect["kind"]]: Injector<Kind> } = {
  "budget-without-disruptions": injectBlockingPdb,
  "two-budgets": injectOverlappingPdbs,
  "bare-pod": injectBarePod,
  "local-volume": injectLocalVolume,
  "data-on-node": injectDataOnNode,
  "long-grace-period": injectLongGracePeriod,
  "no-room-elsewhere": injectFullNodes,
  "pinned-to-node": injectPinnedPod,
  "last-replicas": injectLastReplicas,
  "plugin-crashes": injectPlugin,
  "pod-network-down": passive,
  "image-cuts-pod-network": passive,
  "pod-path-lost": injectLostPath,
  "proxy-cannot-sync": (sim, defect) => {
    trackEndpoints(sim);
    return passive(sim, defect);
  },
  "image-lacks-tools": passive,
  "proxy-opens-no-port": passive,
  "stale-proxy-manifest": passive,
  "private-api-servers": passive,
  "daemon-set-backoff": passive,
  "pods-crash": passive,
  "component-crashes": passive,
  "kubelet-breaks-pods": passive,
  "inventory-lost": passive,
  "direct-cable": passive,
  "endpoint-skips-nodes": passive,
  "gpu-not-found": injectGpu,
  "etcd-alarm": injectAlarm,
  "etcd-learner": injectLearner,
  "differing-member-list": injectDifferingMemberList,
  "missing-member": injectMissingMember,
  "human-cordon": injectCordon,
  "clock-skew": passive,
  "slow-controllers": injectSlowControllers,
  "deprecated-api-in-use": passive,
  "removed-resource-in-use": injectRemovedResource,
  "overridden-kubelet-image": injectKubeletImage,
  "small-boot-partition": passive,
  "managed-elsewhere": injectManager,
  "rejected-configuration": injectRejectedConfiguration,
  "changed-object": injectChangedObject,
  "stale-inventory-object": injectStaleObject,
  "discovery-away": passive,
  "public-address": injectPublicAddress,
  "another-system": injectAnotherSystem,
  "never-registered": injectNeverRegistered,
  "left-behind-node": injectLeftBehindNode,
  "missing-permission": passive,
  "missing-extension": passive,
};

/** Changes no state: the API handlers check `sim.defects`. */
function passive(sim: SimulatedCluster, defect: Defect): ClearDefect {
  if ("node" in defect && defect.node !== undefined) nodeOf(sim, defect.node);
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
export function injectDefect(sim: SimulatedCluster, defect: Defect): ClearDefect {
  // TypeScript cannot correlate the key with the argument type.
  const inject = injectors[defect.kind] as Injector<Defect["kind"]>;
  const clear = inject(sim, defect);
  sim.defects.add(defect);
  return () => {
    if (sim.defects.delete(defect)) clear();
  };
}
