import type { LabelSelector } from "../model/kubernetes-objects";
import { nameOf } from "../model/text";

/** A pod's requests or a node's allocatable resources. */
export interface Capacity {
  readonly cpuMillis: number;
  readonly memoryBytes: number;
  /** All other resources by name, such as `nvidia.com/gpu`. Absent if there are none. */
  readonly other?: Readonly<Record<string, number>>;
}

/** What a pod needs of a node. */
export interface PodScheduling {
  readonly requests: Capacity;
  readonly gracePeriodSeconds: number;
  /** Names of its PersistentVolumeClaims, except those of ephemeral volumes, which its replacement gets afresh. */
  readonly claims: readonly string[];
  readonly nodeSelector: Readonly<Record<string, string>>;
  readonly tolerations?: readonly Toleration[];
  /** Absent if it is 0. */
  readonly priority?: number;
  /** Absent if it has no such rule. */
  readonly placement?: PlacementFacts;
  /** The images that a node can pull for it in advance: none if it has `imagePullSecrets`. */
  readonly pullableImages?: readonly string[];
  /** The images with `imagePullPolicy: Always`, for which a node's own copy is not enough. Absent if there are none. */
  readonly alwaysPulledImages?: readonly string[];
}

/** As in a pod's `spec.tolerations`. */
interface Toleration {
  readonly key?: string;
  readonly operator?: string;
  readonly value?: string;
  readonly effect?: string;
}

/** The rules that the scheduler must obey for a pod, apart from its node selector, tolerations and requests. */
export interface PlacementFacts {
  /** Its node must match one of these. */
  readonly nodeAffinity?: readonly NodeTerm[];
  readonly affinity?: readonly PodTerm[];
  readonly antiAffinity?: readonly PodTerm[];
  readonly spread?: readonly SpreadConstraint[];
  /** Such as `TCP/:80`, with the host IP before the colon if it has one. */
  readonly hostPorts?: readonly string[];
}

/** Kubernetes' NodeSelectorTerm. */
export interface NodeTerm {
  readonly matchExpressions?: LabelSelector["matchExpressions"];
  readonly matchFields?: LabelSelector["matchExpressions"];
}

/** Selects pods, and groups their nodes by a label. */
export interface PodTerm {
  readonly selector: LabelSelector | undefined;
  readonly namespaces: readonly string[];
  /** Selects further namespaces. */
  readonly namespaceSelector?: LabelSelector;
  readonly topologyKey: string;
}

/** A topology spread constraint with `whenUnsatisfiable: DoNotSchedule`. */
export interface SpreadConstraint extends PodTerm {
  readonly maxSkew: number;
  readonly minDomains: number;
  readonly honorsNodeAffinity: boolean;
  readonly honorsTaints: boolean;
}

/** Everything that decides where a pod can run. */
export interface SchedulingFacts<Pod> {
  readonly pods: readonly (Pod & PodScheduling)[];
  readonly capacities: readonly NodeCapacityFacts[];
  readonly persistentVolumes: readonly PersistentVolumeFacts[];
}

interface NodeTaint {
  readonly key: string;
  readonly effect: string;
  readonly value?: string;
}

export interface NodeCapacityFacts {
  readonly node: string;
  readonly allocatable: Capacity;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly unschedulable: boolean;
  /** Its taints with effect NoSchedule or NoExecute. */
  readonly taints: readonly NodeTaint[];
}

export interface PersistentVolumeFacts {
  readonly name: string;
  /** Namespace and name of the claim that is bound to it. */
  readonly claim: { readonly namespace: string; readonly name: string } | undefined;
  /** The only nodes from which it can be reached; undefined where any can. */
  readonly nodes: readonly string[] | undefined;
  /** Its node affinity, if that names no nodes, as that of a zone. */
  readonly nodeAffinity?: readonly NodeTerm[];
  /** Its CSI driver, if it has one. */
  readonly driver?: string;
  /** Its server, if it is mounted over NFS, SMB or iSCSI. */
  readonly host?: string;
  /** Its directory, if it is a hostPath volume. */
  readonly hostPath?: string;
  /** Present if several nodes can mount it at the same time. */
  readonly isMultiNode?: true;
}

/** The bound volumes, by `namespace/name` of their claims. */
export function volumesByClaim(
  volumes: readonly PersistentVolumeFacts[],
): ReadonlyMap<string, PersistentVolumeFacts> {
  return new Map(volumes.flatMap((each) => (each.claim ? [[nameOf(each.claim), each]] : [])));
}

/** The taint of a cordoned node (Kubernetes: pkg/controller/nodelifecycle). */
export const cordonTaint = { key: "node.kubernetes.io/unschedulable", effect: "NoSchedule" };

/** As in Kubernetes: staging/src/k8s.io/api/core/v1/toleration.go, ToleratesTaint. */
export function tolerates(tolerations: readonly Toleration[], taint: NodeTaint): boolean {
  return tolerations.some(({ key = "", operator, value = "", effect = "" }) => {
    if (effect !== "" && effect !== taint.effect) return false;
    if (operator === "Exists") return key === "" || key === taint.key;
    return key === taint.key && value === (taint.value ?? "");
  });
}
