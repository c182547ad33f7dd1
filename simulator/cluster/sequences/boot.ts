import { takesFlags } from "../compatibility";
import { startMember } from "../etcd/membership";
import { findImage } from "../factory/registry";
import { strikes } from "../faults/armed";
import { bootDelayOf } from "../faults/install-faults";
import { etcdDataOf, internalsOf, setEtcdData } from "../internals";
import { acceptsEtcdArguments } from "../machine-configuration/startup";
import { syncMultipathService } from "../node/extension-services";
import { installSystem, prepareInstall } from "../node/install";
import { emitEvent, judgeMachine, setService, setStage, startServices } from "../node/services";
import { play, playOn, type Story } from "../play";
import { announce, recordFact } from "../record";
import type { ExtensionService, World, WorldNode } from "../types";
import { adoptStagedConfiguration, runStaticPods, startKubelet } from "./configuration-work";
import { bootPhases } from "./run-sequence";

/** Firmware, boot loader, kernel, then machined answers. A fault may hold the machine down until it is lifted. */
export function boot(world: World, node: WorldNode): void {
  if (strikes(world, "node-stays-down", node.name) !== undefined) {
    hold(world, node);
    return;
  }
  play(world, bootStory(world, node));
}

function hold(world: World, node: WorldNode): void {
  internalsOf(world).heldBoots.set(node.name, () => {
    boot(world, node);
  });
}

function* bootStory(world: World, node: WorldNode): Story {
  const { boot: bootTime } = world.options.durations;
  yield bootTime + (node.board.extraBootMs ?? 0) + bootDelayOf(world, node.name);
  // The machine was taken away meanwhile.
  if (world.nodes.get(node.name) !== node) return;
  if (strikes(world, "maintenance-mode", node.name) !== undefined) {
    node.stage = "maintenance";
    announce(world, { kind: "node", node: node.name });
    hold(world, node);
    return;
  }
  if (node.stagedImage !== undefined) yield* installStaged(world, node, node.stagedImage);
  if (takesOldSlot(world, node)) {
    // The new system was tried in vain: the boot loader starts the other entry (talos.md §2.4).
    yield bootTime;
    node.fallback = node.bootTarget;
    node.bootTarget = node.running;
    node.upgradeTag = false;
  }
  comeUp(world, node);
}

/** A staged upgrade is installed by the next boot and followed by another reboot (talos.md §2.1). */
function* installStaged(world: World, node: WorldNode, image: string): Story {
  node.stagedImage = undefined;
  const prepared = prepareInstall(world, node, { image, path: "legacy" });
  yield world.options.durations.install;
  if (prepared.kind === "ready") installSystem(world, node, prepared.system);
  yield world.options.durations.boot;
}

function takesOldSlot(world: World, node: WorldNode): boolean {
  if (!node.upgradeTag || node.bootTarget === node.running) return false;
  const { overlay } = node.board;
  if (overlay !== undefined && node.bootTarget.overlay !== overlay) return true;
  return strikes(world, "boot-fallback", node.name) !== undefined || !isSignedFor(world, node);
}

/** Secure Boot starts only what is signed for it. */
function isSignedFor(world: World, node: WorldNode): boolean {
  const image = findImage(world, node.bootTarget.image);
  const isSigned = image?.kind === "installer" && image.secureBoot;
  return isSigned || !world.options.secureBoot;
}

function comeUp(world: World, node: WorldNode): void {
  if (node.bootTarget !== node.running) {
    node.fallback = node.running;
    node.running = node.bootTarget;
  }
  node.uuid = node.board.nextUuid ?? node.uuid;
  node.bootId = world.random.uuid();
  node.bootCount += 1;
  node.isUp = true;
  node.lastUpAt = world.clock.now();
  // Events are kept in memory, and the in-memory image store goes with them (talos.md §12.12).
  node.events = [];
  node.images.inmem.clear();
  node.services.clear();
  awaitingExtensions.delete(node);
  node.unmet = [];
  node.tellsStaticPods = false;
  node.stage = "booting";
  node.ready = false;
  announce(world, { kind: "node", node: node.name });
  recordFact(world, {
    node: node.name,
    action: "up",
    detail: `booted Talos ${node.running.talosVersion}`,
  });
  playOn(world, node, startUp(world, node));
}

/** Until kubelet tells of its static pods, in milliseconds. */
const untoldFor = 2_000;

/**
 * Everything from machined's answer to a machine that is ready. It says so a first time before kubelet has told of its
 * static pods, which are not Ready by then (npm run test:real).
 */
function* startUp(world: World, node: WorldNode): Story {
  const { etcdRejoin, kubeletReady, staticPodsReady } = world.options.durations;
  adoptStagedConfiguration(world, node);
  beginBoot(world, node);
  // etcd and kubelet run but are not healthy yet; the others have nothing to wait for.
  startServices(world, node, { slow: ["etcd", "kubelet"], waiting: waitingServices(world, node) });
  syncMultipathService(node);
  for (const service of node.extensionServices) startExtensionService(world, node, service);
  const running = Math.max(kubeletReady, etcdRejoin);
  const stages = [
    { at: etcdRejoin, happen: rejoinEtcd },
    { at: kubeletReady, happen: startKubelet },
    { at: running, happen: endBoot },
    { at: running + untoldFor, happen: tellStaticPods },
    { at: running + untoldFor + staticPodsReady, happen: runStaticPods },
  ];
  let passed = 0;
  for (const { at, happen } of stages.sort((left, right) => left.at - right.at)) {
    yield at - passed;
    passed = at;
    happen(world, node);
  }
  judgeMachine(world, node);
}

function beginBoot(world: World, node: WorldNode): void {
  for (const sequence of ["initialize", "install"])
    for (const action of ["START", "STOP"] as const)
      emitEvent(world, node, { kind: "sequence", sequence, action, error: undefined });
  emitEvent(world, node, { kind: "sequence", sequence: "boot", action: "START", error: undefined });
  node.sequence = "boot";
  setStage(world, node, "booting");
  for (const { name, tasks } of bootPhases(node.running.talosVersion)) {
    emitEvent(world, node, { kind: "phase", phase: name, action: "START" });
    for (const task of tasks) emitEvent(world, node, { kind: "task", task, action: "START" });
    if (name === "startEverything") continue;
    for (const task of tasks) emitEvent(world, node, { kind: "task", task, action: "STOP" });
    emitEvent(world, node, { kind: "phase", phase: name, action: "STOP" });
  }
}

/** etcd without data waits in its preparations for others, or for a bootstrap. */
function waitingServices(world: World, node: WorldNode): string[] {
  if (etcdDataOf(world, node) === "recovering") setEtcdData(world, node, "empty");
  return etcdDataOf(world, node) === "empty" ? ["etcd"] : [];
}

function rejoinEtcd(world: World, node: WorldNode): void {
  if (node.role !== "controlplane") return;
  const data = etcdDataOf(world, node);
  const isAbleToRun =
    data !== "damaged" &&
    takesFlags(node.running.talosVersion, world.options) &&
    acceptsEtcdArguments(world, node);
  if (!isAbleToRun) setService(world, node, { id: "etcd", state: "Failed" });
  if (!isAbleToRun || data !== "sound") return;
  const { bootId } = node;
  if (strikes(world, "etcd-stays-down", node.name) === undefined) {
    startEtcd(world, node);
    return;
  }
  internalsOf(world).heldMembers.set(node.name, () => {
    if (node.isUp && node.bootId === bootId) startEtcd(world, node);
  });
}

function startEtcd(world: World, node: WorldNode): void {
  startMember(world, node);
  setService(world, node, { id: "etcd", state: "Running", healthy: true });
}

function tellStaticPods(world: World, node: WorldNode): void {
  node.tellsStaticPods = true;
  judgeMachine(world, node);
}

/** Lets the service wait for its condition and then run (v1.13.0 …/system/service_runner.go, waitFor). */
export function startExtensionService(
  world: World,
  node: WorldNode,
  service: ExtensionService,
): void {
  const message = `Waiting for ${service.waitsFor}`;
  setService(world, node, { id: `ext-${service.name}`, state: "Waiting", message });
  if (Number.isFinite(service.startsAfterMs))
    playOn(world, node, runExtensionService(world, node, service));
}

function* runExtensionService(world: World, node: WorldNode, service: ExtensionService): Story {
  yield service.startsAfterMs;
  setService(world, node, {
    id: `ext-${service.name}`,
    state: "Running",
    healthy: true,
    message: "Started task",
  });
  if (awaitingExtensions.has(node) && node.stage === "booting") endBoot(world, node);
}

/** Nodes whose boot sequence waits only for extension services. */
const awaitingExtensions = new WeakSet<WorldNode>();

/** Puts a running node back into the last task of its boot sequence, until its extension services run. */
export function holdBoot(world: World, node: WorldNode): void {
  node.sequence = "boot";
  setStage(world, node, "booting");
  endBoot(world, node);
}

/** The last task waits for every service (v1.13.0 …/v1alpha1_sequencer_tasks.go, StartAllServices). */
function endBoot(world: World, node: WorldNode): void {
  awaitingExtensions.add(node);
  if (
    node.extensionServices.some(({ name }) => node.services.get(`ext-${name}`)?.state !== "Running")
  )
    return;
  awaitingExtensions.delete(node);
  emitEvent(world, node, { kind: "task", task: "startAllServices", action: "STOP" });
  emitEvent(world, node, { kind: "phase", phase: "startEverything", action: "STOP" });
  emitEvent(world, node, { kind: "sequence", sequence: "boot", action: "STOP", error: undefined });
  node.sequence = undefined;
  setStage(world, node, "running");
  judgeMachine(world, node);
  announce(world, { kind: "node", node: node.name });
}
