import type { FailClosedWebhook } from "../disruption/webhooks";
import { UpgradeError } from "../errors/upgrade-error";
import type { Plan, UpgradeKubernetes, UpgradeNode } from "../model/plan";
import type { SupportMatrix } from "../model/releases";
import type { Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import {
  type BudgetFacts,
  type Clock,
  type KubernetesApi,
  type PodFacts,
  PortError,
  type PortFailure,
  type TalosApi,
  type ValidationMode,
} from "../ports";
import {
  type AccessFacts,
  type ApiCall,
  type DeprecatedCalls,
  type FeatureStage,
  type KubernetesInspection,
  type ManifestFacts,
  mustLeave,
  type NodeCapacityFacts,
  type OwnPod,
  type PersistentVolumeFacts,
  type PlacedPodFacts,
  type TalosInspection,
  type VolumeFacts,
} from "../ports/inspection";
import { isSelected } from "../model/kubernetes-objects";
import type { Node } from "../model/node";
import { groupBy, nameOf } from "../model/text";
import { isAtLeastMinor } from "../model/version";
import { minorNumber } from "../releases/matrix";

/** A read that failed: what it was for stays unknown. */
export interface Unread {
  /** Such as `the disruption budgets`. */
  readonly what: string;
  /** Node name, where it was a read of one node. */
  readonly node: string | undefined;
  readonly kind: PortFailure["kind"];
  readonly reason: string;
}

/** When kubelets renewed their leases, with our own clock before and after asking, all in milliseconds since 1970. */
export interface LeaseFacts {
  readonly askedAt: number;
  readonly answeredAt: number;
  readonly renewals: readonly { readonly node: string; readonly renewedAt: number }[];
}

/** An object of Talos beside what is live under its name. */
export interface ManifestPair {
  readonly manifest: ManifestFacts;
  /** Undefined where it does not exist or could not be read. */
  readonly live: Readonly<Record<string, unknown>> | undefined;
  /** Why Kubernetes will not take it in the place of the live one; absent where it will, or where that is not known. */
  readonly refusal?: string;
}

/** An object that Talos' inventory lists and that is no longer among its manifests. */
export interface StaleObject {
  readonly namespace: string;
  readonly name: string;
  readonly group: string;
  readonly kind: string;
}

/** Machine configurations that the target's talosctl does not accept. */
export interface RejectedConfiguration {
  /** Names of the nodes with a configuration of this shape, sorted. */
  readonly nodes: readonly string[];
  /** Without any value. */
  readonly complaint: string;
}

/** All that the rules judge. What could not be read, or need not be, is undefined; nothing in it is secret. */
export interface Facts {
  readonly snapshot: ClusterSnapshot;
  readonly plan: Plan;
  readonly request: Request;
  readonly matrix: SupportMatrix;
  readonly estimatedMs: number | undefined;
  readonly kubeconfigExpiresAt: number | undefined;
  /** Undefined where this run lives in no pod. */
  readonly ownPod: OwnPod | undefined;
  /** By our clock, in milliseconds since 1970. */
  readonly now: number;
  readonly access: AccessFacts | undefined;
  readonly budgets: readonly BudgetFacts[] | undefined;
  readonly pods: readonly PlacedPodFacts[] | undefined;
  readonly capacities: readonly NodeCapacityFacts[] | undefined;
  readonly persistentVolumes: readonly PersistentVolumeFacts[] | undefined;
  readonly webhooks?: readonly FailClosedWebhook[] | undefined;
  readonly leases: LeaseFacts | undefined;
  readonly deprecatedCalls: readonly DeprecatedCalls[] | undefined;
  /** Read only if the plan reaches one of `minorsWithUnknownGates`. */
  readonly featureStages?: readonly FeatureStage[] | undefined;
  readonly customResources: readonly string[] | undefined;
  /** Partitions by node name. */
  readonly volumes: ReadonlyMap<string, readonly VolumeFacts[]>;
  /** Names of the nodes whose reboot brings another machine configuration. */
  readonly staged: readonly string[];
  readonly manifests: readonly ManifestPair[] | undefined;
  readonly staleObjects: readonly StaleObject[] | undefined;
  /** What the run would ask of Kubernetes and may not. */
  readonly denied: readonly ApiCall[];
  /** Why `talosctl upgrade-k8s` does not get to the Kubernetes API; absent where it does. */
  readonly unreachedByTalosctl?: string | undefined;
  readonly rejected: readonly RejectedConfiguration[];
  readonly unread: readonly Unread[];
}

/** A read that may fail. */
interface Attempt<Result> {
  /** Such as `the disruption budgets`. */
  readonly what: string;
  /** Node name, where one node is asked. */
  readonly node?: string;
  readonly read: () => Promise<Result> | Result;
}

/** Reads what can be read: a failure of a port is noted in `unread`, and the result is undefined. */
export type Attempts = <Result>(attempt: Attempt<Result>) => Promise<Result | undefined>;

export function attemptsNotedIn(unread: Unread[]): Attempts {
  return async ({ what, node, read }) => {
    try {
      return await read();
    } catch (error) {
      if (error instanceof PortError) {
        unread.push({ what, node, kind: error.kind, reason: withoutStop(error.message) });
        return undefined;
      }
      if (error instanceof UpgradeError) {
        unread.push({ what, node, kind: "other", reason: `error ${error.code}` });
        return undefined;
      }
      throw error;
    }
  };
}

function withoutStop(message: string): string {
  return message.replace(/\.$/, "");
}

/** The only node of a cluster is not drained: its pods shut down with it. */
export function isSingleNode({ snapshot }: Pick<Facts, "snapshot">): boolean {
  const { nodes, unreadable, strays = [] } = snapshot;
  return nodes.length + unreadable.length + strays.length === 1;
}

/** A node that is drained, with the pods that must leave it, sorted by name. */
export interface DrainedNode {
  readonly node: string;
  readonly pods: readonly PlacedPodFacts[];
}

/**
 * Every node that the plan drains and that has pods to lose, without those that are left there; none where
 * pods could not be read.
 */
export function drainedNodes(facts: Facts): readonly DrainedNode[] {
  const { pods: all = [], request } = facts;
  const leaving = groupBy(
    all.filter((pod) => mustLeave(pod) && !isSelected(request.leftPods, pod.labels)),
    ({ node }) => node,
  );
  return rebootedNodes(facts).flatMap(({ name }) => {
    const pods = leaving.get(name)?.toSorted((left, right) => compareNames(left, right));
    return pods === undefined ? [] : [{ node: name, pods }];
  });
}

function compareNames(left: PodFacts, right: PodFacts): number {
  return nameOf(left) < nameOf(right) ? -1 : 1;
}

/** The moves of Kubernetes, in order. */
export function kubernetesMoves({ changes }: Plan): readonly UpgradeKubernetes[] {
  return changes.filter((change) => change.kind === "upgrade-kubernetes");
}

/** The upgrades of nodes, in order; a node has one for each hop. */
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
}: {
  readonly snapshot: ClusterSnapshot;
  readonly plan: Plan;
}): readonly Node[] {
  const names = new Set(nodeMoves(plan).map(({ node }) => node));
  return snapshot.nodes
    .filter(({ name }) => names.has(name))
    .toSorted((left, right) => (left.name < right.name ? -1 : 1));
}

/** Whether the plan goes over, or to, a minor of Kubernetes: 32 for `1.32`. */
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

/** What a rehearsal asks of the world. It only reads. */
export interface PreflightPorts {
  readonly talos: Pick<TalosApi, "machineConfiguration"> & TalosInspection;
  readonly kubernetes: Pick<KubernetesApi, "budgets" | "objects"> & KubernetesInspection;
  readonly clock: Pick<Clock, "now">;
}

/**
 * Has the target's talosctl validate a machine configuration, which is secret: no copy of it may be left.
 * Gives talosctl's redacted complaint, or undefined where it accepts.
 */
export type ValidateConfiguration = (
  configuration: string,
  mode: ValidationMode,
) => Promise<string | undefined>;

/** What is rehearsed. */
export interface PreflightInput {
  readonly snapshot: ClusterSnapshot;
  readonly plan: Plan;
  readonly request: Request;
  /** The release data; the bundled data by default. */
  readonly matrix?: SupportMatrix;
  readonly ports: PreflightPorts;
  /** Left out, machine configurations are not validated. */
  readonly validate?: ValidateConfiguration;
  /**
   * Goes to the Kubernetes API as `talosctl upgrade-k8s` will. Throws PortError where it does not get there.
   * Left out, that is not tried.
   */
  readonly goAsTalosctl?: (() => Promise<unknown>) | undefined;
  /** How long the plan will take, in milliseconds, where that was estimated. */
  readonly estimatedMs?: number;
  /** When the client certificate of the kubeconfig in the request ends, in milliseconds since 1970. */
  readonly kubeconfigExpiresAt?: number;
  /** Left out where this run lives in no pod. */
  readonly ownPod?: OwnPod | undefined;
}
