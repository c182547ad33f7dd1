import type { Fallback, UpgradeAttempt } from "./fallback";
import type { Version } from "./version";
import { listed } from "./text";
import type { Pressure } from "./pressure";

/** A machine's role, spelled as in the Talos machine configuration. */
export type Role = "controlplane" | "worker";

/** A Talos machine's stages, as in `MachineStatus` (Talos api/machine/machine.proto). */
export const machineStages = [
  "unknown",
  "booting",
  "installing",
  "maintenance",
  "running",
  "rebooting",
  "shutting down",
  "resetting",
  "upgrading",
] as const;

export type MachineStage = (typeof machineStages)[number];

/** In the order of their upgrade. The later ones depend on the first. */
export const controlPlaneNames = [
  "kube-apiserver",
  "kube-controller-manager",
  "kube-scheduler",
] as const;

/** The image-factory schematic that a node runs, read from its virtual extension `schematic`. */
export interface Schematic {
  readonly id: string;
  /** Host of the factory that built the image, such as `factory.talos.dev`, if the image reports it. */
  readonly factory: string | undefined;
}

/** A system extension as the running node reports it; the virtual `schematic` is not among them. */
export interface Extension {
  readonly name: string;
  readonly version: string;
}

/** One Kubernetes control-plane component running as a static pod of a node. */
export interface ControlPlaneComponent {
  readonly name: (typeof controlPlaneNames)[number];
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

/** A Kubernetes component that a machine configuration can configure. */
export type ConfiguredComponent = ControlPlaneComponent["name"] | "kubelet" | "kube-proxy";

/** A Kubernetes component that a machine configuration can disable. */
export type OptionalComponent =
  "kube-controller-manager" | "kube-scheduler" | "kube-proxy" | "coredns";

/** An image or repository for each Kubernetes component that has a custom one. */
export type KubernetesImages = Readonly<Partial<Record<ConfiguredComponent, string>>>;

/** The extra arguments that a machine configuration passes to a component. Names only, never values. */
export interface ComponentSettings {
  readonly component: ConfiguredComponent;
  /** Without leading dashes. */
  readonly flags: readonly string[];
  /** Turned on or off. */
  readonly featureGates: readonly string[];
  /** Those of `featureGates` that are turned off; absent if there are none. */
  readonly disabledGates?: readonly string[];
  /** The group versions that `--runtime-config` names; absent if there are none. */
  readonly apis?: readonly string[];
  /** Turned on by a flag. */
  readonly admissionPlugins: readonly string[];
}

/** Other facts of a machine configuration that plans and preflight checks need. Contains no secrets. */
export interface ConfigurationFacts {
  /** Kubernetes images as written; absent if Talos uses its default. */
  readonly images: KubernetesImages;
  /** `cluster.etcd.image`, or `image` of an EtcdMemberConfig; absent if Talos uses its default. */
  readonly etcdImage?: string;
  /** Kinds of the documents other than the main one, such as `SideroLinkConfig`. */
  readonly documentKinds: readonly string[];
  /** Only components that have settings. */
  readonly settings: readonly ComponentSettings[];
  /** `.machine.install.extensions` is not empty. */
  readonly installsExtensions: boolean;
  /** `.machine.kubelet.skipNodeRegistration`; absent where it is not set. */
  readonly skipsRegistration?: true;
  /** Components that Talos neither deploys nor upgrades; absent if there are none. */
  readonly disabled?: readonly OptionalComponent[];
  /** Hash of the keys, without values: nodes with the same shape are accepted or refused alike. */
  readonly shape: string;
}

/** A machine configuration that differs from the active one, and that the next boot activates. Contains no secrets. */
interface StagedConfiguration extends Pick<ConfigurationFacts, "images" | "settings"> {
  /** The node's `configurationDigest` once it is active. */
  readonly digest: string;
  /** What differs: paths in the main document, such as `cluster.etcd.image`, and the kinds of other documents. */
  readonly fields: readonly string[];
}

/**
 * One value of `rebootRequest`, and the boots that it ends. A node is due for as long as it is in one of them. So the
 * request is never updated, and it holds across kills, new and re-registered Nodes, and reboots for other reasons.
 */
export interface RebootRequest {
  /** A digest of the value. */
  readonly id: string;
  /** Digests of the boot IDs of all nodes when the value was first seen. */
  readonly boots: readonly string[];
  /** Digests of the values that the resource had before. They request nothing any more. */
  readonly earlier?: readonly string[];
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
  /** The address to which the Talos API proxies calls for this node. */
  readonly address: string;
  readonly role: Role;
  /** SMBIOS UUID of the machine, or its machine ID if the firmware has none; empty if the platform reports neither. */
  readonly systemUuid: string;
  /** Talos' node ID, which is stored on disk and survives upgrades. Only runs read it. */
  readonly nodeId?: string;
  /** The upstream release, also for a custom build. */
  readonly talosVersion: Version;
  /** What a custom build appends to its version, such as `-1-g0123abc-dirty`; absent for an official build. */
  readonly buildSuffix?: string;
  /** Changes with every boot. */
  readonly bootId: string;
  /** As last reported by the kubelet, so stale just after a reboot; absent or empty if not reported. */
  readonly kubeletBootId?: string;
  readonly stage: MachineStage;
  /** Talos' readiness: time, network, services, static pods and Node are ready. */
  readonly machineReady: boolean;
  readonly unmetConditions: readonly string[];
  /** Present only in stage `booting`. */
  readonly pendingServices?: readonly PendingService[];
  /** `metal`, `aws`, … */
  readonly platform: string;
  /** The firmware enforces Secure Boot. False in setup mode. */
  readonly secureBoot: boolean;
  /** True when booted from a unified kernel image by systemd-boot; false means GRUB. */
  readonly bootedWithUki: boolean;
  /** Booted from an image signed for Secure Boot, to whose measurements its disks may be sealed. */
  readonly bootedSigned: boolean;
  readonly isSelinuxEnforcing?: true;
  readonly schematic: Schematic | undefined;
  readonly extensions: readonly Extension[];
  readonly install: InstallConfiguration;
  readonly configuration?: ConfigurationFacts;
  /** Of the whole active configuration, whose keys make it impossible to guess. */
  readonly configurationDigest?: string;
  readonly staged?: StagedConfiguration;
  /** Present if a staged machine configuration sets another etcd image than the active one, or no longer sets one. */
  readonly stagedEtcd?: { readonly image: string | undefined };
  readonly kubeletVersion: Version;
  /** Static pods of this node; empty on workers. */
  readonly components: readonly ControlPlaneComponent[];
  /** The Node object's condition Ready is True. */
  readonly kubernetesReady: boolean;
  readonly unschedulable: boolean;
  /** Value of our annotation on a node that we cordoned and have not restored. */
  readonly cordonState: string | undefined;
  /** Talos' own drain left its annotation `talos.dev/cordoned`. */
  readonly cordonedByTalos: boolean;
  /** Present if the Node has `talosctlCordonAnnotation`. */
  readonly cordonedByTalosctl?: true;
  /** Present if the Node has `waitingTaint`. */
  readonly hasWaitingTaint?: true;
  /** Absent if it has no pressure condition. */
  readonly pressure?: readonly Pressure[];
  /** Present if the Node has `autoscalerAnnotation`. */
  readonly isProtectedFromAutoscalers?: true;
  /** Of the Node object. */
  readonly labels: Readonly<Record<string, string>>;
  /** Why it is excluded from upgrades; undefined if it is not locked. */
  readonly lock: string | undefined;
  /** The failure of an earlier upgrade, from the fallback annotation. */
  readonly fallback: Fallback | undefined;
  /** An upgrade that was started and neither verified nor abandoned; absent if there is none. */
  readonly attempt?: UpgradeAttempt;
  /** By annotation; absent if there are none. */
  readonly rebootRequests?: Readonly<Record<string, RebootRequest>>;
  /** The value of `changeAnnotation`. */
  readonly storedChange?: string;
}

/** A node that should be there but could not be read; plans refuse to start with one. */
export interface UnreadableNode {
  readonly name: string;
  readonly address: string;
  readonly role: Role | undefined;
  readonly reason: string;
  /** Absent if it simply does not respond. */
  readonly cause?: UnreadableCause;
  /** What its kubelet last reported; absent if it has no Node, or that names no Talos version. */
  readonly reported?: Pick<Node, "talosVersion" | "kubeletVersion" | "labels">;
  /** Present if its Node is Ready and schedulable, although Talos cannot be read. */
  readonly takesPods?: true;
}

/** Why a node cannot be read. Each cause needs a different fix. */
type UnreadableCause =
  /** It does not present a certificate of this cluster, as when a machine has lost its configuration. */
  | "unconfigured"
  /** Another machine responds at its address. */
  | "another-machine"
  /** Talos responds, but Kubernetes has no Node for it. */
  | "unregistered"
  /** The same, because its machine configuration skips registration. */
  | "never-registers"
  /** A worker that has also stopped reporting to Kubernetes. */
  | "away";

/** A Kubernetes Node without a Talos machine, or with one that the upgrade does not need. */
export interface UnmanagedNode {
  readonly name: string;
  readonly address: string;
  /** The operating system that its kubelet reports, such as `Ubuntu 22.04.5 LTS`. */
  readonly osImage: string;
  /** The node that has its address now; undefined for a machine that runs another system. */
  readonly successor: string | undefined;
  /** Present for an unreadable Talos worker that the upgrade skips. */
  readonly skipped?: {
    /** Why it cannot be read. */
    readonly reason: string;
    /** Its Node's condition. A worker behind a firewall is unreadable, but Ready. */
    readonly isReady?: boolean;
    /** As last reported by its kubelet. */
    readonly talosVersion: Version;
    readonly kubeletVersion: Version;
    /** Of the Node object; present if `nodeSelector` is set. */
    readonly labels?: Readonly<Record<string, string>>;
  };
  /** It is Ready and schedulable. */
  readonly takesPods: boolean;
}

/** Short enough for a message and for the run record. */
export function describeFields({ fields }: StagedConfiguration): string {
  return listed(fields, 10).slice(0, 1_024);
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
export const cordonAnnotation = "talos-upgrade.pulumi.com/cordoned";

/** Annotation of a changed Node in a large cluster: its entry of the current hop, for which the run record has no room. */
export const changeAnnotation = "talos-upgrade.pulumi.com/change";

/** Holds the previous values of the autoscaler annotations that we changed, as JSON, so that any later run can restore them. */
export const autoscalerAnnotation = "talos-upgrade.pulumi.com/autoscaler-annotations";

/** Takes a Node out of external load balancers. Most ignore the value, but Calico requires this one. */
export const exclusionLabel = {
  key: "node.kubernetes.io/exclude-from-external-load-balancers",
  value: "true",
} as const;

/** Shows that a run has set `exclusionLabel`. Unlike an annotation, kubectl can select by it. */
export const ownExclusionLabel = "talos-upgrade.pulumi.com/excluded";

/** The keys of the labels with which a run has taken a Node out of the load balancers. */
export function ownExclusionKeys(labels: Readonly<Record<string, string>>): readonly string[] {
  const { key, value } = exclusionLabel;
  const markers = ownExclusionLabel in labels ? [ownExclusionLabel] : [];
  // Version 0.4.0 used a value of its own instead.
  const isOwn =
    labels[key] === "pulumi-talos-upgrade" || (markers.length > 0 && labels[key] === value);
  return isOwn ? [key, ...markers] : markers;
}

/** During a run, the taint of the nodes that the current hop will still reboot. */
export const waitingTaint = {
  key: "talos-upgrade.pulumi.com/waiting",
  effect: "PreferNoSchedule",
} as const;

/** Annotation that Talos sets on a Node that its own drain cordoned (node_apply.go, v1.9 to v1.14). */
export const talosCordonAnnotation = "talos.dev/cordoned";

/**
 * Newer releases of talosctl annotate the cordon of their own drain with this. Talos never removes that cordon
 * (siderolabs/talos c9c11bef, pkg/machinery/constants/constants.go).
 */
export const talosctlCordonAnnotation = "talos.dev/client-cordoned";

/** Whether the node is schedulable once the cordons of a killed run are undone, which a run does first. */
export function takesPods({
  unschedulable,
  cordonState: annotation,
}: {
  readonly unschedulable: boolean;
  readonly cordonState: string | undefined;
}): boolean {
  return !unschedulable || annotation === "false";
}

/** Annotation with which a user excludes a Node from all upgrades; its value is the reason. */
export const lockAnnotation = "talos-upgrade.pulumi.com/locked";
