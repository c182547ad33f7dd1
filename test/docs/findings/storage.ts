import type { Fields } from "../../../provider/model/fields";
import { PortError } from "../../../provider/ports";
import { previewStorage } from "../../../provider/storage/storage-risks";
import { readsFrom } from "../../support/pods";
import { buildPlacedPod, now } from "../../support/preflight-cluster";
import { plan, request, type Samples, serving, snapshot, worker } from "./sample";

const Node = snapshot.nodes.map(({ name }) => ({
  metadata: { name },
  status: { conditions: [{ type: "Ready", status: "True" }] },
}));

const instanceManager = buildPlacedPod("instance-manager-1", {
  namespace: "longhorn-system",
  controller: { kind: "InstanceManager", name: "instance-manager-1" },
});

function preview(objects: ReturnType<typeof serving>) {
  const kubernetes = { ...readsFrom(objects), listPods: () => Promise.resolve([instanceManager]) };
  return previewStorage({ plan, request, now, cluster: { kubernetes } });
}

/** A volume whose only healthy replica is on the first worker. */
function longhorn(numberOfReplicas: number, status: Fields) {
  const kubernetesStatus = { namespace: "shop", pvcName: "data" };
  const volume = { metadata: { name: "pvc-1" }, spec: { numberOfReplicas } };
  const replica = { volumeName: "pvc-1", nodeID: worker, healthyAt: "2027-01-01T00:00:00Z" };
  return preview(
    serving({
      Node,
      Volume: [{ ...volume, status: { state: "attached", kubernetesStatus, ...status } }],
      Replica: [{ spec: replica }],
    }),
  );
}

export const storageSamples: Samples = {
  "storage-unchecked": () => {
    const driver = "linstor.csi.linbit.com";
    const PersistentVolume = [{ spec: { csi: { driver } } }];
    return preview(
      serving({ Node, CSIDriver: [{ metadata: { name: driver } }], PersistentVolume }),
    );
  },
  "storage-unclear": () => longhorn(3, { robustness: "unknown" }),
  "volume-with-last-copy": () => longhorn(3, { robustness: "degraded" }),
  "volume-with-one-copy": () => longhorn(1, { robustness: "healthy" }),
  "volumes-unreadable": () => {
    const message = "volumes.longhorn.io is forbidden";
    return preview(() => Promise.reject(new PortError({ kind: "not-permitted", message })));
  },
};
