import { knownAddOns } from "../add-ons/catalogue";
import {
  belongsTo,
  findAddOn,
  findDriverAddOn,
  findPrimaryRule,
  isPerNode,
} from "../add-ons/match";
import type { AddOn } from "../model/add-on";
import { isSelected } from "../model/kubernetes-objects";
import type { Request } from "../model/request";
import { nameOf } from "../model/text";
import type { PersistentVolumeFacts } from "../ports/scheduling";
import { hasFinished, isActive, needsEviction, type PodFacts } from "../workloads/pod";
import { workloadName } from "../workloads/workload";
import type { VolumeClients } from "./volume-servers";

interface KubeletDrainView<Pod extends PodFacts> {
  readonly request: Partial<Pick<Request, "addOns" | "unevictedPods">>;
  /** Returns the pods that no other node can run. */
  readonly strandedPods: (pods: readonly Pod[]) => readonly PodFacts[];
  /** By `namespace/name` of their claims. */
  readonly volumes: ReadonlyMap<string, PersistentVolumeFacts>;
  readonly volumeClients: VolumeClients;
}

/** The pods that a drain for a reboot would evict, and that a drain for a kubelet leaves. */
export interface StayingPods<Pod extends PodFacts> {
  /** No other node can run them. */
  readonly stranded: readonly Pod[];
  /** They serve a pod that stays, or cannot leave without it. */
  readonly tied: readonly Pod[];
}

/**
 * Decides which pods the drain for a kubelet leaves, for the preview and the run. A new kubelet does not stop them, so
 * their eviction would only cause an outage, or be blocked for good.
 */
export function podsThatStay<Pod extends PodFacts>(
  podsOnNode: readonly Pod[],
  view: KubeletDrainView<Pod>,
): StayingPods<Pod> {
  const context = { ...view, addOns: knownAddOns(view.request) };
  const present = podsOnNode.filter((pod) => !hasFinished(pod));
  const unschedulable = new Set(view.strandedPods(present.filter(needsEviction)));
  const stranded = present.filter((pod) => unschedulable.has(pod));
  const staying = new Set([...stranded, ...present.filter((pod) => isNeverEvicted(pod, view))]);
  const tied: Pod[] = [];
  // The loop also visits what it adds, such as an NFS server, whose own volume keeps further pods.
  for (const anchor of staying)
    for (const pod of present) {
      if (staying.has(pod) || !ties.some((tie) => tie(pod, anchor, context))) continue;
      staying.add(pod);
      tied.push(pod);
    }
  return { stranded, tied };
}

/** Whether no drain evicts the pod, because of its kind or `drain.leave`. */
export function isNeverEvicted(
  pod: PodFacts,
  { request }: Pick<KubeletDrainView<PodFacts>, "request">,
): boolean {
  return !needsEviction(pod) || isSelected(request.unevictedPods, pod.labels);
}

/**
 * The pods that no drain evicts, and whose volumes keep this per-node pod of a storage system in use. Unlike a tie, it
 * takes evidence, because it refuses a reboot. A volume for several nodes is attached where its server runs.
 */
export function lastingClients(
  server: PodFacts,
  podsOnNode: readonly PodFacts[],
  view: Pick<KubeletDrainView<PodFacts>, "request" | "volumes">,
): readonly PodFacts[] {
  const addOns = knownAddOns(view.request);
  const addOn = isPerNode(addOns, server) ? findAddOn(addOns, server) : undefined;
  if (addOn === undefined) return [];
  const isAttached = (claim: string): boolean => {
    const volume = view.volumes.get(claim);
    return volume !== undefined && volume.isMultiNode !== true && isVolumeOf(addOn, volume);
  };
  return podsOnNode.filter(
    (pod) => isActive(pod) && isNeverEvicted(pod, view) && claimsOf(pod).some(isAttached),
  );
}

interface TieView extends Pick<KubeletDrainView<PodFacts>, "volumes" | "volumeClients"> {
  readonly addOns: readonly AddOn[];
}

/** Whether `pod` must stay because `anchor` does. */
type Tie = (pod: PodFacts, anchor: PodFacts, view: TieView) => boolean;

const ties: readonly Tie[] = [servesOnNode, exportsVolume, sharesVolume, awaitsReplica];

/**
 * Longhorn keeps the PDB of an instance manager while a volume is attached to its node (longhorn-manager:
 * controller/instance_manager_controller.go, canDeleteInstanceManagerPDB). An unknown volume may be the add-on's.
 */
function servesOnNode(pod: PodFacts, anchor: PodFacts, { addOns, volumes }: TieView): boolean {
  const addOn = isPerNode(addOns, pod) ? findAddOn(addOns, pod) : undefined;
  if (addOn === undefined) return false;
  if (needsEviction(anchor) && (addOn.csiDrivers === undefined || belongsTo(addOn, anchor)))
    return true;
  return claimsOf(anchor).some((claim) => {
    const volume = volumes.get(claim);
    return volume === undefined || isVolumeOf(addOn, volume);
  });
}

function isVolumeOf(addOn: AddOn, { driver }: PersistentVolumeFacts): boolean {
  return driver !== undefined && findDriverAddOn([addOn], driver) !== undefined;
}

function exportsVolume(pod: PodFacts, anchor: PodFacts, { volumeClients }: TieView): boolean {
  return volumeClients.get(pod.uid)?.has(anchor.uid) === true;
}

/** A replacement on another node could not attach the volume. */
function sharesVolume(pod: PodFacts, anchor: PodFacts, { volumes }: TieView): boolean {
  const own = claimsOf(pod);
  return claimsOf(anchor).some(
    (claim) => own.includes(claim) && volumes.get(claim)?.isMultiNode !== true,
  );
}

/**
 * The switchover waits until the replicas have left the primary's node (cloudnative-pg: internal/controller/replicas.go,
 * setPrimaryOnSchedulableNode).
 */
function awaitsReplica(pod: PodFacts, anchor: PodFacts, { addOns }: TieView): boolean {
  return workloadName(pod) === workloadName(anchor) && findPrimaryRule(addOns, pod) !== undefined;
}

/** The pod's claims, as `namespace/name`. */
function claimsOf({ namespace, mountedClaims = [] }: PodFacts): readonly string[] {
  return mountedClaims.map((name) => nameOf({ namespace, name }));
}
