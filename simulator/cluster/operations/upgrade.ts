import { hasLifecycleApi, preserveSkipsEtcdCheck } from "../compatibility";
import { validateForUpgrade } from "../etcd/status";
import { findImage } from "../factory/registry";
import { strikes } from "../faults/armed";
import { moveLeaderAtWorst, noteEtcdSeen } from "../faults/etcd-faults";
import { isMutexHeldElsewhere } from "../faults/talos-api-faults";
import { internalsOf } from "../internals";
import { storedImage, type PullRequest, runInstaller } from "../node/install";
import { answer, demandUp, type Story } from "../play";
import { announce, recordFact, recordMutation } from "../record";
import {
  type Sequence,
  SequenceError,
  stageUpgradePhases,
  upgradePhases,
} from "../sequences/run-sequence";
import { drain, shutdownWork, startSequence } from "../sequences/shutdown";
import type { World, WorldNode } from "../types";
import { WorldError } from "../cluster-error";

export interface LegacyUpgradeRequest {
  readonly image: string;
  readonly preserve: boolean;
  readonly stage: boolean;
  readonly force: boolean;
  readonly powercycle: boolean;
}

/**
 * Legacy `MachineService.Upgrade` (v1.12.0 …/v1alpha1_server.go): pulls and checks the image, asks etcd under the
 * mutex, and answers when the sequence begins.
 *
 * @throws WorldError `unavailable`, or `unknown` for every refusal.
 */
export function upgradeLegacy(
  world: World,
  node: WorldNode,
  request: LegacyUpgradeRequest,
): Promise<{ actorId: string }> {
  return answer(world, node, accept(world, node, request));
}

function* accept(
  world: World,
  node: WorldNode,
  request: LegacyUpgradeRequest,
): Story<{ actorId: string }> {
  demandUp(node);
  moveLeaderAtWorst(world, node);
  try {
    yield* validateImage(world, node, request.image);
    if (asksEtcd(node, request)) yield* checkUnderMutex(world, node);
  } catch (error) {
    if (error instanceof WorldError)
      recordFact(world, { node: node.name, action: "upgrade-refused", detail: error.message });
    throw error;
  }
  const actorId = world.random.uuid();
  recordMutation(world, { node: node.name, action: "upgrade", detail: request.image });
  if (request.stage) node.stagedImage = request.image;
  startSequence(world, node, sequenceFor(world, node, { request, actorId }));
  return { actorId };
}

/** The installer image is started once with `--help` to see that it is one. */
const validationTime = 500;

function* validateImage(world: World, node: WorldNode, image: string): Story {
  const refuse = (reason: string) =>
    new WorldError("unknown", `error validating installer image "${image}": ${reason}`);
  const isPresent = node.images.inmem.has(image);
  if (!isPresent) {
    yield world.options.durations.pullImage;
    if (findImage(world, image) === undefined) throw refuse(`${image}: not found`);
    node.images.inmem.add(image);
  }
  yield validationTime;
  if (findImage(world, image)?.kind !== "installer")
    throw refuse("installer help returned non-zero exit code: 127");
}

function asksEtcd(node: WorldNode, { force, preserve }: LegacyUpgradeRequest): boolean {
  if (node.role !== "controlplane" || force) return false;
  return !(preserve && preserveSkipsEtcdCheck(node.running.talosVersion));
}

/** How long the quorum reads of all members take together. */
const etcdCheckTime = 500;

/** The mutex guards the check alone: it is free again before the node goes down (talos.md §2.1). */
function* checkUnderMutex(world: World, node: WorldNode): Story {
  const { etcd } = world;
  if (etcd.upgradeMutex !== undefined || isMutexHeldElsewhere(world))
    throw new WorldError(
      "unknown",
      "failed to acquire upgrade mutex: error trying to lock etcd upgrade mutex: mutex: Locked by another session",
    );
  setMutex(world, node.name);
  try {
    yield etcdCheckTime;
    const problem = validateForUpgrade(etcd);
    if (problem === undefined) return;
    noteEtcdSeen(world);
    throw new WorldError("unknown", `error validating etcd for upgrade: ${problem}`);
  } finally {
    setMutex(world, undefined);
  }
}

function setMutex(world: World, holder: string | undefined): void {
  world.etcd.upgradeMutex = holder;
  announce(world, { kind: "etcd" });
}

function sequenceFor(
  world: World,
  node: WorldNode,
  { request, actorId }: { request: LegacyUpgradeRequest; actorId: string },
): Sequence {
  const { talosVersion } = node.running;
  const stopping = shutdownWork(world, node, request.stage ? "staged upgrade" : "upgrade");
  if (request.stage)
    return {
      name: "stageUpgrade",
      actorId,
      stage: "upgrading",
      phases: stageUpgradePhases(talosVersion, request.powercycle),
      work: stopping,
    };
  return {
    name: "upgrade",
    actorId,
    stage: "upgrading",
    phases: upgradePhases(talosVersion, request.powercycle),
    work: {
      ...stopping,
      drain: () => drain(world, node),
      upgrade: () => install(world, node, request.image),
    },
  };
}

function* install(world: World, node: WorldNode, image: string): Story {
  const exitCode = yield* runInstaller(world, node, { image, path: "legacy" }, () => undefined);
  if (exitCode !== 0)
    throw new SequenceError(`task "upgrade" failed: exit code ${String(exitCode)}`);
}

/**
 * `LifecycleService.Upgrade`: runs the installer on the live node and gives its exit code, without etcd check, drain
 * or reboot (v1.13.0 internal/app/lifecycle/lifecycle.go).
 *
 * @throws WorldError `unavailable`, `unimplemented` before 1.13, `failed-precondition` while another install runs,
 * `invalid-argument` without an image, `internal` for an image that was not pulled into that namespace.
 */
export function upgradeLifecycle(
  world: World,
  node: WorldNode,
  request: PullRequest,
  onLine: (line: string) => void,
): Promise<{ exitCode: number }> {
  const installation = answer(world, node, installInNamespace(world, node, request, onLine));
  return strikes(world, "apid-stream-dies", node.name) === undefined
    ? installation
    : breakOff(world, installation);
}

function* installInNamespace(
  world: World,
  node: WorldNode,
  request: PullRequest,
  onLine: (line: string) => void,
): Story<{ exitCode: number }> {
  demandUp(node);
  moveLeaderAtWorst(world, node);
  const image = acceptedImage(node, request);
  recordMutation(world, { node: node.name, action: "lifecycle-upgrade", detail: image });
  setInstalling(world, node, true);
  const exitCode = yield* runInstaller(world, node, { image, path: "lifecycle" }, onLine);
  setInstalling(world, node, false);
  return { exitCode };
}

function acceptedImage(node: WorldNode, request: PullRequest): string {
  if (!hasLifecycleApi(node.running.talosVersion))
    throw new WorldError("unimplemented", "unknown service machine.LifecycleService");
  if (node.isInstalling)
    throw new WorldError(
      "failed-precondition",
      "another installation/upgrade is already in progress",
    );
  if (request.image === "")
    throw new WorldError("invalid-argument", "installer image name is required");
  const image = storedImage(node, request);
  if (image === undefined)
    throw new WorldError(
      "internal",
      `upgrade failed: image "${request.image}" not found in containerd store`,
    );
  return image;
}

function setInstalling(world: World, node: WorldNode, isInstalling: boolean): void {
  node.isInstalling = isInstalling;
  announce(world, { kind: "node", node: node.name });
}

/** The stream dies while the installer works, which goes on (v1.13.0 internal/app/lifecycle/container.go). */
function breakOff<T>(world: World, installation: Promise<T>): Promise<T> {
  installation.catch(() => undefined);
  return new Promise((_resolve, reject) => {
    installation.catch(reject);
    world.clock.after(world.options.durations.install / 2, () => {
      reject(new WorldError("unavailable", "error reading from server: EOF"));
    });
  });
}

/** Gives a node another Talos version at once, with a new boot, as if another tool had upgraded it meanwhile. */
export function upgradeOutOfBand(world: World, node: WorldNode, talosVersion: string): void {
  node.fallback = node.running;
  node.running = {
    ...node.running,
    talosVersion,
    image: node.running.image.replace(/:v[^:]+$/, `:v${talosVersion}`),
  };
  node.bootTarget = node.running;
  node.bootId = world.random.uuid();
  node.readyBootId = node.bootId;
  node.bootCount += 1;
  node.lastDownAt = world.clock.now();
  node.lastUpAt = world.clock.now();
  internalsOf(world).reconcile();
  recordFact(world, { node: node.name, action: "out-of-band", detail: `Talos ${talosVersion}` });
  announce(world, { kind: "node", node: node.name });
}
