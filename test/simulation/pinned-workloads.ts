import { installObjects, pauseImage } from "../../simulator/cluster/add-ons/install-objects";
import {
  claimObject,
  workloadNodes,
  workloadObject,
} from "../../simulator/cluster/add-ons/stateful-operators";
import type { KubernetesObject } from "../../simulator/cluster/object-store";
import type { SimulatedCluster } from "../../simulator/cluster/types";

export const namespace = "devices";

/** The part of a pod's spec that ties it to the first node that runs workloads. */
export function onFirstHost(sim: SimulatedCluster): object {
  return { nodeSelector: { "kubernetes.io/hostname": workloadNodes(sim)[0]?.name } };
}

export function mounting(claimName: string): object {
  return { volumes: [{ name: "data", persistentVolumeClaim: { claimName } }] };
}

export function longhornClaim(name: string): KubernetesObject {
  return claimObject({ namespace, name }, { storageClassName: "longhorn" });
}

export function appObject(
  name: string,
  pod: object,
  kind: "Deployment" | "DaemonSet" = "Deployment",
): KubernetesObject {
  return workloadObject(kind, { namespace, name, image: pauseImage, pod });
}

/** Installs `devices/zigbee`, which only one node can run, on a volume of Longhorn. */
export function installPinnedApp(sim: SimulatedCluster): void {
  const pod = { ...onFirstHost(sim), ...mounting("zigbee") };
  installObjects(sim, [longhornClaim("zigbee"), appObject("zigbee", pod)]);
}
