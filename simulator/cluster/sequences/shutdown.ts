import { hasQuorum, loseMember, stopMember } from "../etcd/membership";
import { evictionRejection } from "../faults/kubernetes-faults";
import { internalsOf, requestReconcile } from "../internals";
import { blockingPdb } from "../kubernetes/pdbs";
import { silenceKubelet } from "../kubernetes/node-objects";
import { terminatePod } from "../kubernetes/pods";
import { isCordoned, isMirrorPod, isTerminating, nodeNameOf } from "../kubernetes/read-objects";
import { emitEvent, ephemeralServicesOf, setStage, stopService } from "../node/services";
import type { KubernetesObject } from "../object-store";
import { runOnNode, type Procedure } from "../procedure";
import { notifyListeners, recordEvent } from "../record";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { boot } from "./boot";
import { runSequence, type Sequence, SequenceError } from "./run-sequence";
import { revertBootEntry } from "../node/install";

/** v1.12.0 pkg/kubernetes/kubernetes.go DrainTimeout, and the pause after a refused eviction; milliseconds. */
const drainTimeout = 300_000;

/** How often the drain polls for the cordon and for terminated pods, in milliseconds. */
const pollInterval = 1_000;

const pauseAfterRefusal = 5_000;

/**
 * Talos' own drain: waits for the cordon and evicts every pod that has a controller, retrying every 5 s while a PDB
 * blocks it. After five minutes it silently continues, and the remaining pods are killed with the node (talos#9882).
 */
export function* drain(sim: SimulatedCluster, node: SimulatedNode): Procedure {
  yield* waitForCordon(sim, node);
  const end = sim.clock.now() + drainTimeout;
  const listed = new Set(evictablePods(sim, node).map(nameOf));
  const stillThere = () => evictablePods(sim, node).filter((pod) => listed.has(nameOf(pod)));
  while (sim.clock.now() < end) {
    const pods = stillThere();
    if (pods.length === 0) return;
    const refused = pods.filter((pod) => !isTerminating(pod) && !evict(sim, node, pod));
    yield refused.length === 0 ? pollInterval : pauseAfterRefusal;
  }
  const left = stillThere().map(({ metadata }) => metadata.name);
  if (left.length > 0)
    recordEvent(sim, {
      node: node.name,
      action: "drain-gave-up",
      detail: `pods killed with the node: ${left.join(", ")}`,
    });
}

const cordonTimeout = 60_000;

function* waitForCordon(sim: SimulatedCluster, node: SimulatedNode): Procedure {
  requestReconcile(sim);
  for (let waited = 0; waited < cordonTimeout; waited += pollInterval) {
    yield pollInterval;
    const object = internalsOf(sim).store.peek("Node", undefined, node.name);
    if (object !== undefined && isCordoned(object)) return;
  }
}

/** Mirror pods, DaemonSet pods and pods without a controller are skipped. */
function evictablePods(sim: SimulatedCluster, node: SimulatedNode): KubernetesObject[] {
  return internalsOf(sim)
    .store.peekAll("Pod")
    .filter((pod) => nodeNameOf(pod) === node.name && !isMirrorPod(pod))
    .filter(({ metadata }) => {
      const owner = metadata.ownerReferences?.find(({ controller }) => controller === true);
      return owner !== undefined && owner.kind !== "DaemonSet";
    });
}

/** Talos waits until no pod with this name exists. */
function nameOf({ metadata }: KubernetesObject): string {
  return `${metadata.namespace ?? ""}/${metadata.name}`;
}

function evict(sim: SimulatedCluster, node: SimulatedNode, pod: KubernetesObject): boolean {
  if (!hasQuorum(sim.etcd) || blockingPdb(sim, pod) !== undefined) return false;
  if (evictionRejection(sim, node.name) !== undefined) return false;
  terminatePod(sim, pod);
  recordEvent(sim, {
    node: node.name,
    action: "evict",
    detail: `${nameOf(pod)} by Talos`,
  });
  return true;
}

/** Takes the node down and starts its next boot. */
export function goDown(sim: SimulatedCluster, node: SimulatedNode, cause: string): void {
  silenceKubelet(sim, node);
  loseMember(sim, node);
  for (const pod of node.staticPods.values()) pod.isReady = false;
  node.isUp = false;
  node.ready = false;
  node.sequence = undefined;
  node.isInstalling = false;
  delete node.hasStuckVolume;
  node.lastDownAt = sim.clock.now();
  if (sim.etcd.upgradeMutex === node.name) sim.etcd.upgradeMutex = undefined;
  recordEvent(sim, { node: node.name, action: "down", detail: cause });
  notifyListeners(sim, { kind: "node", node: node.name });
  boot(sim, node);
}

/** v1.13.9 …/v1alpha1_sequencer_tasks.go, TeardownVolumeLifecycle; milliseconds. */
const volumeTimeout = 300_000;

/** The work of the shutdown phases. The three delays add up to the `stopServices` duration. */
export function shutdownWork(
  sim: SimulatedCluster,
  node: SimulatedNode,
  cause: string,
): Record<string, () => Procedure> {
  const wait = sim.options.durations.stopServices / 3;
  return {
    *cleanup() {
      // Talos stops the pods directly, so it stops kubelet first (v1.12.0 stopAndRemoveAllPods).
      stopService(sim, node, "kubelet");
      silenceKubelet(sim, node);
      for (const pod of node.staticPods.values()) pod.isReady = false;
      notifyListeners(sim, { kind: "node", node: node.name });
      yield wait;
    },
    *stopServices() {
      stopMember(sim, node);
      for (const id of ephemeralServicesOf(node)) stopService(sim, node, id);
      yield wait;
    },
    *volumeFinalize() {
      if (node.hasStuckVolume !== true) return;
      yield volumeTimeout;
      throw new SequenceError("context deadline exceeded");
    },
    *stopEverything() {
      for (const id of node.services.keys()) if (id !== "machined") stopService(sim, node, id);
      yield wait;
    },
    // The sequence ends here, because it does not survive the reboot.
    *reboot() {
      goDown(sim, node, cause);
      yield 0;
    },
  };
}

/** Starts a sequence unless another is running. A takeover aborts the other (v1.12.0 …/v1alpha1_controller.go Run). */
export function startSequence(
  sim: SimulatedCluster,
  node: SimulatedNode,
  sequence: Sequence,
  takeover = false,
): void {
  if (node.sequence !== undefined && !takeover) {
    emitFailure(sim, node, sequence, "sequence not started: locked");
    return;
  }
  const { currentSequences } = internalsOf(sim);
  node.sequence = sequence.name;
  currentSequences.set(node.name, sequence);
  runOnNode(
    sim,
    node,
    guarded(sim, node, sequence),
    () => currentSequences.get(node.name) === sequence,
  );
}

function emitFailure(
  sim: SimulatedCluster,
  node: SimulatedNode,
  sequence: Sequence,
  error: string,
): void {
  const { name, actorId } = sequence;
  emitEvent(sim, node, { kind: "sequence", sequence: name, action: "NOOP", error }, actorId);
}

/** machined counts down before it reboots after a fatal error (v1.12.0 internal/app/machined/main.go). */
const fatalRebootDelay = 11_000;

/** Starts after the request has returned, and reboots the node if the sequence fails. */
function* guarded(sim: SimulatedCluster, node: SimulatedNode, sequence: Sequence): Procedure {
  yield 0;
  try {
    yield* runSequence(sim, node, sequence);
  } catch (error) {
    if (!(error instanceof SequenceError)) throw error;
    emitFailure(sim, node, sequence, error.message);
    setStage(sim, node, "rebooting");
    revertBootTarget(sim, node);
    yield fatalRebootDelay;
    goDown(sim, node, `${sequence.name} failed`);
  }
}

/** A fatal error while an upgrade is not committed switches back to the running system (v1.12.0 …/revert.go). */
function revertBootTarget(sim: SimulatedCluster, node: SimulatedNode): void {
  if (!node.upgradeTag) return;
  if (node.bootTarget !== node.running) revertBootEntry(node);
  node.upgradeTag = false;
  notifyListeners(sim, { kind: "node", node: node.name });
}
