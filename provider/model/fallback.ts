import type { Version } from "./version";

/** The ways in which a node can fail to boot its new image. `rolled-back` is the one that a run causes. */
export const fallbackKinds = [
  "old-slot",
  "other-schematic",
  "lost-extensions",
  "maintenance",
  "not-back",
  "rolled-back",
] as const;

export type FallbackKind = (typeof fallbackKinds)[number];

/**
 * A node that did not come back with its new image. It has only one working boot slot left, so it is not upgraded
 * again until another image is requested or `allow` contains `retry-fallback:<node>`.
 */
export interface Fallback {
  /** Node name. */
  readonly node: string;
  readonly kind: FallbackKind;
  /** The installer image that failed. */
  readonly image: string;
  /**
   * The boot in which the fallback was detected; for `not-back`, the boot before the upgrade. Empty in annotations of
   * older releases.
   */
  readonly bootId: string;
  /** The previous Talos version; absent if unknown, and in annotations of older releases. */
  readonly from?: Version;
  /** Extensions that it must have with the image; absent if any may be removed, and in annotations of older releases. */
  readonly extensions?: readonly string[];
}

/** Whether the node was last seen down or without its configuration, so that nobody knows which system it runs. */
export function isLostInUpgrade({ kind }: Pick<Fallback, "kind">): boolean {
  return kind === "not-back" || kind === "maintenance";
}

/**
 * A change that failed on a node, and is held back on all others. Unlike a fallback, it outlasts that node. `removed`:
 * the node failed with the image, and then left the cluster.
 */
export interface Rejection extends Omit<Fallback, "kind"> {
  readonly kind: FallbackKind | "removed";
  /** `allow` already had `retry-fallback:<node>` for an earlier change, so only the version's own name accepts this one. */
  readonly needsOwnName?: true | undefined;
  /** The entries of `allow` that together accept its failure. Absent if there are none. */
  readonly acceptedBy?: readonly string[] | undefined;
  /** Present if `image` is that of a Kubernetes component. Its whole version is then held back. */
  readonly part?: (typeof patchKinds)[number] | undefined;
  /** Present if add-ons of that upgrade may be the cause. The manifests are not applied while they have these templates. */
  readonly templates?: readonly HeldTemplate[] | undefined;
  /** Present if Talos may be the cause instead. The version is held back only while the request has this version of Talos. */
  readonly request?: { readonly talosVersion?: string | undefined } | undefined;
  /** That request gets another try with the templates. A request for another Talos, which may be their fix, does not. */
  readonly isRetried?: true | undefined;
}

export function isSameRequest({ request }: Rejection, talosVersion: string | undefined): boolean {
  return request !== undefined && request.talosVersion === talosVersion;
}

/** A suspect kubelet that an operator has reverted is no longer held once another Talos is requested. */
export function hasLapsed(rejection: Rejection, talosVersion: string | undefined): boolean {
  const { request, templates } = rejection;
  return (
    request !== undefined && templates === undefined && !isSameRequest(rejection, talosVersion)
  );
}

export function isTriedAgain(
  rejection: Rejection,
  request: NonNullable<Rejection["request"]>,
): boolean {
  return rejection.isRetried === true && isSameRequest(rejection, request.talosVersion);
}

/** A workload of Talos' manifests, with the digest of its template there. */
interface HeldTemplate {
  readonly kind: "DaemonSet" | "Deployment" | "StatefulSet";
  readonly namespace: string;
  readonly name: string;
  readonly shipped: string;
}

/** Annotation of a Node that fell back; its value is the `Fallback` as JSON, without the node's name. */
export const fallbackAnnotation = "talos-upgrade.pulumi.com/fallback";

/**
 * What is known of an attempt's installer:
 *
 * - `complete`: the next boot starts the new image.
 * - `unconfirmed`: it was requested, and may have changed the boot entry.
 * - `legacy`: Talos runs it during the shutdown, so a node that stays up has installed nothing.
 */
export const installationStates = ["complete", "unconfirmed", "legacy"] as const;

export type InstallationState = (typeof installationStates)[number];

/**
 * An image that is, or may be, installed on a node that has not booted it. A second installer would keep that image
 * and delete the running system (v1.13.9 …/bootloader/sdboot/sdboot.go and grub/upgrade.go, Upgrade).
 */
export interface PendingInstallation {
  readonly node: string;
  readonly address: string;
  readonly image: string;
  readonly isComplete: boolean;
  /** No run has recorded it: it is known only from the node's log. */
  readonly isForeign?: true;
}

/** What the log of one boot says about an installation. `isComplete` is false if it has failed or has not ended. */
export interface LoggedInstallation extends Omit<PendingInstallation, "isForeign"> {
  readonly bootId: string;
}

/**
 * An upgrade that a node was sent. The annotation stays on the Node until the upgrade is verified, or is known to have
 * installed nothing, so that the next run finds it if this one is killed.
 */
export interface UpgradeAttempt {
  /** Installer image. */
  readonly image: string;
  /** The boot ID when the upgrade was sent. */
  readonly bootId: string;
  /** Absent for a plain reboot, and in annotations of earlier releases. */
  readonly installation?: InstallationState;
  /** The Talos version that it ran then; absent in annotations of earlier releases. */
  readonly from?: Version;
  /** The schematic that it ran then; absent if it had none. */
  readonly schematic?: string;
  /** Names of the extensions that it must have afterwards; absent if any may be removed. */
  readonly extensions?: readonly string[];
}

/** Annotation of a Node that is being upgraded; its value is the `UpgradeAttempt` as JSON. */
export const attemptAnnotation = "talos-upgrade.pulumi.com/upgrade-attempt";

export type Amounts = Readonly<Record<string, number>>;

/**
 * For each custom resource, keyed like a controller, the names of the signals that showed it to be healthy. With `*` as
 * the namespace and the name, all resources of the kind were safe, except those listed as `namespace/name`.
 */
export type ResourceHealth = Readonly<Record<string, readonly string[]>>;

/** The workloads and resources of a node, which must recover after its upgrade. */
export interface WorkloadBaseline {
  /**
   * Ready pods by controller, such as `DaemonSet kube-system/cilium`: on the node, or in the cluster if they can
   * run anywhere. The key of a custom controller ends with its API version: `Cluster db/main postgresql.cnpg.io/v1`.
   * Earlier releases wrote a Deployment as its ReplicaSet and an operator's pod as `Pod`; they skip other kinds.
   */
  readonly ready: Amounts;
  /** Allocatable resources, such as `nvidia.com/gpu`. */
  readonly resources: Amounts;
  /** Absent if no healthy custom resource owns the node's pods, and in the annotations of earlier releases. */
  readonly health?: ResourceHealth;
}

export interface StoredBaseline extends WorkloadBaseline {
  /**
   * On a control-plane Node: the stateful part of other nodes' baselines, by name. A copy counts once no Node has its
   * UID. Absent in the annotations of earlier releases.
   */
  readonly copies?: Readonly<
    Record<string, Pick<WorkloadBaseline, "ready" | "health"> & { readonly uid: string }>
  >;
}

/** Annotation of a Node that is being upgraded; its value is the `StoredBaseline` as JSON. */
export const baselineAnnotation = "talos-upgrade.pulumi.com/belongings";

/** What a Kubernetes hop changes on one node at a time. */
export const patchKinds = ["kubelet", "control-plane"] as const;
