import { hasLifecycleApi, preserveSkipsEtcdCheck } from "../compatibility";
import { validateForUpgrade } from "../etcd/status";
import { findImage } from "../factory/registry";
import { triggerFaultOn } from "../faults/armed";
import { triggerLeaderMove, countObservedEtcdFaults } from "../faults/etcd-faults";
import { isMutexHeldElsewhere } from "../faults/talos-api-faults";
import { internalsOf } from "../internals";
import { storedImage, type PullRequest, runInstaller } from "../node/install";
import { logInstallation, logInstallerOutput } from "../node/logs";
import { runRequest, requireUp, type Procedure } from "../procedure";
import { notifyListeners, recordEvent, recordMutation } from "../record";
import {
  type Sequence,
  SequenceError,
  stageUpgradePhases,
  upgradePhases,
} from "../sequences/run-sequence";
import { drain, shutdownWork, startSequence } from "../sequences/shutdown";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { ClusterError } from "../cluster-error";

export interface LegacyUpgradeRequest {
  readonly image: string;
  readonly preserve: boolean;
  readonly stage: boolean;
  readonly force: boolean;
  readonly powercycle: boolean;
}

/**
 * Legacy `MachineService.Upgrade` (v1.12.0 …/v1alpha1_server.go): pulls and validates the image, checks etcd under
 * the mutex, and returns when the sequence starts.
 *
 * @throws ClusterError `unavailable`, or `unknown` for every refusal.
 */
export function upgradeLegacy(
  sim: SimulatedCluster,
  node: SimulatedNode,
  request: LegacyUpgradeRequest,
): Promise<{ actorId: string }> {
  return runRequest(sim, node, accept(sim, node, request));
}

function* accept(
  sim: SimulatedCluster,
  node: SimulatedNode,
  request: LegacyUpgradeRequest,
): Procedure<{ actorId: string }> {
  requireUp(node);
  triggerLeaderMove(sim, node);
  try {
    yield* validateImage(sim, node, request.image);
    if (checksEtcd(node, request)) yield* checkUnderMutex(sim, node);
  } catch (error) {
    if (error instanceof ClusterError)
      recordEvent(sim, { node: node.name, action: "upgrade-refused", detail: error.message });
    throw error;
  }
  const actorId = sim.random.uuid();
  recordMutation(sim, { node: node.name, action: "upgrade", detail: request.image });
  if (request.stage) node.stagedImage = request.image;
  startSequence(sim, node, sequenceFor(sim, node, { request, actorId }));
  return { actorId };
}

/** Talos validates the installer image by running it with `--help`. */
const validationTime = 500;

function* validateImage(sim: SimulatedCluster, node: SimulatedNode, image: string): Procedure {
  const refuse = (reason: string) =>
    new ClusterError("unknown", `error validating installer image "${image}": ${reason}`);
  const isPresent = node.images.inmem.has(image);
  if (!isPresent) {
    yield sim.options.durations.pullImage;
    if (findImage(sim, image) === undefined) throw refuse(`${image}: not found`);
    node.images.inmem.add(image);
  }
  yield validationTime;
  if (findImage(sim, image)?.kind !== "installer")
    throw refuse("installer help returned non-zero exit code: 127");
}

function checksEtcd(node: SimulatedNode, { force, preserve }: LegacyUpgradeRequest): boolean {
  if (node.role !== "controlplane" || force) return false;
  return !(preserve && preserveSkipsEtcdCheck(node.running.talosVersion));
}

/** How long the quorum reads of all members take together. */
const etcdCheckTime = 500;

/** The mutex covers only the check, and is released before the node goes down (v1.12.0 …/v1alpha1_server.go). */
function* checkUnderMutex(sim: SimulatedCluster, node: SimulatedNode): Procedure {
  const { etcd } = sim;
  if (etcd.upgradeMutex !== undefined || isMutexHeldElsewhere(sim))
    throw new ClusterError(
      "unknown",
      "failed to acquire upgrade mutex: error trying to lock etcd upgrade mutex: mutex: Locked by another session",
    );
  setMutex(sim, node.name);
  try {
    yield etcdCheckTime;
    const problem = validateForUpgrade(etcd);
    if (problem === undefined) return;
    countObservedEtcdFaults(sim);
    throw new ClusterError("unknown", `error validating etcd for upgrade: ${problem}`);
  } finally {
    setMutex(sim, undefined);
  }
}

function setMutex(sim: SimulatedCluster, holder: string | undefined): void {
  sim.etcd.upgradeMutex = holder;
  notifyListeners(sim, { kind: "etcd" });
}

function sequenceFor(
  sim: SimulatedCluster,
  node: SimulatedNode,
  { request, actorId }: { request: LegacyUpgradeRequest; actorId: string },
): Sequence {
  const { talosVersion } = node.running;
  const stopping = shutdownWork(sim, node, request.stage ? "staged upgrade" : "upgrade");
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
      drain: () => drain(sim, node),
      upgrade: () => install(sim, node, request.image),
    },
  };
}

function* install(sim: SimulatedCluster, node: SimulatedNode, image: string): Procedure {
  const exitCode = yield* runInstaller(sim, node, { image, path: "legacy" }, () => undefined);
  if (exitCode !== 0)
    throw new SequenceError(`task "upgrade" failed: exit code ${String(exitCode)}`);
}

/**
 * `LifecycleService.Upgrade`: runs the installer on the live node and returns its exit code, without etcd check, drain
 * or reboot (v1.13.0 internal/app/lifecycle/lifecycle.go).
 *
 * @throws ClusterError `unavailable`, `unimplemented` before 1.13, `failed-precondition` while another install runs,
 * `invalid-argument` without an image, `internal` for an image that was not pulled into that namespace.
 */
export function upgradeLifecycle(
  sim: SimulatedCluster,
  node: SimulatedNode,
  request: PullRequest,
  onLine: (line: string) => void,
): Promise<{ exitCode: number }> {
  const installation = runRequest(sim, node, installInNamespace(sim, node, request, onLine));
  if (request.image === "") return installation;
  return triggerFaultOn(sim, "apid-stream-dies", node.name) === undefined
    ? installation
    : abortStream(sim, node, installation);
}

function* installInNamespace(
  sim: SimulatedCluster,
  node: SimulatedNode,
  request: PullRequest,
  onLine: (line: string) => void,
): Procedure<{ exitCode: number }> {
  requireUp(node);
  const image = acceptedImage(node, request);
  triggerLeaderMove(sim, node);
  recordMutation(sim, { node: node.name, action: "lifecycle-upgrade", detail: image });
  setInstalling(sim, node, true);
  logInstallation(node, { image: request.image });
  const exitCode = yield* runInstaller(sim, node, { image, path: "lifecycle" }, (line) => {
    logInstallerOutput(node, line);
    onLine(line);
  });
  logInstallation(node, { exitCode });
  setInstalling(sim, node, false);
  return { exitCode };
}

function acceptedImage(node: SimulatedNode, request: PullRequest): string {
  if (!hasLifecycleApi(node.running.talosVersion))
    throw new ClusterError("unimplemented", "unknown service machine.LifecycleService");
  if (node.isInstalling)
    throw new ClusterError(
      "failed-precondition",
      "another installation/upgrade is already in progress",
    );
  if (request.image === "")
    throw new ClusterError("invalid-argument", "installer image name is required");
  if (node.isSelinuxEnforcing === true && request.namespace !== "inmem")
    throw new ClusterError("failed-precondition", "SELinux permits only the in-memory containerd");
  const image = storedImage(node, request);
  // The name is looked up literally, and no stored name has both a tag and a digest.
  if (image === undefined || /:[^:/@]+@/.test(request.image))
    throw new ClusterError(
      "internal",
      `upgrade failed: image "${request.image}" not found in containerd store`,
    );
  return image;
}

function setInstalling(sim: SimulatedCluster, node: SimulatedNode, isInstalling: boolean): void {
  node.isInstalling = isInstalling;
  notifyListeners(sim, { kind: "node", node: node.name });
}

/** Breaks the stream while the installer continues (v1.13.0 internal/app/lifecycle/container.go). */
function abortStream<T>(
  sim: SimulatedCluster,
  node: SimulatedNode,
  installation: Promise<T>,
): Promise<T> {
  installation.catch(() => undefined);
  return new Promise((_resolve, reject) => {
    installation.catch(reject);
    sim.clock.after(sim.options.durations.install / 2, () => {
      recordEvent(sim, { node: node.name, action: "installer-disconnected", detail: "" });
      reject(new ClusterError("unavailable", "error reading from server: EOF"));
    });
  });
}

/** Immediately switches a node to another Talos version and boot ID, as if another tool had upgraded it. */
export function upgradeOutOfBand(
  sim: SimulatedCluster,
  node: SimulatedNode,
  talosVersion: string,
): void {
  node.fallback = node.running;
  node.running = {
    ...node.running,
    talosVersion,
    image: node.running.image.replace(/:v[^:]+$/, `:v${talosVersion}`),
  };
  node.bootTarget = node.running;
  node.bootId = sim.random.uuid();
  node.readyBootId = node.bootId;
  node.bootCount += 1;
  node.lastDownAt = sim.clock.now();
  node.lastUpAt = sim.clock.now();
  internalsOf(sim).reconcile();
  recordEvent(sim, { node: node.name, action: "out-of-band", detail: `Talos ${talosVersion}` });
  notifyListeners(sim, { kind: "node", node: node.name });
}
