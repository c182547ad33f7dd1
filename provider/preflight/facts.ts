import { isSingleNode as hasOneNode } from "../disruption/assess-node";
import type { OwnersByPod } from "../disruption/pod-owners";
import type { VolumeClients } from "../disruption/volume-servers";
import type { FailClosedWebhook } from "../disruption/webhooks";
import { type Plan, type UpgradeKubernetes, type UpgradeNode, rebootedNames } from "../model/plan";
import type { SupportMatrix } from "../model/releases";
import type { Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import type {
  PdbFacts,
  Clock,
  KubernetesApi,
  PortFailure,
  TalosApi,
  ValidationMode,
} from "../ports";
import type {
  AccessFacts,
  ApiCall,
  DeprecatedCalls,
  FeatureStage,
  KubernetesInspection,
  ManifestFacts,
  OwnPod,
  PlacedPodFacts,
  TalosInspection,
  VolumeFacts,
} from "../ports/inspection";
import type { NodeCapacityFacts, PersistentVolumeFacts } from "../ports/scheduling";
import type { LabelSelector } from "../model/kubernetes-objects";
import { type Node, takesPods } from "../model/node";
import { isAtLeastMinor } from "../model/version";
import { minorNumber } from "../releases/matrix";
import type { Deployments } from "../disruption/surge/read-deployments";
import type { LoadBalancer } from "../disruption/load-balancers";
import type { WorkloadReads } from "../workloads/workload-cache";
import { kubeletDrainNames } from "../model/changes/node-patches";
import { byName } from "../model/text";
import type { Replacement } from "./version-changes";
import type { ImageRegistry } from "../ports/images";
import type { Damage } from "../model/damage";
import type { ShippedWorkload } from "../workloads/shipped-workloads";
import type { Unresolved, WorkloadRollout } from "../model/unresolved";
import type { WaveStorage } from "../storage/wave-storage";

/** A failed read. The checks that depend on it are skipped. */
export interface FailedRead {
  /** Such as `the PodDisruptionBudgets`. */
  readonly what: string;
  /** The node name, if the read was for one node. */
  readonly node: string | undefined;
  readonly kind: PortFailure["kind"];
  readonly reason: string;
  /** The codes of the blockers that it could have found. */
  readonly finds: readonly string[];
}

/** The kubelets' Lease renewal times, and the local time before and after the request, in Unix milliseconds. */
export interface LeaseFacts {
  readonly requestedAt: number;
  readonly respondedAt: number;
  readonly renewals: readonly { readonly node: string; readonly renewedAt: number }[];
}

/** An object from Talos' bootstrap manifests and its live counterpart. */
export interface ManifestPair {
  readonly manifest: ManifestFacts;
  /** Undefined if it does not exist or could not be read. */
  readonly live: Readonly<Record<string, unknown>> | undefined;
  /** Why the API server would reject the manifest. Absent if it would accept it, or if that is unknown. */
  readonly refusal?: string;
}

/** A workload, or a custom resource with an image or a version, that the bootstrap manifests create or change. */
export interface WorkloadChange extends ManifestPair {
  readonly replacements: readonly Replacement[];
}

export type ImageLookup =
  | { readonly kind: "found"; readonly architectures: readonly string[] }
  | { readonly kind: "missing" }
  | { readonly kind: "unknown"; readonly reason: string };

/** An image that the bootstrap manifests introduce, and what the registries say of it and of the one that it replaces. */
export interface ManifestImage {
  readonly workload: WorkloadChange;
  readonly image: string;
  readonly lookup: ImageLookup;
  readonly previous: ImageLookup | undefined;
}

/** The pod templates that have failed, and keep a run from applying the manifests. */
export interface HeldManifests {
  readonly templates: readonly ShippedWorkload[];
  /** The rollouts that the run undoes. */
  readonly restored: readonly WorkloadRollout[];
  /** The name for `retry-fallback`. */
  readonly acceptedAs: string;
}

/** An object that Talos' inventory lists and that is no longer among its manifests. */
export interface StaleObject {
  readonly namespace: string;
  readonly name: string;
  readonly group: string;
  readonly kind: string;
  /** Another field manager that has written to it. */
  readonly adoptedBy?: string;
}

/** Machine configurations that the target's talosctl does not accept. */
export interface RejectedConfiguration {
  /** Names of the nodes with a configuration of this shape, sorted. */
  readonly nodes: readonly string[];
  /** The validation error, with all values redacted. */
  readonly reason: string;
  readonly isStaged?: true;
}

/** A Plan of system-upgrade-controller that upgrades Talos or Kubernetes. */
export interface UpgradePlan {
  readonly namespace: string;
  readonly name: string;
  /** The nodes that it may select at any version; undefined selects none. */
  readonly selector: LabelSelector | undefined;
  /** The value of its label on the nodes that it has finished. */
  readonly hash: string | undefined;
}

/** The objects through which other tools may upgrade the cluster. */
export interface Upgraders {
  readonly plans: readonly UpgradePlan[];
  /** The Talos ServiceAccounts with the role os:admin. */
  readonly adminAccounts: readonly { readonly namespace: string; readonly name: string }[];
  /** tuppr has upgrade objects, and all of them are suspended. */
  readonly isTupprSuspended: boolean;
}

/** The input of all preflight rules. Contains no secrets. A fact is undefined if it was unreadable or not needed. */
export interface Facts {
  readonly snapshot: ClusterSnapshot;
  /** Present if the plan starts with a repair. */
  readonly damage?: Damage | undefined;
  readonly plan: Plan;
  readonly request: Request;
  readonly matrix: SupportMatrix;
  readonly estimatedMs: number | undefined;
  readonly waveStorage?: WaveStorage | undefined;
  /** Undefined if this run is not in a pod. */
  readonly ownPod: OwnPod | undefined;
  /** Local time in Unix milliseconds. */
  readonly now: number;
  readonly access: AccessFacts | undefined;
  readonly pdbs: readonly PdbFacts[] | undefined;
  readonly pods: readonly PlacedPodFacts[] | undefined;
  readonly podOwners?: OwnersByPod | undefined;
  /** Those that need an additional pod during a drain. */
  readonly deployments?: Deployments | undefined;
  readonly capacities: readonly NodeCapacityFacts[] | undefined;
  readonly persistentVolumes: readonly PersistentVolumeFacts[] | undefined;
  /** Among the pods of each node that is drained for a kubelet. */
  readonly volumeClients?: VolumeClients | undefined;
  readonly webhooks?: readonly FailClosedWebhook[] | undefined;
  /** Only Services with the policy Local. */
  readonly announcedByCilium?: readonly LoadBalancer[] | undefined;
  readonly leases: LeaseFacts | undefined;
  readonly deprecatedCalls: readonly DeprecatedCalls[] | undefined;
  /** Read only if the plan reaches one of `minorsWithUnknownGates`. */
  readonly featureStages?: readonly FeatureStage[] | undefined;
  readonly customResources: readonly string[] | undefined;
  readonly upgraders?: Upgraders;
  /** The problems that Talos reports, by node name. */
  readonly diagnostics?: ReadonlyMap<string, readonly string[]>;
  /** Partitions by node name. */
  readonly volumes: ReadonlyMap<string, readonly VolumeFacts[]>;
  readonly bootedFromMenu?: readonly Node[];
  readonly manifests: readonly ManifestPair[] | undefined;
  readonly unresolved?: PreflightInput["unresolved"];
  readonly heldManifests?: HeldManifests | undefined;
  readonly workloadChanges?: readonly WorkloadChange[];
  readonly manifestImages?: readonly ManifestImage[];
  readonly staleObjects: readonly StaleObject[] | undefined;
  /** Kubernetes API calls that the run needs but RBAC denies. */
  readonly denied: readonly ApiCall[];
  /** Why `talosctl upgrade-k8s` cannot reach the Kubernetes API. Absent if it can. */
  readonly unreachedByTalosctl?: string | undefined;
  readonly lacksFallback?: PreflightInput["lacksFallback"];
  readonly rejected: readonly RejectedConfiguration[];
  readonly unread: readonly FailedRead[];
  readonly repair?: PreflightInput["repair"];
}

/** Every Node of Kubernetes, including those whose Talos API is unreachable and those that run no Talos. */
export function clusterNodes({ nodes, unreadable, unmanagedNodes = [] }: ClusterSnapshot) {
  return [
    ...nodes.map((node) => ({
      name: node.name,
      takesPods: node.kubernetesReady && takesPods(node),
    })),
    ...[...unreadable, ...unmanagedNodes].map((node) => ({
      name: node.name,
      takesPods: node.takesPods === true,
    })),
  ];
}

export function isSingleNode({ snapshot }: Pick<Facts, "snapshot">): boolean {
  return hasOneNode(clusterNodes(snapshot));
}

/** The Kubernetes upgrades, in order. */
export function kubernetesMoves({ changes }: Plan): readonly UpgradeKubernetes[] {
  return changes.filter((change) => change.kind === "upgrade-kubernetes");
}

/** The node upgrades, in order. A node has one per hop. */
export function nodeMoves({ changes }: Plan): readonly UpgradeNode[] {
  return changes.flatMap((change) =>
    change.kind === "upgrade-control-plane-node" || change.kind === "upgrade-worker"
      ? [change]
      : [],
  );
}

/** The nodes that are drained and rebooted, once each, sorted by name. */
export function rebootedNodes({
  snapshot,
  plan,
}: Pick<Facts, "snapshot" | "plan">): readonly Node[] {
  const names = new Set(nodeMoves(plan).map(({ node }) => node));
  return snapshot.nodes
    .filter(({ name }) => names.has(name))
    .toSorted((left, right) => (left.name < right.name ? -1 : 1));
}

/** The nodes that are drained, for a reboot or for a kubelet, once each, sorted by name. */
export function drainedNodes(facts: Pick<Facts, "snapshot" | "plan" | "request">): readonly Node[] {
  const { changes } = facts.plan;
  const names = new Set([...rebootedNames(changes), ...kubeletDrainNames(changes, facts)]);
  return facts.snapshot.nodes.filter(({ name }) => names.has(name)).toSorted(byName);
}

/** Whether the plan enters a Kubernetes minor: 32 for `1.32`. */
export function reachesKubernetesMinor(plan: Plan, minor: number): boolean {
  return kubernetesMoves(plan).some(
    ({ from, to }) => !isAtLeastMinor(from, minor) && isAtLeastMinor(to, minor),
  );
}

/** The Kubernetes minors that the plan enters, and whose removed feature gates the release data does not list. */
export function minorsWithUnknownGates(plan: Plan, matrix: SupportMatrix): readonly string[] {
  return matrix.kubernetes
    .filter(
      (entry) => !entry.removedFeatureGates && reachesKubernetesMinor(plan, minorNumber(entry)),
    )
    .map(({ minor }) => minor);
}

/** The read-only APIs that preflight checks use. */
export interface PreflightPorts {
  readonly talos: Pick<
    TalosApi,
    "machineConfiguration" | "persistentConfiguration" | "diagnostics"
  > &
    TalosInspection;
  readonly kubernetes: Pick<KubernetesApi, "pdbs" | "dryRunDetachment"> &
    WorkloadReads &
    Omit<KubernetesInspection, "pdbsOver">;
  /** If omitted, the images of the bootstrap manifests are not checked. */
  readonly registry?: Pick<ImageRegistry, "architectures">;
  readonly clock: Pick<Clock, "now" | "sleep">;
}

/**
 * Validates a machine configuration with the target version's talosctl. The configuration is secret, so no copy may
 * remain. Returns the redacted error, or undefined if it is valid.
 */
export type ValidateConfiguration = (
  configuration: string,
  mode: ValidationMode,
) => Promise<string | undefined>;

export interface PreflightInput {
  readonly snapshot: ClusterSnapshot;
  /** Present if the plan starts with a repair. */
  readonly damage?: Damage | undefined;
  readonly plan: Plan;
  readonly request: Request;
  /** The release data; the bundled data by default. */
  readonly matrix?: SupportMatrix;
  readonly ports: PreflightPorts;
  /** If omitted, machine configurations are not validated. */
  readonly validate?: ValidateConfiguration;
  /**
   * Connects to the Kubernetes API the way `talosctl upgrade-k8s` does, and throws a PortError on failure. If omitted,
   * the check is skipped.
   */
  readonly goAsTalosctl?: (() => Promise<unknown>) | undefined;
  /** The user has given a kubeconfig, and the one from Talos does not work from this machine. */
  readonly lacksFallback?: boolean | undefined;
  /** Present if the plan starts with a revert or a repair. */
  readonly repair?: object | undefined;
  /** What earlier runs have left. Default: nothing. */
  readonly unresolved?: Unresolved | undefined;
  /** The estimated duration of the plan, if known. */
  readonly estimatedMs?: number;
  /** Omitted if workers go one at a time anyway, or if it could not be read. It affects only the estimate. */
  readonly waveStorage?: WaveStorage | undefined;
  /** Omitted if this run is not in a pod. */
  readonly ownPod?: OwnPod | undefined;
}
