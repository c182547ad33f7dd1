import { internalsOf } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster } from "../types";
import {
  installObjects,
  pauseImage,
  storageClassObject,
  withClaimTemplate,
} from "./install-objects";
import { claimsInUse } from "./local-path";
import {
  addController,
  bindClaim,
  isAnyRunning,
  pdbObject,
  type RequeueAt,
  workloadObject,
} from "./stateful-operators";

export interface CsiDriverOptions {
  /** Replicas of the StatefulSet `queue/queue`, each with a volume. 2 by default. */
  readonly replicas?: number;
  /** Time from a pod's termination until its volume can be attached elsewhere. 20 by default. */
  readonly detachSeconds?: number;
}

const driver = "ebs.csi.aws.com";
const storageClassName = "ebs";
const controller = { namespace: "kube-system", name: "ebs-csi-controller" };

/**
 * Installs a driver for network block volumes and a workload on it. The controller has two replicas and a PDB
 * (kubernetes-sigs/aws-ebs-csi-driver: charts/aws-ebs-csi-driver/templates/poddisruptionbudget-controller.yaml).
 */
export function installCsiDriver(sim: SimulatedCluster, options: CsiDriverOptions = {}): void {
  const { replicas = 2, detachSeconds = 20 } = options;
  const image = "public.ecr.aws/ebs-csi-driver/aws-ebs-csi-driver:v1.50.0";
  const detachedAt = new Map<string, number>();
  addController(sim, (requeueAt) => {
    reconcileAttachments(sim, { detachedAt, detachMs: detachSeconds * 1000, requeueAt });
  });
  installObjects(sim, [
    {
      apiVersion: "storage.k8s.io/v1",
      kind: "CSIDriver",
      metadata: { name: driver },
      spec: { attachRequired: true },
    },
    storageClassObject(storageClassName, driver),
    workloadObject("DaemonSet", {
      namespace: controller.namespace,
      name: "ebs-csi-node",
      image,
      pod: { tolerations: [{ operator: "Exists" }] },
    }),
    workloadObject("Deployment", { ...controller, image, replicas: 2 }),
    pdbObject(controller, {
      maxUnavailable: 1,
      selector: { matchLabels: { app: controller.name } },
    }),
    withClaimTemplate(
      workloadObject("StatefulSet", {
        namespace: "queue",
        name: "queue",
        image: pauseImage,
        replicas,
      }),
      storageClassName,
    ),
  ]);
}

interface Detaching {
  /** Simulated time at which a detach completes, by VolumeAttachment. */
  readonly detachedAt: Map<string, number>;
  readonly detachMs: number;
  readonly requeueAt: RequeueAt;
}

interface AttachmentSpec {
  readonly attacher: string;
  readonly nodeName: string;
  readonly source: { readonly persistentVolumeName: string };
}

function attachmentsOf(
  sim: SimulatedCluster,
): readonly (AttachmentSpec & { readonly name: string })[] {
  return internalsOf(sim)
    .store.peekAll("VolumeAttachment")
    .map(({ metadata, spec }) => ({ name: metadata.name, ...(spec as AttachmentSpec) }))
    .filter(({ attacher }) => attacher === driver);
}

/** A volume is attached to one node at a time, and its pod does not start before it is. */
function reconcileAttachments(sim: SimulatedCluster, detaching: Detaching): void {
  const { store, podReadyAt, isInitializing: isBeginning } = internalsOf(sim);
  const isWorking =
    isBeginning || isAnyRunning(sim, controller.namespace, ["app", controller.name]);
  const uses = claimsInUse(sim, storageClassName).map(({ claim, pod, node }) => {
    const volume = volumeOf(sim, claim);
    return { volume, node, name: `csi-${volume}-${node}`, uid: pod.metadata.uid ?? "" };
  });
  for (const attachment of attachmentsOf(sim)) {
    if (uses.some(({ name }) => name === attachment.name))
      detaching.detachedAt.delete(attachment.name);
    else if (isWorking) detach(sim, attachment, detaching);
  }
  for (const { volume, node, name, uid } of uses) {
    const isFree = attachmentsOf(sim).every(({ source }) => source.persistentVolumeName !== volume);
    if (isFree && isWorking)
      store.create({
        apiVersion: "storage.k8s.io/v1",
        kind: "VolumeAttachment",
        metadata: { name },
        spec: { attacher: driver, nodeName: node, source: { persistentVolumeName: volume } },
        status: { attached: true },
      });
    if (store.peek("VolumeAttachment", undefined, name) === undefined)
      podReadyAt.set(uid, Infinity);
    else if (podReadyAt.get(uid) === Infinity) {
      const readyAt = sim.clock.now() + sim.options.durations.podStart;
      podReadyAt.set(uid, readyAt);
      detaching.requeueAt(readyAt);
    }
  }
}

function volumeOf(sim: SimulatedCluster, claim: KubernetesObject): string {
  return (
    (claim.spec as { volumeName?: string }).volumeName ??
    bindClaim(sim, claim, (volumeHandle) => ({
      accessModes: ["ReadWriteOnce"],
      capacity: { storage: "10Gi" },
      storageClassName,
      csi: { driver, volumeHandle },
    }))
  );
}

/** How long Kubernetes waits for a kubelet to report an unmount before it detaches anyway, in milliseconds. */
const forceDetachMs = 360_000;

function detach(
  sim: SimulatedCluster,
  { name, nodeName }: { readonly name: string; readonly nodeName: string },
  { detachedAt, detachMs, requeueAt }: Detaching,
): void {
  const now = sim.clock.now();
  const isSilent = sim.nodes.get(nodeName)?.kubelet.isReporting === false;
  const fromNow = now + detachMs + (isSilent ? forceDetachMs : 0);
  const at = Math.min(detachedAt.get(name) ?? Infinity, fromNow);
  detachedAt.set(name, at);
  if (now < at) {
    requeueAt(at);
    return;
  }
  detachedAt.delete(name);
  internalsOf(sim).store.delete("VolumeAttachment", undefined, name);
}
