import { parseImageReference, virtualExtensions } from "../model/images";
import {
  autoscalerAnnotation,
  changeAnnotation,
  type ControlPlaneComponent,
  controlPlaneNames,
  cordonAnnotation,
  disables,
  type Extension,
  lockAnnotation,
  type Node,
  type Schematic,
  talosCordonAnnotation,
  talosctlCordonAnnotation,
} from "../model/node";
import { readRebootAnnotations } from "../model/reboot-request";
import type { ClusterSnapshot, ComponentPod } from "../model/snapshot";
import { parseBuildVersion, type Version } from "../model/version";
import type { ExtensionFacts, KubernetesNodeFacts } from "../ports";
import { readUpgradeAnnotations } from "../state/fallbacks";
import type { PodFacts } from "../workloads/pod";
import type { Candidate } from "./find-candidates";
import type { NodeIdentity, TalosNodeFacts } from "./read-node";

/** What Talos and Kubernetes report about one node. */
interface NodeSources {
  readonly candidate: Candidate;
  readonly facts: TalosNodeFacts;
  readonly identity: NodeIdentity;
  readonly kubernetes: KubernetesNodeFacts;
  /** Pods of the namespace `kube-system`, at least those on this node. */
  readonly systemPods: readonly PodFacts[];
}

/** Joins a node's Talos and Kubernetes facts. */
export function buildNode(sources: NodeSources): Node {
  const { candidate, facts, identity, kubernetes, systemPods } = sources;
  const schematic = readSchematic(facts.extensions);
  const { bootId } = identity;
  const { talosVersion, buildSuffix } = facts.version;
  const { pendingServices, configuration } = facts;
  const role = facts.role ?? candidate.role ?? kubernetes.role;
  const { name, annotations } = kubernetes;
  const node = {
    name,
    address: candidate.address,
    role,
    systemUuid: identity.systemUuid,
    talosVersion,
    ...(buildSuffix === undefined ? {} : { buildSuffix }),
    bootId,
    kubeletBootId: kubernetes.bootId,
    stage: facts.status.stage,
    machineReady: facts.status.ready,
    unmetConditions: facts.status.unmetConditions,
    ...(pendingServices === undefined ? {} : { pendingServices }),
    platform: facts.version.platform,
    ...facts.security,
    schematic,
    extensions: readExtensions(facts.extensions),
    install: facts.install,
    configuration,
    ...(facts.configurationDigest && { configurationDigest: facts.configurationDigest }),
    ...(facts.staged && { staged: facts.staged }),
    ...(facts.stagedEtcd && { stagedEtcd: facts.stagedEtcd }),
    kubeletVersion: kubernetes.kubeletVersion,
    components: controlPlaneComponents(systemPods, name).filter(
      (component) => !disables({ role, configuration }, component.name),
    ),
    kubernetesReady: kubernetes.ready,
    unschedulable: kubernetes.unschedulable,
    cordonState: annotations[cordonAnnotation],
    cordonedByTalos: annotations[talosCordonAnnotation] === "true",
    ...(annotations[talosctlCordonAnnotation] === "true" && { cordonedByTalosctl: true as const }),
    ...(kubernetes.hasWaitingTaint && { hasWaitingTaint: kubernetes.hasWaitingTaint }),
    ...(kubernetes.pressure && { pressure: kubernetes.pressure }),
    ...(autoscalerAnnotation in annotations && { isProtectedFromAutoscalers: true as const }),
    labels: kubernetes.labels,
    lock: annotations[lockAnnotation],
    ...readRebootAnnotations(annotations),
    ...(changeAnnotation in annotations && { storedChange: annotations[changeAnnotation] }),
  };
  return { ...node, ...readUpgradeAnnotations(annotations, node) };
}

/** The schematic that a node runs; undefined when its image does not come from a factory. */
export function readSchematic(extensions: readonly ExtensionFacts[]): Schematic | undefined {
  const entry = extensions.find(({ name }) => name === "schematic");
  if (entry === undefined || entry.version === "") return undefined;
  return { id: entry.version, factory: factoryHost(entry.author) };
}

/** The real extensions, sorted by name. */
export function readExtensions(extensions: readonly ExtensionFacts[]): readonly Extension[] {
  return extensions
    .filter(({ name }) => !virtualExtensions.includes(name))
    .map(({ name, version }) => ({ name, version }))
    .sort((left, right) => (left.name < right.name ? -1 : 1));
}

/** `Image Factory (https://factory.talos.dev)`: v1.14.0-rc.1 controllers/runtime/image_factory_schematic.go. */
function factoryHost(author: string): string | undefined {
  return /\(https?:\/\/([^/\s)]+)/.exec(author)?.[1];
}

/** The static pods of the control plane on one node, in a fixed order. */
export function controlPlaneComponents(
  systemPods: readonly PodFacts[],
  node: string,
): readonly ControlPlaneComponent[] {
  return controlPlaneNames.flatMap((name) =>
    podsOf(systemPods, name)
      .filter((pod) => pod.node === node)
      .slice(0, 1)
      .map(({ version, ready }) => ({ name, version, ready })),
  );
}

/** The kube-proxy pods, sorted by node. */
export function kubeProxyPods(systemPods: readonly PodFacts[]): readonly ComponentPod[] {
  return podsOf(systemPods, "kube-proxy").sort((left, right) => (left.node < right.node ? -1 : 1));
}

/**
 * The kube-proxy pods, split by whether `upgrade-k8s` updates them. It only applies Talos' DaemonSet `kube-proxy`,
 * and a configuration that disables the proxy has no such manifest (v1.13.0 controllers/k8s/manifest.go).
 */
export function splitKubeProxy(
  systemPods: readonly PodFacts[],
  nodes: readonly Pick<Node, "role" | "configuration">[],
): Pick<ClusterSnapshot, "kubeProxy" | "unmanagedKubeProxy"> {
  const isDisabled = nodes.some((node) => disables(node, "kube-proxy"));
  const isManaged = ({ controller }: PodFacts): boolean =>
    !isDisabled && (controller === undefined || controller.name === "kube-proxy");
  const unmanaged = systemPods
    .filter((pod) => !isManaged(pod))
    .flatMap((pod) => {
      const daemonSet = pod.controller?.kind === "DaemonSet" ? pod.controller.name : undefined;
      return podsOf([pod], "kube-proxy").map((found) => ({ ...found, daemonSet }));
    });
  return {
    kubeProxy: kubeProxyPods(systemPods.filter(isManaged)),
    ...(unmanaged.length === 0 ? {} : { unmanagedKubeProxy: unmanaged }),
  };
}

/** By the label `k8s-app`, as `talosctl upgrade-k8s` finds them (v1.14 pkg/cluster/kubernetes/detect.go). */
function podsOf(systemPods: readonly PodFacts[], component: string): ComponentPod[] {
  return systemPods
    .filter((pod) => pod.labels["k8s-app"] === component && !pod.terminating)
    .flatMap((pod) => {
      const version = versionOf(pod.images, component);
      return version === undefined
        ? []
        : [{ component, node: pod.node, version, ready: pod.ready }];
    });
}

/** The version in the tag of the component's image. Matches the last part of the repository, which mirrors keep. */
function versionOf(images: readonly string[], component: string): Version | undefined {
  return images
    .map(parseImageReference)
    .filter((reference) => reference?.repository.split("/").at(-1)?.startsWith(component) === true)
    .map((reference) => parseBuildVersion(reference?.tag ?? "")?.release)
    .find((version) => version !== undefined);
}
