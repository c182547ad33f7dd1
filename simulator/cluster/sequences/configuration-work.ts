import { isAtLeastMinor } from "../../../provider/model/version";
import { findImage } from "../factory/registry";
import { startedKubeletImage } from "../faults/kubernetes-faults";
import { internalsOf } from "../internals";
import { isSameJson } from "../json";
import { silenceKubelet } from "../kubernetes/node-objects";
import { syncOptionalStaticPods } from "../kubernetes/static-pods";
import { effectiveImage } from "../machine-configuration/default-images";
import { configurationOf, readConfiguration } from "../machine-configuration/read";
import {
  extraArgsOf,
  rendersStaticPod,
  startsKubelet,
  startupError,
} from "../machine-configuration/startup";
import { updateMachineStatus, setService, stopService } from "../node/services";
import { runOnNode, type Procedure } from "../procedure";
import { notifyListeners } from "../record";
import {
  type ContainerRuns,
  type ControlPlaneComponentName,
  controlPlaneComponents,
  type SimulatedCluster,
  type SimulatedNode,
} from "../types";
import { recordKubeletRestart } from "../kubernetes/kubelet-effects";
import { defectsOfKind } from "../defects/passive-defects";
import { imageVersion } from "../compatibility";
import { backoffMs } from "../kubernetes/crash-loops";
import { componentRunMs } from "../node/component-programs";

/** What a new configuration changes. */
interface ConfigurationChange {
  readonly kubelet: boolean;
  readonly components: readonly ControlPlaneComponentName[];
}

/** Activates a configuration and increments the versions of the resources derived from it. */
export function adoptConfiguration(
  sim: SimulatedCluster,
  node: SimulatedNode,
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
  if (before.disabled.join() !== after.disabled.join()) syncOptionalStaticPods(sim, node);
  const kubelet = before.kubeletImage !== after.kubeletImage;
  if (kubelet) node.kubeletSpecVersion += 1;
  notifyListeners(sim, { kind: "node", node: node.name });
  return { kubelet, components };
}

/**
 * Talos' `persistent` configuration. It exists since 1.10, and only if one was applied since the last boot
 * (v1.10.0 and v1.13.9 …/controllers/config/acquire.go, …/v1alpha1_server.go).
 */
export function persistentConfiguration(
  sim: SimulatedCluster,
  node: SimulatedNode,
): string | undefined {
  if (!isAtLeastMinor(node.running.talosVersion, 10)) return undefined;
  return internalsOf(sim).stagedConfigurations.get(node.name);
}

/** Activates a staged configuration during boot. Nothing is running yet, so nothing is restarted. */
export function adoptStagedConfiguration(sim: SimulatedCluster, node: SimulatedNode): void {
  const { stagedConfigurations } = internalsOf(sim);
  const yaml = stagedConfigurations.get(node.name);
  stagedConfigurations.delete(node.name);
  if (yaml !== undefined && yaml !== node.machineConfig) adoptConfiguration(sim, node, yaml);
}

/**
 * Asynchronously restarts the components that a new configuration changes. kube-proxy follows the manifests instead
 * (v1.13.0 pkg/cluster/kubernetes/talos_managed.go PerformManifestsSync).
 */
export function followConfiguration(
  sim: SimulatedCluster,
  node: SimulatedNode,
  change: ConfigurationChange,
): void {
  // The API server's pod has an annotation with the version of all rendered files, including the scheduler's
  // (v1.9.0 to v1.14.0-rc.1 …/controllers/k8s/render_config_static_pods.go).
  const restarted = new Set<ControlPlaneComponentName>(
    change.components.includes("kube-scheduler")
      ? ["kube-apiserver", ...change.components]
      : change.components,
  );
  for (const component of restarted) runOnNode(sim, node, restartStaticPod(sim, node, component));
  if (change.kubelet) runOnNode(sim, node, restartKubelet(sim, node));
}

/** kubelet starts with the image of the configuration, unless it rejects its settings. */
export function startKubelet(sim: SimulatedCluster, node: SimulatedNode): void {
  const image = effectiveImage(node, "kubelet");
  const runMs = componentRunMs(sim, { node, component: "kubelet", image });
  if (runMs === 0 || !startsKubelet(node, image)) {
    setService(sim, node, { id: "kubelet", state: "Failed" });
    return;
  }
  registerKubelet(sim, node, image);
  const { kubeletSpecVersion } = node;
  const isCurrent = (): boolean => node.kubeletSpecVersion === kubeletSpecVersion;
  if (runMs < Infinity) runOnNode(sim, node, failKubelet(sim, node, runMs), isCurrent);
}

/** The kubelet stays down until it is reconfigured or the node reboots. */
function* failKubelet(sim: SimulatedCluster, node: SimulatedNode, afterMs: number): Procedure {
  yield afterMs;
  silenceKubelet(sim, node);
  setService(sim, node, { id: "kubelet", state: "Failed" });
}

/** Registers the kubelet. The Node is updated before the service event, after which talosctl polls the Node. */
export function registerKubelet(sim: SimulatedCluster, node: SimulatedNode, image: string): void {
  node.kubelet.image = startedKubeletImage(sim, node, image);
  node.kubelet.isReporting = true;
  node.kubelet.silentSince = undefined;
  internalsOf(sim).reconcile();
  setService(sim, node, { id: "kubelet", state: "Running", healthy: true });
  notifyListeners(sim, { kind: "node", node: node.name });
}

/** kubelet stops, comes back with the image of the configuration, and is healthy again. */
export function* restartKubelet(sim: SimulatedCluster, node: SimulatedNode): Procedure {
  const { kubeletSpecVersion, bootId } = node;
  stopService(sim, node, "kubelet");
  silenceKubelet(sim, node);
  yield sim.options.durations.kubeletRestart / 2;
  setService(sim, node, { id: "kubelet", state: "Preparing" });
  setService(sim, node, { id: "kubelet", state: "Running" });
  yield sim.options.durations.kubeletRestart / 2;
  // A newer configuration has started another restart, which takes over.
  if (node.kubeletSpecVersion !== kubeletSpecVersion || node.bootId !== bootId) return;
  if (node.services.get("kubelet")?.state !== "Running") return;
  recordKubeletRestart(sim, node);
  const previous = node.kubelet.image;
  startKubelet(sim, node);
  if (minorOfImage(node.kubelet.image) === minorOfImage(previous)) return;
  // A kubelet of another minor restarts the static pods (seen on real nodes).
  // It stops them within seconds, however long they then take to start.
  const stopMs = Math.min(sim.options.durations.staticPodRestart / 3, 8_000);
  for (const [component, { isReady }] of node.staticPods)
    if (isReady) runOnNode(sim, node, restartStaticPod(sim, node, component, stopMs));
}

function minorOfImage(image: string): string | undefined {
  return /:v(\d+\.\d+)/.exec(image)?.[1];
}

/** Starts every static pod with its configured image. */
export function runStaticPods(sim: SimulatedCluster, node: SimulatedNode): void {
  for (const [component, pod] of node.staticPods) {
    pod.image = effectiveImage(node, component);
    pod.configVersion = node.componentVersions[component];
    pod.isReady = startContainer(sim, node, component);
    delete pod.isRestarting;
  }
  internalsOf(sim).reconcile();
  notifyListeners(sim, { kind: "node", node: node.name });
}

/** By then, a scheduler without its API server has lost its lease or has failed to fill its caches. */
const schedulerPatienceMs = 120_000;

/** Replaces a static pod and waits until it is Ready. A newer configuration supersedes the restart. */
export function* restartStaticPod(
  sim: SimulatedCluster,
  node: SimulatedNode,
  component: ControlPlaneComponentName,
  stopMs = sim.options.durations.staticPodRestart / 3,
): Procedure {
  const { staticPodRestart, apiServerStart } = sim.options.durations;
  const version = node.componentVersions[component];
  yield stopMs;
  const stopped = node.staticPods.get(component);
  if (stopped !== undefined) {
    stopped.isRestarting = true;
    delete stopped.isReportedEarly;
    delete stopped.isStarvingScheduler;
  }
  setReady(sim, node, component, false);
  yield (staticPodRestart * 2) / 3;
  const pod = node.staticPods.get(component);
  if (pod === undefined || node.componentVersions[component] !== version) return;
  pod.image = effectiveImage(node, component);
  pod.configVersion = version;
  if (component === "kube-apiserver" && apiServerStart > 0) {
    pod.isReportedEarly = !isAtLeastMinor(node.running.talosVersion, 14);
    setReady(sim, node, component, false);
    yield Math.min(apiServerStart, schedulerPatienceMs);
    if (apiServerStart > schedulerPatienceMs && node.componentVersions[component] === version) {
      pod.isStarvingScheduler = true;
      setReady(sim, node, component, false);
      yield apiServerStart - schedulerPatienceMs;
    }
    if (node.componentVersions[component] !== version) return;
    delete pod.isStarvingScheduler;
  }
  delete pod.isRestarting;
  setReady(sim, node, component, startContainer(sim, node, component));
}

/** Returns whether the static pod is ready. If its program lets it exit later, it then enters a crash loop. */
function startContainer(
  sim: SimulatedCluster,
  node: SimulatedNode,
  component: ControlPlaneComponentName,
): boolean {
  const pod = node.staticPods.get(component);
  if (pod === undefined) return false;
  delete pod.runs;
  const runMs = componentRunMs(sim, { node, component, image: pod.image });
  if (runMs === 0 || !canRun(sim, node, component)) return false;
  if (runMs === Infinity) return true;
  const runs = { bootId: node.bootId, restartCount: 0, startedAt: sim.clock.now(), crashes: 0 };
  pod.runs = runs;
  const isCurrent = (): boolean => pod.runs === runs && pod.isRestarting !== true;
  runOnNode(sim, node, crashLoop(sim, node, component, { runs, runMs }), isCurrent);
  return true;
}

function* crashLoop(
  sim: SimulatedCluster,
  node: SimulatedNode,
  component: ControlPlaneComponentName,
  { runs, runMs }: { readonly runs: ContainerRuns; readonly runMs: number },
): Procedure {
  for (;;) {
    yield runMs;
    runs.crashes += 1;
    const downMs = backoffMs(runs.crashes) + sim.options.durations.podStart;
    runs.lastRun = { startedAt: runs.startedAt, finishedAt: sim.clock.now() };
    runs.restartsAt = sim.clock.now() + downMs;
    setReady(sim, node, component, false);
    yield downMs;
    runs.restartCount += 1;
    runs.startedAt = sim.clock.now();
    runs.restartsAt = undefined;
    setReady(sim, node, component, true);
  }
}

function canRun(
  sim: SimulatedCluster,
  node: SimulatedNode,
  component: ControlPlaneComponentName,
): boolean {
  const image = effectiveImage(node, component);
  const crashes = defectsOfKind(sim, "component-crashes").some(
    (defect) => defect.component === component && defect.kubernetesVersion === imageVersion(image),
  );
  return (
    !crashes &&
    findImage(sim, image) !== undefined &&
    rendersStaticPod(node, component) &&
    startupError(node, component, image) === undefined
  );
}

function setReady(
  sim: SimulatedCluster,
  node: SimulatedNode,
  component: ControlPlaneComponentName,
  isReady: boolean,
): void {
  const pod = node.staticPods.get(component);
  if (pod !== undefined) pod.isReady = isReady;
  internalsOf(sim).reconcile();
  updateMachineStatus(sim, node);
  notifyListeners(sim, { kind: "node", node: node.name });
}
