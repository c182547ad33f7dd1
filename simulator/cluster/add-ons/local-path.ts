import { internalsOf } from "../internals";
import { isFinished, nodeNameOf } from "../kubernetes/read-objects";
import { claimsOf } from "../kubernetes/schedule";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster } from "../types";
import {
  installObjects,
  pauseImage,
  storageClassObject,
  withClaimTemplate,
} from "./install-objects";
import { addController, bindClaim, pdbObject, workloadObject } from "./stateful-operators";

export interface LocalPathOptions {
  /** Replicas of the StatefulSet `notes/notes`, each with a volume on its node. 1 by default. */
  readonly replicas?: number;
  /** Creates a PodDisruptionBudget with this value. None by default. */
  readonly minAvailable?: number;
}

const storageClassName = "local-path";

/** Installs the provisioner (rancher/local-path-provisioner: deploy/local-path-storage.yaml) and a workload on it. */
export function installLocalPath(sim: SimulatedCluster, options: LocalPathOptions = {}): void {
  const { replicas = 1, minAvailable } = options;
  const notes = { namespace: "notes", name: "notes" };
  const selector = { matchLabels: { app: notes.name } };
  addController(sim, () => {
    for (const { claim, node } of claimsInUse(sim, storageClassName)) provision(sim, claim, node);
  });
  installObjects(sim, [
    storageClassObject(storageClassName, "rancher.io/local-path"),
    workloadObject("Deployment", {
      namespace: "local-path-storage",
      name: "local-path-provisioner",
      image: "rancher/local-path-provisioner:v0.0.32",
    }),
    withClaimTemplate(
      workloadObject("StatefulSet", { ...notes, image: pauseImage, replicas }),
      storageClassName,
    ),
    ...(minAvailable === undefined ? [] : [pdbObject(notes, { minAvailable, selector })]),
  ]);
}

function provision(sim: SimulatedCluster, claim: KubernetesObject, node: string): void {
  if ((claim.spec as { volumeName?: string }).volumeName !== undefined) return;
  const matchExpressions = [{ key: "kubernetes.io/hostname", operator: "In", values: [node] }];
  bindClaim(sim, claim, (volume) => ({
    accessModes: ["ReadWriteOnce"],
    capacity: { storage: "10Gi" },
    storageClassName,
    hostPath: { path: `/var/mnt/local-path-provisioner/${volume}` },
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
  }));
}

interface ClaimInUse {
  readonly claim: KubernetesObject;
  readonly pod: KubernetesObject;
  readonly node: string;
}

/** The claims of a StorageClass whose pod has a node and has not finished. */
export function claimsInUse(sim: SimulatedCluster, storageClass: string): readonly ClaimInUse[] {
  const { store } = internalsOf(sim);
  return store.peekAll("PersistentVolumeClaim").flatMap((claim) => {
    if ((claim.spec as { storageClassName?: string }).storageClassName !== storageClass) return [];
    const pod = store
      .peekAll("Pod", claim.metadata.namespace)
      .filter((each) => !isFinished(each))
      .find(({ spec }) => claimsOf(spec as Record<string, unknown>).includes(claim.metadata.name));
    const node = pod && nodeNameOf(pod);
    return pod === undefined || node === undefined ? [] : [{ claim, pod, node }];
  });
}
