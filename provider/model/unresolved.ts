import type { Diagnosis } from "./diagnosis";
import type { patchKinds, Rejection } from "./fallback";
import type { Pause, TargetVersions } from "./gate";
import type { Inventory } from "./inventory";
import { isSameMachine, type KubernetesImages, type Node } from "./node";
import type { EtcdChange, Hop } from "./plan";
import type { Pressure } from "./pressure";
import { lossSignals, type Origin, type Regression, type UnsteadyTemplate } from "./regression";
import type { Version } from "./version";

/** Identifies a health check in a record: its `checkId`, or `unidentifiedCheck`. */
export type CheckRef = string;

/** A check that was failing, and may be any of the request's. The run takes those that fail when it starts. */
export const unidentifiedCheck: CheckRef = "*";

/** The last hop in which a run changed the cluster. It stays in the run record until a run succeeds. */
export interface BegunHop extends UpgradeFacts, HopFacts, ChangeFacts {}

/** What outlasts a hop: each one takes it over from the last, until a run succeeds. */
export interface UpgradeFacts {
  /** The stack that ran it, as `project/stack`. Absent if it is unknown. */
  readonly stack?: string | undefined;
  /** Every upgrade that this stack has begun since its last success, including this hop's, oldest first. */
  readonly upgrades?: readonly BegunUpgrade[] | undefined;
  /** The newest version of each component that was requested when its last hop began. */
  readonly goal: TargetVersions;
  /** The cluster's time before the first drain or change of the upgrade, in all its hops, if known. */
  readonly upgradeBeganAt?: number | undefined;
  /** What a Kubernetes hop has changed for all nodes. The Talos hop that follows keeps it, because it stays a suspect. */
  readonly kubernetes?: KubernetesChange | undefined;
  /** What has failed with this change, or with one that it replaces, and has not been cleared. */
  readonly regressions?: readonly Regression[] | undefined;
  /** The `templateKey` of pods that have recovered once on an unchanged node, which proved nothing. */
  readonly rescuedTemplates?: readonly string[] | undefined;
  /** The `templateKey` of all pods that did not work without the change. Absent if they are unknown, or too many. */
  readonly failingTemplates?: readonly string[] | undefined;
  readonly unsteadyTemplates?: readonly UnsteadyTemplate[] | undefined;
  /** What the next try must repeat of the last failure that was rolled back. Removed once that try has passed. */
  readonly secondTry?: SecondTry | undefined;
  /** The control-plane nodes whose own API server responded to a run before their change. */
  readonly respondingServers?: readonly string[] | undefined;
  /** Present from the first hop of a repair that `repair-from` has declared. */
  readonly declaredRepair?: DeclaredRepair | undefined;
  /** `namespace/name` of the PodDisruptionBudgets that a repair has not waited for. They must recover by its end. */
  readonly excusedPdbs?: readonly string[] | undefined;
  /** Even compressed, the record had no room for all of its lists. */
  readonly isIncomplete?: true | undefined;
}

/** Where and how late a change has failed. */
export interface SecondTry {
  /** The node that failed first. Absent if the failure was one of the whole cluster. */
  readonly node?: string | undefined;
  /** How long it is observed. */
  readonly watchMs: number;
  /** The hop that repeats the change. Absent until the rollback has shown that the change gets another try. */
  readonly hop?: Pick<Hop, "kind" | "to"> | undefined;
  /** The cluster's time at which the watch began. */
  readonly since?: number | undefined;
}

/** What lasts for one hop, and starts again with the next. */
export interface HopFacts {
  readonly kind: Hop["kind"];
  readonly to: Version;
  /** The version that its first change started from, if known. */
  readonly from?: Version | undefined;
  /** False for a rollback, and for a change of the image alone. */
  readonly isUpgrade: boolean;
  /** The version that it replaces. */
  readonly replaces?: Version | undefined;
  /** The Kubernetes version that the same upgrade installed before this hop. */
  readonly afterKubernetes?: Version | undefined;
  /** The nodes whose Talos or kubelet upgrade was started, oldest first. */
  readonly nodes: readonly ChangedNode[];
  /**
   * The digests of the entries that are stored on their Nodes, and are missing from `nodes`. A `-` marks the position of
   * the next entry of `nodes`.
   */
  readonly onNodes?: readonly string[] | undefined;
  /** The last soak period had no application's pod to watch, so another one is due. */
  readonly needsSoakWithPods?: true | undefined;
  /** Its nodes have activated staged configurations that are in no `ConfigurationRollout`. The planner derives those. */
  readonly areRolloutsUnknown?: true | undefined;
  /** What a rollback in this hop has not cured. From then on, such failures only stop a run. */
  readonly futileTests?: readonly Origin[] | undefined;
  /** A rollback was inconclusive, so the change was not held back. */
  readonly wasCleared?: true | undefined;
  /** In a Kubernetes hop, the manifests are applied and the workloads work, so only kubelets are left. */
  readonly isControlPlaneVerified?: true | undefined;
  /** The soak period that the next node must wait for. `since` is absent until it has started. */
  readonly soak?: { readonly node: string; readonly since?: number | undefined } | undefined;
}

/** What lasts until the next change, which derives it again from its plan. */
export interface ChangeFacts {
  /** It rolls nodes back, or replaces the version of a failed upgrade. */
  readonly isRepair: boolean;
  /** The version of the other component that a later hop will replace. */
  readonly precedes?: Version | undefined;
  /** The nodes whose failed machine configuration it replaces, including those that it has yet to reach. */
  readonly misconfigured?: readonly string[] | undefined;
  /** In a Kubernetes hop, the Talos version that was planned to follow. */
  readonly plannedTalos?: Version | undefined;
  /** The health checks that have been failing since before this hop began to repair the cluster. */
  readonly tolerated: readonly CheckRef[];
  /** Absent outside a repair, and if the record had no room for it. */
  readonly earlierFailures?: EarlierFailures | undefined;
  /**
   * Present if a run failed on this hop, or on the one that it repairs. `checks` were failing then. If they are
   * unknown, a repair may tolerate any.
   */
  readonly failure?: { readonly checks?: readonly CheckRef[] | undefined } | undefined;
}

/** What had failed before a declared repair. Only the last hop of its component must bring that back. */
export interface DeclaredRepair {
  readonly kind: Hop["kind"];
  /** The nodes that were unhealthy. */
  readonly nodes: readonly string[];
  /** The `workloadKey` of each workload that had a failing pod. */
  readonly workloads: readonly string[];
}

/** What had failed when the first job of a repair began. */
export interface EarlierFailures {
  /** The nodes that were unhealthy. */
  readonly nodes: readonly string[];
  /** The subjects of the recorded regressions. */
  readonly regressions: readonly string[];
  /** In a Kubernetes hop, the keys of what was missing from the workload baselines. Absent if they are too many. */
  readonly workloads?: readonly string[];
  /** In a Kubernetes hop, how the data path worked then. */
  readonly dataPath?: DataPathBaseline;
}

export function ifSameHop(
  recorded: BegunHop | undefined,
  hop: Pick<Hop, "kind" | "to"> | undefined,
): BegunHop | undefined {
  return recorded?.kind === hop?.kind && recorded?.to === hop?.to ? recorded : undefined;
}

/** A change to a newer version, on one node or on several. */
export interface BegunUpgrade {
  readonly kind: "talos" | "kubernetes";
  readonly from: Version;
  readonly to: Version;
}

/** A failed update. The downgrades that undo it need no entry in `allow`. */
export interface WayBack {
  /** The kind of the hop that has failed, or that has begun to repair it. */
  readonly kind: Hop["kind"];
  readonly upgrades: readonly BegunUpgrade[];
}

export interface KubernetesChange {
  readonly from: Version;
  readonly to: Version;
  /** The failed version that it replaces. */
  readonly replaces?: Version | undefined;
  /** When it began, in milliseconds since 1970, if known. */
  readonly at?: number | undefined;
  /** The patches of the control plane, oldest first. */
  readonly controlPlane: readonly ChangedNode[];
  readonly rollouts: readonly WorkloadRollout[];
  readonly dataPath?: DataPathBaseline | undefined;
  /** The hop has passed its checks, and has left kubelets to a later hop. A rollback of any part ends that. */
  readonly isVerified?: true | undefined;
  /** In the Talos hop that takes those over: the changed kubelets, until the installation on their node begins. */
  readonly kubelets?: readonly ChangedNode[] | undefined;
  /** A rollback was inconclusive, so the version has had another try. */
  readonly wasRetried?: true | undefined;
}

export const rolloutKinds = ["DaemonSet", "Deployment", "StatefulSet"] as const;

/** A workload of Talos' manifests, and what applying them has done to it. */
export interface WorkloadRollout {
  readonly kind: (typeof rolloutKinds)[number];
  readonly namespace: string;
  readonly name: string;
  /** Talos renders its manifest, as opposed to a user's add-on. */
  readonly isOfTalos: boolean;
  /** The digest of the template in its manifest. */
  readonly shipped?: string | undefined;
  /** Absent if the workload did not exist. */
  readonly before?: TemplateRevision | undefined;
  /** Present once it was seen with another template. */
  readonly after?: TemplateRevision | undefined;
  /** How many of its pods were not ready before. */
  readonly unavailable: number;
  /** A run has failed, and this rollout may be the cause. */
  readonly isSuspect?: true | undefined;
}

/** Identifies a pod template. Write access to the Lease must not be enough to choose what a workload runs. */
export interface TemplateRevision {
  readonly digest: string;
  /** Without their registry, such as `coredns:v1.13.1`. */
  readonly images: readonly string[];
}

export const ipFamilies = ["IPv4", "IPv6"] as const;

export type IpFamily = (typeof ipFamilies)[number];

/** How Services and the pod network worked before the hop. */
export interface DataPathBaseline {
  /** The families for which kube-proxy could not sync already. */
  readonly unsynced: readonly IpFamily[];
  /** kube-proxy responded on its health port, and its next version is configured to do so too. */
  readonly hasHealthPort?: boolean | undefined;
  /** The workloads whose pods responded to an API server on another node. */
  readonly workloads: readonly string[];
  /** The nodes on which they did not. */
  readonly isolatedNodes: readonly string[];
  /** The nodes on which they did, if known. */
  readonly reachedNodes?: readonly string[] | undefined;
  readonly fromPods?: ClusterPaths | undefined;
}

/** From a pod: to the cluster's DNS, to a Service, and to the pod of another node. */
export const podPaths = ["dns", "service", "pod"] as const;

/** An IP family stands for kube-proxy's rules for it. The names are stored. */
export const pathNames = [...podPaths, ...ipFamilies] as const;

export type PathName = (typeof pathNames)[number];

/** What worked for the pods of a node. */
export interface PathBaseline {
  readonly paths: readonly PathName[];
  /** The workloads whose pods on other nodes responded. */
  readonly targets: readonly string[];
}

/** The same for all nodes, grouped by their paths. */
export interface ClusterPaths extends Pick<PathBaseline, "targets"> {
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly groups: readonly (Pick<PathBaseline, "paths"> & { readonly nodes: readonly string[] })[];
}

/** Identifies a node, and the machine behind its name. */
interface RecordedMachine {
  readonly node: string;
  readonly isControlPlane: boolean;
  /** Distinguishes the machine from one that replaces it under its name. Absent if it was not observed. */
  readonly systemUuid?: string | undefined;
  /** Identifies a board whose UUID changes with the upgrade. */
  readonly nodeId?: string | undefined;
}

/** What a boot changes, and what the node had before it. A patch leaves all of this empty. */
interface RecordedBoot {
  /** The Talos image that the hop installs; empty if it installs none. */
  readonly image: string;
  /** Present if the boot activates a staged machine configuration. `previous` locates the backup of the one before. */
  readonly staged?: { readonly fields: string; readonly previous?: string | undefined } | undefined;
  /** Present if its etcd member moves to another minor. */
  readonly etcd?: EtcdChange | undefined;
  /** Absent unless the hop changes the schematic. */
  readonly schematic?: string | undefined;
  /** The extensions of `schematic`. */
  readonly extensions?: readonly string[] | undefined;
  /** The `configurationDigest` before the boot. */
  readonly configuration?: string | undefined;
  /** Absent for a reboot that changes nothing, and if no baseline was taken. */
  readonly before?: NodeBaseline | undefined;
  /** The Kubernetes versions with which its rollback was found to be possible. */
  readonly reversibleWith?: string | undefined;
}

/** What runs have found out about the change of a node. */
interface RecordedOutcome {
  /** Present once it has passed its verification. */
  readonly verified?: Verified | undefined;
  /** A run failed because of it, so retries repeat the advice to roll it back. */
  readonly hasFailed?: true | undefined;
  /** It had passed, and then a run found evidence against it, such as a failing health check. */
  readonly isSuspect?: true | undefined;
  /** Present from the start of its rollback until the result has been verified. */
  readonly rollback?: RollbackRecord | undefined;
}

/** The change of one node, as the run record stores it: a boot, or a patch. */
export interface ChangedNode extends RecordedMachine, RecordedBoot, RecordedOutcome {
  /** The version that the changed part had. `recordedParts` says which part that is. */
  readonly from: Version;
  /** Present in a Kubernetes hop. */
  readonly patched?: RecordedPatch | undefined;
  /** In a Talos hop, present while the node has the new kubelet from a run. */
  readonly kubelet?: RecordedKubelet | undefined;
  /** The digest of the copy of this entry on its Node, which may be older. */
  readonly copy?: string | undefined;
}

/** The kubelet of a node in a Talos hop. Its version is that of `BegunHop.kubernetes`. */
export interface RecordedKubelet extends Pick<ChangedNode, "from" | "hasFailed" | "rollback"> {
  readonly patched: RecordedPatch;
}

/** The patches of the control plane, the kubelets of a Talos hop, and then the hop's nodes. A node can be in each. */
export function changedNodes(hop: BegunHop | undefined): readonly ChangedNode[] {
  const { controlPlane = [] } = hop?.kubernetes ?? {};
  return [...controlPlane, ...kubeletsOfTalosHop(hop), ...(hop?.nodes ?? [])];
}

/** The kubelets that the hop has changed, or that the hop before has left to it, oldest first. */
export function changedKubelets(hop: BegunHop | undefined): readonly ChangedNode[] {
  return changedNodes(hop).filter(({ patched }) => patched?.kind === "kubelet");
}

/** The kubelets that a Talos hop has changed or has found changed, oldest first, each as the entry of a Kubernetes hop. */
export function kubeletsOfTalosHop(hop: BegunHop | undefined): readonly ChangedNode[] {
  if (hop?.kind !== "talos") return [];
  const own = hop.nodes.flatMap(({ node, isControlPlane, systemUuid, nodeId, kubelet }) =>
    kubelet === undefined
      ? []
      : { node, isControlPlane, systemUuid, nodeId, image: "", ...kubelet },
  );
  return [...(hop.kubernetes?.kubelets ?? []), ...own];
}

/** Whether a Talos hop has failed on a node whose new kubelet may be the cause, and no test has decided that. */
export function hasSuspectKubelets(hop: BegunHop | undefined): boolean {
  return kubeletsOfTalosHop(hop).some(({ hasFailed }) => hasFailed);
}

/** The hop with other facts about a node's kubelet, or with undefined, without that kubelet. */
export function withKubelet(
  hop: BegunHop,
  name: string,
  facts: Partial<RecordedKubelet> | undefined,
): BegunHop {
  const { kubernetes } = hop;
  const kubelets = kubernetes?.kubelets?.flatMap((each) => {
    if (each.node !== name) return each;
    return facts === undefined ? [] : { ...each, ...facts };
  });
  const nodes = hop.nodes.map((each) =>
    each.node === name && each.kubelet !== undefined
      ? { ...each, kubelet: facts && { ...each.kubelet, ...facts } }
      : each,
  );
  return { ...hop, nodes, kubernetes: kubernetes && { ...kubernetes, kubelets } };
}

/** The cluster's time at which the node's change began, if known. */
export function changedAt({ before, verified }: ChangedNode): number | undefined {
  return before?.at ?? verified?.at;
}

/** The node of a record, unless another machine has taken its name. */
export function findMachine(
  { node, systemUuid = "", nodeId }: ChangedNode,
  nodes: readonly Node[],
): Node | undefined {
  return nodes.find((each) => each.name === node && isSameMachine(each, { systemUuid, nodeId }));
}

export interface RecordedPatch {
  readonly kind: (typeof patchKinds)[number];
  /**
   * The tag and digest that each changed image had, such as `v1.34.1-fat`. The repository is never stored, so that
   * write access to the Lease is not enough to choose what a node runs.
   */
  readonly previousTags: KubernetesImages;
  /** Its pods have stayed ready for as long as their probes need to fail. */
  readonly isWatched?: true | undefined;
  /** The pressure conditions that the node had already. */
  readonly pressure?: readonly Pressure[] | undefined;
  /** The machine configuration was seen with the new images. */
  readonly isApplied?: true | undefined;
}

/** The signals that `accept-loss` can name. */
export const acceptableLosses = [...lossSignals, "endpoint", "node-pressure"] as const;

export type AcceptableLoss = (typeof acceptableLosses)[number];

/** The Kubernetes endpoint of the machine configuration, and the server of the user's kubeconfig. */
export const endpointNames = ["cluster", "kubeconfig"] as const;

export type EndpointName = (typeof endpointNames)[number];

/** What a node had before its drain. A part that could not be read is absent. */
export interface NodeBaseline {
  /** Milliseconds since 1970. */
  readonly at: number;
  /** The boot that the change ends. */
  readonly bootId: string;
  readonly network?: NetworkBaseline | undefined;
  readonly fromPods?: PathBaseline | undefined;
  readonly inventory?: Inventory | undefined;
  /** The pressure conditions that it had already. */
  readonly pressure?: readonly Pressure[] | undefined;
  /** Those that worked when the run started. */
  readonly endpoints?: readonly EndpointName[] | undefined;
}

/** The paths across the pod network that worked. */
export interface NetworkBaseline {
  /** The nodes whose API server reached its pods. An empty name is the cluster's endpoint. */
  readonly servers: readonly string[];
  /** The nodes whose pods its own API server reached. */
  readonly peers: readonly string[];
  /** Its own API server could not be addressed, so `peers` were reached through the cluster's endpoint. */
  readonly usesEndpoint?: true | undefined;
  /** The `templateKey` of the pods that responded. */
  readonly templates: readonly string[];
}

/** What a changed node is compared with until its hop ends. */
export interface Verified {
  /** The cluster's time when the node returned to service, or just before its kubelet was patched, if known. */
  readonly at?: number | undefined;
  readonly bootId: string;
  readonly systemUuid: string;
  /** The `templateKey` of pods that were failing without the change, unless another node's entry lists them. */
  readonly unhealthy: readonly string[];
}

/** What a run that follows a kill must know to finish a rollback. */
export interface RollbackRecord {
  /** The error that caused it. */
  readonly code: string;
  /** The boot that it ends, with that boot's Talos version and `configurationDigest`. */
  readonly bootId: string;
  readonly version: Version;
  readonly configuration?: string | undefined;
  /** The node's workloads had recovered before the failure. */
  readonly hasPassed: boolean;
  /** The node may have received the request. */
  readonly isRequested: boolean;
}

export interface OpenRollback extends ChangedNode {
  readonly rollback: RollbackRecord;
}

/** When a run took its backup, and what the cluster ran then. */
export interface BackupPoint {
  /** Milliseconds since 1970. */
  readonly at: number;
  /** A digest of the versions and schematics of all nodes. */
  readonly versions: string;
}

/** How much of `drain.waitSeconds` unfinished runs have used up. */
export interface WorkWait {
  /** The boot ID of a node that was waited for, or the UID of the Job or pod that was running. */
  readonly id: string;
  readonly spentMs: number;
}

/** What earlier runs, and the command `pause`, have left for the next run. */
export interface Unresolved {
  /** A run failed, stopped or was killed, and none has verified the cluster since. */
  readonly isUnverified: boolean;
  /** When the last unfinished run started, in milliseconds since 1970. */
  readonly startedAt?: number | undefined;
  /** The step at which it ended. */
  readonly step?: string | undefined;
  /** The error code with which it failed; undefined if it stopped or was killed. */
  readonly failure?: string | undefined;
  readonly diagnosis?: Diagnosis | undefined;
  /** The names of the health checks that were failing then. */
  readonly failedChecks?: readonly string[] | undefined;
  /** It changed, or may have changed, a node or Kubernetes. */
  readonly hasBegun: boolean;
  /** The versions that unfinished runs have begun to install. */
  readonly begun: TargetVersions;
  /** Undefined unless an unfinished run has recorded a change. */
  readonly hopAtStart?: BegunHop | undefined;
  /** The rejections that hold back pod templates of Talos' manifests. */
  readonly heldTemplates?: readonly Rejection[] | undefined;
  /** Talos serves another manifest now for a rollout on which it failed. */
  readonly hasCorrectedManifest?: true | undefined;
  readonly backupPoint?: BackupPoint | undefined;
  readonly workWaits?: readonly WorkWait[] | undefined;
  readonly restaging?: readonly Restaging[] | undefined;
  /** Its afterRun hooks have not run. */
  readonly areHooksPending: boolean;
  readonly pause?: Pause | undefined;
}

export const nothingUnresolved: Unresolved = {
  isUnverified: false,
  hasBegun: false,
  begun: {},
  areHooksPending: false,
};

/** A staged machine configuration that a patch may have discarded, and that has not been staged again. */
export interface Restaging {
  readonly node: string;
  /** Its short digest. */
  readonly digest: string;
  /** The location of the backup that has it. */
  readonly backup: string;
}
