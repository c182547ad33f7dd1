import type { Fallback, UpgradeAttempt } from "./fallback";
import type { Version } from "./version";

/** What a machine is in the cluster. The texts are those of Talos' machine configuration. */
export type Role = "controlplane" | "worker";

/** A Talos machine's stage, as in `MachineStatus` (reference: api/machine/machine.proto). */
export type MachineStage =
  | "unknown"
  | "booting"
  | "installing"
  | "maintenance"
  | "running"
  | "rebooting"
  | "shutting down"
  | "resetting"
  | "upgrading";

/** The image-factory schematic that a node runs, read from its virtual extension `schematic`. */
export interface Schematic {
  readonly id: string;
  /** Host of the factory that built the image, such as `factory.talos.dev`, where it tells. */
  readonly factory: string | undefined;
}

/** A system extension as the running node reports it; the virtual `schematic` is not among them. */
export interface Extension {
  readonly name: string;
  readonly version: string;
}

/** One Kubernetes control-plane component running as a static pod of a node. */
export interface ControlPlaneComponent {
  readonly name: "kube-apiserver" | "kube-controller-manager" | "kube-scheduler";
  readonly version: Version;
  readonly ready: boolean;
}

/** What the machine configuration says about installation. */
export interface InstallConfiguration {
  /** `.machine.install.image`. */
  readonly image: string | undefined;
  readonly extraKernelArgs: readonly string[];
  /** `.machine.install.grubUseUKICmdline`, absent in configurations made before Talos 1.12. */
  readonly grubUseUkiCmdline: boolean;
  /** There is an UnattendedInstallConfig or no `.machine.install`. Installers from Talos 1.14 on then act as if `grubUseUKICmdline` were set. */
  readonly impliesUkiCmdline?: true;
}

/** A part of Kubernetes that a machine configuration can give settings. */
export type ConfiguredComponent = ControlPlaneComponent["name"] | "kubelet" | "kube-proxy";

/** A part of Kubernetes that a machine configuration can disable. */
export type OptionalComponent =
  "kube-controller-manager" | "kube-scheduler" | "kube-proxy" | "coredns";

/** An image, or the repository of one, for each part of Kubernetes that has its own. */
export type KubernetesImages = Readonly<Partial<Record<ConfiguredComponent, string>>>;

/** What a machine configuration gives a component beside Talos' own arguments: names, never values. */
export interface ComponentSettings {
  readonly component: ConfiguredComponent;
  /** Without dashes in front. */
  readonly flags: readonly string[];
  /** Turned on or off. */
  readonly featureGates: readonly string[];
  /** Turned on by a flag. */
  readonly admissionPlugins: readonly string[];
}

/** What else a plan or a rehearsal must know of a machine configuration; nothing in it is secret. */
export interface ConfigurationFacts {
  /** Images of Kubernetes as written; absent where Talos chooses. */
  readonly images: KubernetesImages;
  /** `cluster.etcd.image`; absent where Talos chooses. */
  readonly etcdImage?: string;
  /** Kinds of the documents beside the main one, such as `SideroLinkConfig`. */
  readonly documentKinds: readonly string[];
  /** Of components that are given any. */
  readonly settings: readonly ComponentSettings[];
  /** `.machine.install.extensions` lists some. */
  readonly installsExtensions: boolean;
  /** `.machine.kubelet.skipNodeRegistration`; absent where it is not set. */
  readonly skipsRegistration?: true;
  /** Components that Talos neither deploys nor upgrades; absent if there are none. */
  readonly disabled?: readonly OptionalComponent[];
  /** Hash of the keys, without values: nodes with the same shape are accepted or refused alike. */
  readonly shape: string;
}

/** A Talos service that a booting node is waiting for. */
export interface PendingService {
  /** Extension services have the prefix `ext-`. */
  readonly id: string;
  /** As `talosctl services` shows it, such as `Waiting`. */
  readonly state: string;
  /** Message of its most recent event; empty if it has none. */
  readonly lastEvent: string;
  /** By the node's clock, in milliseconds since 1970; undefined if it has no event. */
  readonly lastEventAt: number | undefined;
}

/** One member of the cluster: its Talos and its Kubernetes facts together. */
export interface Node {
  /** Name of the Kubernetes Node object. */
  readonly name: string;
  /** The address under which Talos forwards calls to it. */
  readonly address: string;
  readonly role: Role;
  /** SMBIOS UUID of the machine, or its machine id where the firmware has none; empty where the platform tells none. */
  readonly systemUuid: string;
  /** Talos' node ID, which is stored on disk and survives upgrades. Only runs read it. */
  readonly nodeId?: string;
  /** The upstream release, also for a custom build. */
  readonly talosVersion: Version;
  /** What a custom build appends to its version, such as `-1-g0123abc-dirty`; absent for an official build. */
  readonly buildSuffix?: string;
  /** Changes with every boot. */
  readonly bootId: string;
  /** As kubelet told it last, so that of the boot before until it reports; absent or empty where it tells none. */
  readonly kubeletBootId?: string;
  readonly stage: MachineStage;
  /** Talos' own verdict: time, network, services, static pods and Node are ready. */
  readonly machineReady: boolean;
  readonly unmetConditions: readonly string[];
  /** Present only in stage `booting`. */
  readonly pendingServices?: readonly PendingService[];
  /** `metal`, `aws`, … */
  readonly platform: string;
  /** The firmware starts nothing unsigned. False in its setup mode and with Secure Boot off. */
  readonly secureBoot: boolean;
  /** True when booted from a unified kernel image by systemd-boot; false means GRUB. */
  readonly bootedWithUki: boolean;
  /** Booted from an image signed for Secure Boot, to whose measurements its disks may be sealed. */
  readonly bootedSigned: boolean;
  readonly schematic: Schematic | undefined;
  readonly extensions: readonly Extension[];
  readonly install: InstallConfiguration;
  readonly configuration?: ConfigurationFacts;
  readonly kubeletVersion: Version;
  /** Static pods of this node; empty on workers. */
  readonly components: readonly ControlPlaneComponent[];
  /** The Node object's condition Ready is True. */
  readonly kubernetesReady: boolean;
  readonly unschedulable: boolean;
  /** Value of our annotation on a node that we cordoned and have not restored. */
  readonly cordonMark: string | undefined;
  /** Talos' own drain left its annotation `talos.dev/cordoned`. */
  readonly cordonedByTalos: boolean;
  /** Of the Node object. */
  readonly labels: Readonly<Record<string, string>>;
  /** Why someone keeps it out of upgrades; undefined if it is not locked. */
  readonly lock: string | undefined;
  /** How it came back from an earlier upgrade of ours, as its annotation tells. */
  readonly fallback: Fallback | undefined;
  /** An upgrade that was begun and neither proven nor given up; absent if there is none. */
  readonly attempt?: UpgradeAttempt;
}

/** A node that should be there but could not be read; plans refuse to start with one. */
export interface UnreadableNode {
  readonly name: string;
  readonly address: string;
  readonly role: Role | undefined;
  readonly reason: string;
  /** Absent where it merely does not answer. */
  readonly cause?: UnreadableCause;
  /** Its Node is Ready and may be given pods, whatever keeps us from reading it; absent where that is not so. */
  readonly takesPods?: true;
}

/** What keeps us from reading a node, each to be mended in its own way. */
type UnreadableCause =
  /** Talos there has no certificate of this cluster, as a machine that lost its configuration. */
  | "unconfigured"
  /** Another machine answers at its address. */
  | "another-machine"
  /** Talos answers, and Kubernetes has no Node of it. */
  | "unregistered"
  /** The same, as its machine configuration wants it. */
  | "never-registers"
  /** A worker of which Kubernetes hears nothing either. */
  | "away";

/** A Node of Kubernetes behind which no machine of Talos stands, or none that the upgrade needs. */
export interface StrayNode {
  readonly name: string;
  readonly address: string;
  /** The operating system that its kubelet tells, such as `Ubuntu 22.04.5 LTS`. */
  readonly osImage: string;
  /** The node that has its address now; undefined for a machine that runs another system. */
  readonly successor: string | undefined;
  /** Present for a worker of Talos that cannot be read and that the upgrade leaves out. */
  readonly spared?: {
    /** Why it cannot be read. */
    readonly reason: string;
    /** As its kubelet told them last. */
    readonly talosVersion: Version;
    readonly kubeletVersion: Version;
  };
  /** It is Ready and may be given pods. */
  readonly takesPods: boolean;
}

/** Whether a control-plane node's machine configuration disables the component. Talos ignores the setting on workers. */
export function disables(
  { role, configuration }: Pick<Node, "role" | "configuration">,
  component: OptionalComponent | ConfiguredComponent,
): boolean {
  return (
    role === "controlplane" && configuration?.disabled?.some((name) => name === component) === true
  );
}

/**
 * Whether two nodes of one name are the same machine, as far as can be determined. A board's bootloader provides
 * its UUID and is replaced by an upgrade, so an unchanged node ID also counts.
 */
export function isSameMachine(
  left: Pick<Node, "systemUuid" | "nodeId">,
  right: Pick<Node, "systemUuid" | "nodeId">,
): boolean {
  if (left.nodeId !== undefined && left.nodeId === right.nodeId) return true;
  if (left.systemUuid === "" || right.systemUuid === "") return true;
  return left.systemUuid === right.systemUuid;
}

/**
 * Annotation of a Node that we cordoned. Its value, `true` or `false`, says whether the Node was unschedulable before,
 * so that any later run can restore what it found.
 */
export const cordonMark = "talos-upgrade.pulumi.com/cordoned";

/** Annotation that Talos sets on a Node that its own drain cordoned (node_apply.go, v1.9 to v1.14). */
export const talosCordonMark = "talos.dev/cordoned";

/** Whether pods can be placed on the node once the cordons of a killed run are undone, which a run does first. */
export function takesPods({
  unschedulable,
  cordonMark: mark,
}: {
  readonly unschedulable: boolean;
  readonly cordonMark: string | undefined;
}): boolean {
  return !unschedulable || mark === "false";
}

/** Annotation by which a human keeps a Node out of every upgrade; its value is the reason, for people. */
export const lockMark = "talos-upgrade.pulumi.com/locked";
