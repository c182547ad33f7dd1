import type { PdbFacts } from "../ports";
import type { NodeCapacityFacts, PersistentVolumeFacts, PodScheduling } from "./scheduling";
import type { PodFacts } from "../workloads/pod";

/** A partition of a node. */
export interface VolumeFacts {
  /** Partition label, such as `BOOT` or `EFI`. */
  readonly label: string;
  readonly sizeBytes: number;
}

/** Identifies a Kubernetes object. */
export interface ObjectReference {
  readonly apiVersion: string;
  readonly kind: string;
  /** Empty for cluster-scoped objects. */
  readonly namespace: string;
  readonly name: string;
}

/** An object that Talos itself writes into Kubernetes. */
export interface ManifestFacts extends ObjectReference {
  /** The whole object as Talos would write it. */
  readonly object: Readonly<Record<string, unknown>>;
  /** A Secret's `object` has no data. This has the digest of each value instead. */
  readonly secretDigests?: Readonly<Record<string, unknown>>;
}

/** What the talosconfig's client certificate permits, and for how long. */
export interface AccessFacts {
  /** Such as `os:admin`. */
  readonly roles: readonly string[];
  /** Milliseconds since 1970; undefined if unknown. */
  readonly expiresAt: number | undefined;
}

/** Reads of the Talos API that only preflight checks need. */
export interface TalosInspection {
  volumes(node: string): Promise<readonly VolumeFacts[]>;
  /**
   * Whether a boot loader, as opposed to kexec, started this boot with an installer's tag still in META. Talos removes that
   * tag when it reverts an upgrade by itself. False until the node is ready, and once its kernel log has wrapped.
   */
  bootedWithUpgradeTag(node: string): Promise<boolean>;
  /** Queried from any control-plane node. */
  manifests(): Promise<readonly ManifestFacts[]>;
  /** From the talosconfig, without a call. */
  access(): AccessFacts;
}

/** A pod with its scheduling constraints. */
export interface PlacedPodFacts extends PodFacts, PodScheduling {}

/** Calls of a deprecated API that the API server has counted since its start. */
export interface DeprecatedCalls {
  /** Group and version, such as `flowcontrol.apiserver.k8s.io/v1beta3`. */
  readonly apiVersion: string;
  readonly resource: string;
  /** The Kubernetes minor that no longer serves it, such as `1.32`. */
  readonly removedIn: string;
}

/** A feature gate that the running kube-apiserver knows. */
export interface FeatureStage {
  readonly name: string;
  /** `ALPHA`, `BETA`, `GA` or `DEPRECATED`. */
  readonly stage: string;
}

/** A call of the Kubernetes API as its authorization sees it. */
export interface ApiCall {
  readonly verb: string;
  /** Empty for the core group. */
  readonly group: string;
  /** Plural, with its subresource, such as `pods/eviction`. */
  readonly resource: string;
  /** Empty for cluster-scoped objects and for all namespaces. */
  readonly namespace: string;
  /** The object that the call targets. A rule with `resourceNames` matches only such calls. */
  readonly name?: string;
}

/** The pod that this process runs in, on any cluster. */
export interface OwnPod {
  readonly namespace: string | undefined;
  readonly name: string;
  /** Undefined if the pod is known only by its name, which other pods may share. */
  readonly uid: string | undefined;
}

/** Reads of the Kubernetes API that only preflight checks need. Each is one list or get. */
export interface KubernetesInspection {
  /** Every pod of the cluster. */
  pods(): Promise<readonly PlacedPodFacts[]>;
  /** Every PodDisruptionBudget, for a caller that has listed all pods already. */
  pdbsOver(pods: readonly PodFacts[]): Promise<readonly PdbFacts[]>;
  capacities(): Promise<readonly NodeCapacityFacts[]>;
  persistentVolumes(): Promise<readonly PersistentVolumeFacts[]>;
  /** When each node's kubelet renewed its Lease, by the node's own clock, in milliseconds since 1970. */
  nodeLeases(): Promise<readonly { readonly node: string; readonly renewedAt: number }[]>;
  deprecatedCalls(): Promise<readonly DeprecatedCalls[]>;
  featureStages(): Promise<readonly FeatureStage[]>;
  /** Names of the CustomResourceDefinitions, such as `talosupgrades.tuppr.home-operations.com`. */
  customResources(): Promise<readonly string[]>;
  /** Whether the user of our kubeconfig may do this. */
  permits(call: ApiCall): Promise<boolean>;
  /** The live object; undefined when it does not exist. */
  object(reference: ObjectReference): Promise<Readonly<Record<string, unknown>> | undefined>;
  /**
   * Why Kubernetes would reject this object as a replacement for the live one, such as an immutable field; undefined if
   * it would not. Uses a dry run.
   */
  refusal(manifest: ManifestFacts): Promise<string | undefined>;
}

/** Whether a PDB covers a pod. */
export function isCoveredBy(
  { namespace, name }: Pick<PodFacts, "namespace" | "name">,
  pdb: PdbFacts,
): boolean {
  return pdb.namespace === namespace && pdb.pods.includes(name);
}

/** Whether a PDB can block the pod's eviction (Kubernetes: pkg/registry/core/pod/storage/eviction.go). */
export function canBeBlockedBy(
  pod: Pick<PodFacts, "namespace" | "name" | "ready">,
  pdb: PdbFacts,
): boolean {
  return isCoveredBy(pod, pdb) && (pod.ready || !pdb.evictsUnreadyPods);
}

const builtInKinds = ["Deployment", "ReplicaSet", "StatefulSet", "ReplicationController", "Job"];

/** The kind of the custom controller that owns the PDB or one of its pods. Such an operator may delete the PDB. */
export function operatorOf(
  pdb: Pick<PdbFacts, "controller">,
  pods: readonly Pick<PodFacts, "controller">[],
): string | undefined {
  const controllers = [pdb, ...pods].flatMap(({ controller }) => controller?.kind ?? []);
  return controllers.find((kind) => !builtInKinds.includes(kind));
}
