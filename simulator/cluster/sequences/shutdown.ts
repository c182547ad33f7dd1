import { hasQuorum, loseMember, stopMember } from "../etcd/membership";
import { refusalOfEviction } from "../faults/kubernetes-faults";
import { internalsOf, requestReconcile } from "../internals";
import { budgetThatForbids } from "../kubernetes/budgets";
import { silenceKubelet } from "../kubernetes/node-objects";
import { terminatePod } from "../kubernetes/pods";
import { isCordoned, isMirrorPod, isTerminating, nodeNameOf } from "../kubernetes/read-objects";
import { emitEvent, ephemeralServicesOf, setStage, stopService } from "../node/services";
import type { KubernetesObject } from "../object-store";
import { playOn, type Story } from "../play";
import { announce, recordFact } from "../record";
import type { World, WorldNode } from "../types";
import { boot } from "./boot";
import { runSequence, type Sequence, SequenceError } from "./run-sequence";

/** v1.12.0 pkg/kubernetes/kubernetes.go DrainTimeout, and the pause after a refused eviction; milliseconds. */
const drainTimeout = 300_000;

/** Steps in which it looks for the cordon and for ended pods, in milliseconds. */
const pollInterval = 1_000;

const pauseAfterRefusal = 5_000;

/**
 * Talos' own drain: waits for the cordon and evicts every pod that has a controller, again every 5 s where a budget
 * refuses. After five minutes it goes on silently: what is left dies with the node (talos#9882).
 */
export function* drain(world: World, node: WorldNode): Story {
  yield* waitForCordon(world, node);
  const end = world.clock.now() + drainTimeout;
  const listed = new Set(evictablePods(world, node).map(nameOf));
  const stillThere = () => evictablePods(world, node).filter((pod) => listed.has(nameOf(pod)));
  while (world.clock.now() < end) {
    const pods = stillThere();
    if (pods.length === 0) return;
    const refused = pods.filter((pod) => !isTerminating(pod) && !evict(world, node, pod));
    yield refused.length === 0 ? pollInterval : pauseAfterRefusal;
  }
  const left = stillThere().map(({ metadata }) => metadata.name);
  if (left.length > 0)
    recordFact(world, {
      node: node.name,
      action: "drain-gave-up",
      detail: `pods that die with the node: ${left.join(", ")}`,
    });
}

const cordonTimeout = 60_000;

function* waitForCordon(world: World, node: WorldNode): Story {
  requestReconcile(world);
  for (let waited = 0; waited < cordonTimeout; waited += pollInterval) {
    yield pollInterval;
    const object = internalsOf(world).store.peek("Node", undefined, node.name);
    if (object !== undefined && isCordoned(object)) return;
  }
}

/** Mirror pods, DaemonSet pods and pods without a controller are skipped. */
function evictablePods(world: World, node: WorldNode): KubernetesObject[] {
  return internalsOf(world)
    .store.peekAll("Pod")
    .filter((pod) => nodeNameOf(pod) === node.name && !isMirrorPod(pod))
    .filter(({ metadata }) => {
      const owner = metadata.ownerReferences?.find(({ controller }) => controller === true);
      return owner !== undefined && owner.kind !== "DaemonSet";
    });
}

/** It asks by name, until there is none of that name. */
function nameOf({ metadata }: KubernetesObject): string {
  return `${metadata.namespace ?? ""}/${metadata.name}`;
}

function evict(world: World, node: WorldNode, pod: KubernetesObject): boolean {
  if (!hasQuorum(world.etcd) || budgetThatForbids(world, pod) !== undefined) return false;
  if (refusalOfEviction(world, node.name) !== undefined) return false;
  terminatePod(world, pod);
  recordFact(world, {
    node: node.name,
    action: "evict",
    detail: `${nameOf(pod)} by Talos`,
  });
  return true;
}

/** Nothing on the node answers any more, and the machine starts again. */
export function goDown(world: World, node: WorldNode, cause: string): void {
  silenceKubelet(world, node);
  loseMember(world, node);
  for (const pod of node.staticPods.values()) pod.isReady = false;
  node.isUp = false;
  node.ready = false;
  node.sequence = undefined;
  node.isInstalling = false;
  node.lastDownAt = world.clock.now();
  if (world.etcd.upgradeMutex === node.name) world.etcd.upgradeMutex = undefined;
  recordFact(world, { node: node.name, action: "down", detail: cause });
  announce(world, { kind: "node", node: node.name });
  boot(world, node);
}

/** What stopping does, phase by phase. The three waits together are `stopServices` of the durations. */
export function shutdownWork(
  world: World,
  node: WorldNode,
  cause: string,
): Record<string, () => Story> {
  const wait = world.options.durations.stopServices / 3;
  return {
    *cleanup() {
      // Pods are stopped behind the back of kubelet, so it goes first (v1.12.0 stopAndRemoveAllPods).
      stopService(world, node, "kubelet");
      silenceKubelet(world, node);
      for (const pod of node.staticPods.values()) pod.isReady = false;
      announce(world, { kind: "node", node: node.name });
      yield wait;
    },
    *stopServices() {
      stopMember(world, node);
      for (const id of ephemeralServicesOf(node)) stopService(world, node, id);
      yield wait;
    },
    *stopEverything() {
      for (const id of node.services.keys()) if (id !== "machined") stopService(world, node, id);
      yield wait;
    },
    // Nothing follows on this boot: the sequence is forgotten with it.
    *reboot() {
      goDown(world, node, cause);
      yield 0;
    },
  };
}

/** Starts a sequence unless another one runs; a takeover ends that (v1.12.0 …/v1alpha1_controller.go Run). */
export function startSequence(
  world: World,
  node: WorldNode,
  sequence: Sequence,
  takeover = false,
): void {
  if (node.sequence !== undefined && !takeover) {
    emitFailure(world, node, sequence, "sequence not started: locked");
    return;
  }
  const { currentSequences } = internalsOf(world);
  node.sequence = sequence.name;
  currentSequences.set(node.name, sequence);
  playOn(
    world,
    node,
    guarded(world, node, sequence),
    () => currentSequences.get(node.name) === sequence,
  );
}

function emitFailure(world: World, node: WorldNode, sequence: Sequence, error: string): void {
  const { name, actorId } = sequence;
  emitEvent(world, node, { kind: "sequence", sequence: name, action: "NOOP", error }, actorId);
}

/** machined counts down before it reboots after a fatal error (v1.12.0 internal/app/machined/main.go). */
const fatalRebootDelay = 11_000;

/** It begins after the call that asked for it has been answered. */
function* guarded(world: World, node: WorldNode, sequence: Sequence): Story {
  yield 0;
  try {
    yield* runSequence(world, node, sequence);
  } catch (error) {
    if (!(error instanceof SequenceError)) throw error;
    emitFailure(world, node, sequence, error.message);
    setStage(world, node, "rebooting");
    revertBootTarget(world, node);
    yield fatalRebootDelay;
    goDown(world, node, `${sequence.name} failed`);
  }
}

/** A fatal error while an upgrade is not committed switches back to the running system (v1.12.0 …/revert.go). */
function revertBootTarget(world: World, node: WorldNode): void {
  if (!node.upgradeTag) return;
  node.bootTarget = node.running;
  node.upgradeTag = false;
  announce(world, { kind: "node", node: node.name });
}
