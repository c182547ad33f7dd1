import { hasEtcdControllers } from "../etcd/lifecycle";
import { findImage } from "../factory/registry";
import { triggerFaultOn } from "../faults/armed";
import { bootDelayOf } from "../faults/install-faults";
import { mountEtcdDirectory } from "../node/ephemeral";
import { etcdDataOf, internalsOf, setEtcdData } from "../internals";
import { syncMultipathService } from "../node/extension-services";
import { installSystem, prepareInstall, revertBootEntry } from "../node/install";
import {
  emitEvent,
  updateMachineStatus,
  setService,
  setStage,
  startServices,
} from "../node/services";
import { runProcedure, runOnNode, type Procedure } from "../procedure";
import { notifyListeners, recordEvent } from "../record";
import type { ExtensionService, SimulatedCluster, SimulatedNode } from "../types";
import { adoptStagedConfiguration, runStaticPods, startKubelet } from "./configuration-work";
import { rejoinEtcd } from "./etcd-service";
import { bootPhases } from "./run-sequence";

/** Boots a machine up to the point where machined responds. A fault may hold it down until it is cleared. */
export function boot(sim: SimulatedCluster, node: SimulatedNode): void {
  if (triggerFaultOn(sim, "node-stays-down", node.name) !== undefined) {
    hold(sim, node);
    return;
  }
  runProcedure(sim, bootProcedure(sim, node));
}

function hold(sim: SimulatedCluster, node: SimulatedNode): void {
  internalsOf(sim).heldBoots.set(node.name, () => {
    boot(sim, node);
  });
}

function* bootProcedure(sim: SimulatedCluster, node: SimulatedNode): Procedure {
  const { boot: bootTime } = sim.options.durations;
  yield bootTime + (node.board.extraBootMs ?? 0) + bootDelayOf(sim, node.name);
  // The machine was removed in the meantime.
  if (sim.nodes.get(node.name) !== node) return;
  if (triggerFaultOn(sim, "maintenance-mode", node.name) !== undefined) {
    node.stage = "maintenance";
    notifyListeners(sim, { kind: "node", node: node.name });
    hold(sim, node);
    return;
  }
  if (node.stagedImage !== undefined) yield* installStaged(sim, node, node.stagedImage);
  if (takesOldSlot(sim, node)) {
    // machined of the new system fails, restores the previous entry and reboots (v1.13.9 internal/app/machined/revert.go).
    yield bootTime;
    revertBootEntry(node);
  }
  comeUp(sim, node);
}

/** The next boot installs a staged upgrade, then reboots again (v1.12.0 …/v1alpha1_sequencer.go). */
function* installStaged(sim: SimulatedCluster, node: SimulatedNode, image: string): Procedure {
  node.stagedImage = undefined;
  const prepared = prepareInstall(sim, node, { image, path: "legacy" });
  yield sim.options.durations.install;
  if (prepared.kind === "ready") installSystem(sim, node, prepared.system);
  yield sim.options.durations.boot;
}

function takesOldSlot(sim: SimulatedCluster, node: SimulatedNode): boolean {
  if (!node.upgradeTag || node.bootTarget === node.running || node.bootsOtherEntry) return false;
  const { overlay } = node.board;
  if (overlay !== undefined && node.bootTarget.overlay !== overlay) return true;
  return triggerFaultOn(sim, "boot-fallback", node.name) !== undefined || !isSignedFor(sim, node);
}

/** Secure Boot starts only what is signed for it. */
function isSignedFor(sim: SimulatedCluster, node: SimulatedNode): boolean {
  const image = findImage(sim, node.bootTarget.image);
  const isSigned = image?.kind === "installer" && image.secureBoot;
  return isSigned || !sim.options.secureBoot;
}

function comeUp(sim: SimulatedCluster, node: SimulatedNode): void {
  node.running = (node.bootsOtherEntry ? node.fallback : undefined) ?? node.bootTarget;
  delete node.bootsOtherEntry;
  node.uuid = node.board.nextUuid ?? node.uuid;
  node.bootId = sim.random.uuid();
  node.bootCount += 1;
  node.isUp = true;
  node.lastUpAt = sim.clock.now();
  // Events and the in-memory image store do not survive a reboot.
  node.events = [];
  node.images.inmem.clear();
  node.services.clear();
  awaitingExtensions.delete(node);
  node.unmet = [];
  node.reportsStaticPods = false;
  node.stage = "booting";
  node.ready = false;
  notifyListeners(sim, { kind: "node", node: node.name });
  recordEvent(sim, {
    node: node.name,
    action: "up",
    detail: `booted Talos ${node.running.talosVersion}`,
  });
  runOnNode(sim, node, startUp(sim, node));
}

/** Delay until kubelet reports its static pods, in milliseconds. */
const staticPodReportDelay = 2_000;

/**
 * Runs from machined's start until the machine is ready. The machine briefly reports ready before kubelet reports its
 * static pods, which are not Ready yet (observed with npm run test:real).
 */
function* startUp(sim: SimulatedCluster, node: SimulatedNode): Procedure {
  const { etcdRejoin, kubeletReady, staticPodsReady } = sim.options.durations;
  adoptStagedConfiguration(sim, node);
  beginBoot(sim, node);
  mountEtcdDirectory(sim, node);
  // etcd and kubelet run but are not healthy yet; the others have nothing to wait for.
  const waiting = waitingServices(sim, node);
  startServices(sim, node, {
    slow: ["etcd", "kubelet"],
    waiting,
    unregistered: hasEtcdControllers(node) ? waiting : [],
  });
  syncMultipathService(node);
  for (const service of node.extensionServices) startExtensionService(sim, node, service);
  const running = Math.max(kubeletReady, etcdRejoin);
  const stages = [
    { at: etcdRejoin, run: rejoinEtcd },
    { at: kubeletReady, run: startKubelet },
    { at: running, run: endBoot },
    { at: running + staticPodReportDelay, run: reportStaticPods },
    { at: running + staticPodReportDelay + staticPodsReady, run: runStaticPods },
  ];
  let passed = 0;
  for (const { at, run } of stages.sort((left, right) => left.at - right.at)) {
    yield at - passed;
    passed = at;
    // Another sequence has taken over the boot, and must not end with it.
    if (run === endBoot && node.sequence !== "boot") return;
    run(sim, node);
  }
  updateMachineStatus(sim, node);
}

function beginBoot(sim: SimulatedCluster, node: SimulatedNode): void {
  for (const sequence of ["initialize", "install"])
    for (const action of ["START", "STOP"] as const)
      emitEvent(sim, node, { kind: "sequence", sequence, action, error: undefined });
  emitEvent(sim, node, { kind: "sequence", sequence: "boot", action: "START", error: undefined });
  node.sequence = "boot";
  setStage(sim, node, "booting");
  for (const { name, tasks } of bootPhases(node.running.talosVersion)) {
    emitEvent(sim, node, { kind: "phase", phase: name, action: "START" });
    for (const task of tasks) emitEvent(sim, node, { kind: "task", task, action: "START" });
    if (name === "startEverything") continue;
    for (const task of tasks) emitEvent(sim, node, { kind: "task", task, action: "STOP" });
    emitEvent(sim, node, { kind: "phase", phase: name, action: "STOP" });
  }
}

/** etcd without data waits until it can join other members or is bootstrapped. */
function waitingServices(sim: SimulatedCluster, node: SimulatedNode): string[] {
  if (etcdDataOf(sim, node) === "recovering") setEtcdData(sim, node, "empty");
  return etcdDataOf(sim, node) === "empty" ? ["etcd"] : [];
}

function reportStaticPods(sim: SimulatedCluster, node: SimulatedNode): void {
  node.reportsStaticPods = true;
  updateMachineStatus(sim, node);
}

/** Lets the service wait for its condition and then run (v1.13.0 …/system/service_runner.go, waitFor). */
export function startExtensionService(
  sim: SimulatedCluster,
  node: SimulatedNode,
  service: ExtensionService,
): void {
  const message = `Waiting for ${service.waitsFor}`;
  setService(sim, node, { id: `ext-${service.name}`, state: "Waiting", message });
  if (Number.isFinite(service.startsAfterMs))
    runOnNode(sim, node, runExtensionService(sim, node, service));
}

function* runExtensionService(
  sim: SimulatedCluster,
  node: SimulatedNode,
  service: ExtensionService,
): Procedure {
  yield service.startsAfterMs;
  setService(sim, node, {
    id: `ext-${service.name}`,
    state: "Running",
    healthy: true,
    message: "Started task",
  });
  if (awaitingExtensions.has(node) && node.stage === "booting") endBoot(sim, node);
}

/** Nodes whose boot sequence waits only for extension services. */
const awaitingExtensions = new WeakSet<SimulatedNode>();

/** Puts a running node back into the last task of its boot sequence, until its extension services run. */
export function holdBoot(sim: SimulatedCluster, node: SimulatedNode): void {
  node.sequence = "boot";
  setStage(sim, node, "booting");
  endBoot(sim, node);
}

/** The last task waits for every service (v1.13.0 …/v1alpha1_sequencer_tasks.go, StartAllServices). */
function endBoot(sim: SimulatedCluster, node: SimulatedNode): void {
  awaitingExtensions.add(node);
  if (
    node.extensionServices.some(({ name }) => node.services.get(`ext-${name}`)?.state !== "Running")
  )
    return;
  awaitingExtensions.delete(node);
  emitEvent(sim, node, { kind: "task", task: "startAllServices", action: "STOP" });
  emitEvent(sim, node, { kind: "phase", phase: "startEverything", action: "STOP" });
  emitEvent(sim, node, { kind: "sequence", sequence: "boot", action: "STOP", error: undefined });
  node.sequence = undefined;
  setStage(sim, node, "running");
  updateMachineStatus(sim, node);
  notifyListeners(sim, { kind: "node", node: node.name });
}
