import { isAtLeastMinor } from "../../../provider/model/version";
import { findImage } from "../factory/registry";
import { startedKubeletImage } from "../faults/kubernetes-faults";
import { internalsOf } from "../internals";
import { isSameJson } from "../json";
import { silenceKubelet } from "../kubernetes/node-objects";
import { syncOptionalStaticPods } from "../kubernetes/static-pods";
import { effectiveImage } from "../machine-configuration/default-images";
import { configurationOf, readConfiguration } from "../machine-configuration/read";
import { extraArgsOf, rendersStaticPod, startsKubelet } from "../machine-configuration/startup";
import { judgeMachine, setService, stopService } from "../node/services";
import { playOn, type Story } from "../play";
import { announce } from "../record";
import {
  type ControlPlaneComponentName,
  controlPlaneComponents,
  type World,
  type WorldNode,
} from "../types";

/** What a new configuration changes. */
interface ConfigurationChange {
  readonly kubelet: boolean;
  readonly components: readonly ControlPlaneComponentName[];
}

/** Makes the configuration the active one and counts up the versions of the resources that follow from it. */
export function adoptConfiguration(
  world: World,
  node: WorldNode,
  yaml: string,
): ConfigurationChange {
  const before = configurationOf(node);
  const after = readConfiguration(yaml);
  node.machineConfig = yaml;
  node.machineConfigVersion += 1;
  const components = (node.role === "controlplane" ? controlPlaneComponents : []).filter(
    (component) =>
      before.componentImages[component] !== after.componentImages[component] ||
      (component === "kube-apiserver" &&
        !isSameJson(
          extraArgsOf(before.cluster, "apiServer"),
          extraArgsOf(after.cluster, "apiServer"),
        )),
  );
  for (const component of components) node.componentVersions[component] += 1;
  if (before.disabled.join() !== after.disabled.join()) syncOptionalStaticPods(world, node);
  const kubelet = before.kubeletImage !== after.kubeletImage;
  if (kubelet) node.kubeletSpecVersion += 1;
  announce(world, { kind: "node", node: node.name });
  return { kubelet, components };
}

/**
 * What Talos has as `persistent`: from 1.10 on, and only once a configuration was applied since the last boot
 * (v1.10.0 and v1.13.9 …/controllers/config/acquire.go, …/v1alpha1_server.go).
 */
export function persistentConfiguration(world: World, node: WorldNode): string | undefined {
  if (!isAtLeastMinor(node.running.talosVersion, 10)) return undefined;
  return internalsOf(world).stagedConfigurations.get(node.name);
}

/** Takes over a configuration that waited for this boot. Everything starts from it, so nothing is restarted. */
export function adoptStagedConfiguration(world: World, node: WorldNode): void {
  const { stagedConfigurations } = internalsOf(world);
  const yaml = stagedConfigurations.get(node.name);
  stagedConfigurations.delete(node.name);
  if (yaml !== undefined && yaml !== node.machineConfig) adoptConfiguration(world, node, yaml);
}

/**
 * Restarts what a new configuration changes, each part in its own time. kube-proxy follows the manifests instead
 * (v1.13.0 pkg/cluster/kubernetes/talos_managed.go PerformManifestsSync).
 */
export function followConfiguration(
  world: World,
  node: WorldNode,
  change: ConfigurationChange,
): void {
  for (const component of change.components)
    playOn(world, node, restartStaticPod(world, node, component));
  if (change.kubelet) playOn(world, node, restartKubelet(world, node));
}

/** kubelet starts with the image of the configuration, unless it rejects its settings. */
export function startKubelet(world: World, node: WorldNode): void {
  const image = effectiveImage(node, "kubelet");
  if (startsKubelet(node, image)) registerKubelet(world, node, image);
  else setService(world, node, { id: "kubelet", state: "Failed" });
}

/** kubelet has registered: first the Node shows it, then the service, for which talosctl waits (talos.md §12.4). */
export function registerKubelet(world: World, node: WorldNode, image: string): void {
  node.kubelet.image = startedKubeletImage(world, node, image);
  node.kubelet.isReporting = true;
  node.kubelet.silentSince = undefined;
  internalsOf(world).reconcile();
  setService(world, node, { id: "kubelet", state: "Running", healthy: true });
  announce(world, { kind: "node", node: node.name });
}

/** kubelet stops, comes back with the image of the configuration, and is healthy again. */
export function* restartKubelet(world: World, node: WorldNode): Story {
  const { kubeletSpecVersion, bootId } = node;
  stopService(world, node, "kubelet");
  silenceKubelet(world, node);
  yield world.options.durations.kubeletRestart / 2;
  setService(world, node, { id: "kubelet", state: "Preparing" });
  setService(world, node, { id: "kubelet", state: "Running" });
  yield world.options.durations.kubeletRestart / 2;
  // A newer configuration restarts it once more; that story tells the end.
  if (node.kubeletSpecVersion !== kubeletSpecVersion || node.bootId !== bootId) return;
  if (node.services.get("kubelet")?.state !== "Running") return;
  startKubelet(world, node);
}

/** Every static pod runs what the configuration says. */
export function runStaticPods(world: World, node: WorldNode): void {
  for (const [component, pod] of node.staticPods) {
    pod.image = effectiveImage(node, component);
    pod.configVersion = node.componentVersions[component];
    pod.isReady = canRun(world, node, component);
  }
  internalsOf(world).reconcile();
  announce(world, { kind: "node", node: node.name });
}

/** The old pod ends, the new one is pulled, starts and gets Ready; a newer configuration takes over in between. */
export function* restartStaticPod(
  world: World,
  node: WorldNode,
  component: ControlPlaneComponentName,
): Story {
  const { staticPodRestart } = world.options.durations;
  const version = node.componentVersions[component];
  yield staticPodRestart / 3;
  setReady(world, node, component, false);
  yield (staticPodRestart * 2) / 3;
  const pod = node.staticPods.get(component);
  if (pod === undefined || node.componentVersions[component] !== version) return;
  pod.image = effectiveImage(node, component);
  pod.configVersion = version;
  setReady(world, node, component, canRun(world, node, component));
}

function canRun(world: World, node: WorldNode, component: ControlPlaneComponentName): boolean {
  const image = findImage(world, effectiveImage(node, component));
  return image !== undefined && rendersStaticPod(node, component);
}

function setReady(
  world: World,
  node: WorldNode,
  component: ControlPlaneComponentName,
  isReady: boolean,
): void {
  const pod = node.staticPods.get(component);
  if (pod !== undefined) pod.isReady = isReady;
  internalsOf(world).reconcile();
  judgeMachine(world, node);
  announce(world, { kind: "node", node: node.name });
}
