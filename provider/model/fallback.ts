import type { Version } from "./version";

/** How a node came back that was told to boot another image. */
export const fallbackKinds = [
  "old-slot",
  "other-schematic",
  "lost-extensions",
  "maintenance",
  "not-back",
] as const;

export type FallbackKind = (typeof fallbackKinds)[number];

/**
 * A node that did not come back with what it was given. Until another image is asked for, or `allow` names it as
 * `retry-fallback:<node>`, nothing is written to it again: its last good slot is all it has.
 */
export interface Fallback {
  /** Node name. */
  readonly node: string;
  readonly kind: FallbackKind;
  /** The installer image that it did not come back with. */
  readonly image: string;
  /**
   * The boot in which it was found; for `not-back` the one that it was told to leave. Empty in marks of older
   * releases.
   */
  readonly bootId: string;
  /** Talos that it ran before; absent if unknown, and in marks of older releases. */
  readonly from?: Version;
  /** Extensions that it must have with the image; absent if any may go, and in marks of older releases. */
  readonly extensions?: readonly string[];
}

/** Annotation of a Node that fell back; its value is the `Fallback` as JSON, without the node's name. */
export const fallbackMark = "talos-upgrade.pulumi.com/fallback";

/**
 * What a node was told to boot. The mark stays on the Node until the upgrade is proven, for the run after a killed
 * one.
 */
export interface UpgradeAttempt {
  /** Installer image. */
  readonly image: string;
  /** The boot in which the node was told. */
  readonly bootId: string;
  /** The schematic that it ran then; absent where it had none. */
  readonly schematic?: string;
  /** Names of the extensions that it must have afterwards; absent where any may go. */
  readonly extensions?: readonly string[];
}

/** Annotation of a Node that is being upgraded; its value is the `UpgradeAttempt` as JSON. */
export const attemptMark = "talos-upgrade.pulumi.com/upgrade-attempt";

export type Amounts = Readonly<Record<string, number>>;

/** What a node has, and must have again when its upgrade is over. */
export interface WorkloadBaseline {
  /**
   * Ready pods by controller, such as `DaemonSet kube-system/cilium`: on the node, or in the cluster if they can
   * run anywhere. The key of a custom controller ends with its API version: `Cluster db/main postgresql.cnpg.io/v1`.
   * Earlier releases wrote a Deployment as its ReplicaSet and an operator's pod as `Pod`; they skip other kinds.
   */
  readonly ready: Amounts;
  /** What pods can ask for there, such as `nvidia.com/gpu`. */
  readonly resources: Amounts;
}

/** Annotation of a Node that is being upgraded; its value is the `Belongings` as JSON. */
export const baselineAnnotation = "talos-upgrade.pulumi.com/belongings";
