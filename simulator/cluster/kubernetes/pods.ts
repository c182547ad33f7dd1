import { createHash } from "node:crypto";
import { defectsOfKind, isCrashing } from "../defects/passive-defects";
import { isStuck, addStuckFinalizer } from "../faults/kubernetes-faults";
import { internalsOf, reconcileAfter } from "../internals";
import { copyJson } from "../json";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { runChecks } from "./check-pods";
import { advanceProgram } from "./container-programs";
import { advanceRuns, withRuns } from "./crash-loops";
import { silenceOf, silentFor, unreachableToleration } from "./node-objects";
import { behaviorOf } from "./pod-behavior";
import { allocatePodAddress } from "./pod-network";
import {
  type Condition,
  controllerOf,
  hasCondition,
  isFinished,
  isMirrorPod,
  isShuttingDown,
  isTerminating,
  mayMove,
  nodeNameOf,
  timestampAt,
  usesHostNetwork,
  withCondition,
} from "./read-objects";
import { keepLayers } from "../node/image-layers";
import { asFailing, startFailure } from "./start-failures";
import { simulationEpoch } from "../clocks";
import { isUnreadyByKubelet, withFailingProbe } from "./kubelet-effects";

/**
 * Creates a pod that is Ready once it had time to start. Without a node it waits for the scheduler. Admission is not
 * applied: controllers call `podCreationFailure` first.
 */
export function startPod(sim: SimulatedCluster, options: PodOptions): KubernetesObject {
  const pod = internalsOf(sim).store.create(buildPod(options));
  if (options.node !== undefined) startContainers(sim, pod);
  return pod;
}

/** Assigns a pending pod to a node. It keeps its uid and its creation time. */
export function bindPod(sim: SimulatedCluster, pod: KubernetesObject, node: SimulatedNode): void {
  const before = (pod.status ?? {}) as PodStatus;
  const scheduled = { type: "PodScheduled", status: "True" } as const;
  const conditions = withCondition(sim, before.conditions, scheduled);
  internalsOf(sim).store.write({
    ...pod,
    spec: { ...(pod.spec as object), nodeName: node.name },
    status: { ...before, phase: "Pending", conditions, hostIP: node.address },
  });
  startContainers(sim, pod);
}

function startContainers(sim: SimulatedCluster, pod: KubernetesObject): void {
  const { isInitializing: isBeginning, podReadyAt } = internalsOf(sim);
  const { runSeconds } = behaviorOf(pod);
  const startMs = isBeginning ? 0 : Math.max(sim.options.durations.podStart, probeDelayMs(pod));
  podReadyAt.set(pod.metadata.uid ?? "", sim.clock.now() + startMs);
  if (!isBeginning) reconcileAfter(sim, startMs);
  if (runSeconds !== undefined) reconcileAfter(sim, startMs + runSeconds * 1000);
}

function probeDelayMs({ spec }: KubernetesObject): number {
  const delays = ((spec as PodTemplate["spec"])?.containers ?? []).map(
    ({ readinessProbe }) => (readinessProbe?.initialDelaySeconds ?? 0) * 1000,
  );
  return Math.max(0, ...delays);
}

/** A reboot restarts the containers of a pod that stays on its node, so its readiness probe waits again. */
function restartAfterReboot(
  sim: SimulatedCluster,
  node: SimulatedNode,
  pod: KubernetesObject,
): void {
  const delayMs = probeDelayMs(pod);
  if (delayMs === 0) return;
  const { podBootIds, podReadyAt } = internalsOf(sim);
  const { uid = "" } = pod.metadata;
  const hasRebooted = (podBootIds.get(uid) ?? node.bootId) !== node.bootId;
  podBootIds.set(uid, node.bootId);
  if (!hasRebooted) return;
  podReadyAt.set(uid, Math.max(podReadyAt.get(uid) ?? 0, sim.clock.now() + delayMs));
  reconcileAfter(sim, delayMs);
}

/** Marks a pod for deletion. It is removed after it terminates, provided that its kubelet is running. */
export function terminatePod(sim: SimulatedCluster, { metadata }: KubernetesObject): void {
  const { store, podGoneAt } = internalsOf(sim);
  const pod = store.peek("Pod", metadata.namespace, metadata.name);
  if (pod === undefined || isTerminating(pod)) return;
  const grace = gracePeriodOf(pod);
  // Without a grace period, the API server does not wait for the kubelet.
  if (grace === 0 && !pod.metadata.finalizers?.length) return removePod(sim, pod);
  const { terminationSeconds } = behaviorOf(pod);
  const terminationMs =
    terminationSeconds === undefined
      ? sim.options.durations.podTermination
      : Math.min(terminationSeconds, grace) * 1000;
  const marked = copyJson(pod);
  // The API server sets the end of the grace period here, not the time of the request.
  marked.metadata.deletionTimestamp = timestampAt(sim.clock.now() + grace * 1000);
  marked.metadata.deletionGracePeriodSeconds = grace;
  addStuckFinalizer(sim, marked, nodeNameOf(pod));
  podGoneAt.set(pod.metadata.uid ?? "", sim.clock.now() + terminationMs);
  reconcileAfter(sim, terminationMs);
  store.write(marked);
}

interface PodSpec {
  readonly terminationGracePeriodSeconds?: number;
  readonly containers?: readonly { readonly name: string; readonly image: string }[];
}

function gracePeriodOf(pod: KubernetesObject): number {
  return (pod.spec as PodSpec | undefined)?.terminationGracePeriodSeconds ?? 30;
}

/** Updates the status of every pod as its kubelet would, and removes terminated pods. */
export function reconcilePods(sim: SimulatedCluster): void {
  for (const node of sim.nodes.values()) if (isShuttingDown(node)) shutDownPods(sim, node);
  for (const pod of internalsOf(sim).store.peekAll("Pod")) {
    const node = sim.nodes.get(nodeNameOf(pod) ?? "");
    if (isTerminating(pod) && (node === undefined || isFinished(pod))) removePod(sim, pod);
    else if (node?.kubelet.isReporting !== true && isCollected(sim, pod)) removePod(sim, pod);
    else if (node !== undefined) reconcilePod(sim, node, pod);
  }
}

/** How long the pod garbage collector waits for a missing Node to return, in milliseconds. */
const quarantineMs = 40_000;

/** When the garbage collector first missed the Node of a pod. */
const orphanedAt = new WeakMap<KubernetesObject, number>();

function isCollected(sim: SimulatedCluster, pod: KubernetesObject): boolean {
  const name = nodeNameOf(pod);
  if (name === undefined || internalsOf(sim).store.peek("Node", undefined, name)) return false;
  const since = orphanedAt.get(pod);
  if (since !== undefined) return sim.clock.now() - since >= quarantineMs;
  orphanedAt.set(pod, sim.clock.now());
  reconcileAfter(sim, quarantineMs);
  return false;
}

/** The boot at whose end the kubelet of a node last shut its pods down. */
const shutDownBoots = new WeakMap<SimulatedNode, string>();

/**
 * Graceful node shutdown: pods that were not drained fail, whatever their PodDisruptionBudgets say (Talos:
 * stopAndRemoveAllPods; Kubernetes: pkg/kubelet/nodeshutdown).
 */
function shutDownPods(sim: SimulatedCluster, node: SimulatedNode): void {
  if (shutDownBoots.get(node) === node.bootId) return;
  shutDownBoots.set(node, node.bootId);
  const { store } = internalsOf(sim);
  const isInBackoff = defectsOfKind(sim, "daemon-set-backoff").length > 0;
  for (const pod of store.peekAll("Pod")) {
    if (nodeNameOf(pod) !== node.name || isFinished(pod)) continue;
    const staysFailed = controllerOf(pod)?.kind === "DaemonSet" ? isInBackoff : mayMove(pod);
    if (!staysFailed) continue;
    const message = "Pod was terminated in response to imminent node shutdown.";
    store.write(asFinished(sim, pod, { phase: "Failed", reason: "Terminated", message }));
  }
}

function asFinished(
  sim: SimulatedCluster,
  pod: KubernetesObject,
  result: { readonly phase: string; readonly reason?: string; readonly message?: string },
  terminationMessage?: string,
): KubernetesObject {
  const status = withPodReadiness(sim, pod, false).status as PodStatus;
  const terminated =
    result.phase === "Succeeded"
      ? {
          exitCode: 0,
          reason: "Completed",
          ...(terminationMessage && { message: terminationMessage }),
        }
      : { exitCode: 143, reason: "Error" };
  const containerStatuses = (status.containerStatuses as readonly object[]).map((container) => ({
    ...container,
    state: { terminated },
  }));
  return { ...pod, status: { ...status, ...result, containerStatuses } };
}

/**
 * Simulates operators, which delete a pod that failed in a shutdown before they recreate it. Bare pods and those of
 * ReplicaSets and Jobs stay.
 */
function isClearedByOperator(pod: KubernetesObject): boolean {
  const owner = controllerOf(pod);
  if (owner === undefined || /^(?:apps|batch)\//.test(owner.apiVersion)) return false;
  return (pod.status as PodStatus).reason === "Terminated";
}

function removePod(sim: SimulatedCluster, pod: KubernetesObject): void {
  if (isStuck(pod)) return;
  const internals = internalsOf(sim);
  internals.podReadyAt.delete(pod.metadata.uid ?? "");
  internals.podBootIds.delete(pod.metadata.uid ?? "");
  internals.podGoneAt.delete(pod.metadata.uid ?? "");
  internals.store.delete("Pod", pod.metadata.namespace, pod.metadata.name);
}

function reconcilePod(sim: SimulatedCluster, node: SimulatedNode, pod: KubernetesObject): void {
  const internals = internalsOf(sim);
  const uid = pod.metadata.uid ?? "";
  const now = sim.clock.now();
  const silence = silenceOf(sim, node);
  if (silence === "unnoticed") return;
  if (isFinished(pod)) {
    if (silence === "reporting" && isClearedByOperator(pod)) removePod(sim, pod);
    return;
  }
  if (silence === "noticed") {
    reportReadiness(sim, pod, false);
    if (silentFor(sim, node) >= unreachableToleration && mayMove(pod)) terminatePod(sim, pod);
    return;
  }
  if (isTerminating(pod) && now >= (internals.podGoneAt.get(uid) ?? 0)) {
    removePod(sim, pod);
    return;
  }
  if (isMirrorPod(pod)) return;
  if (isTerminating(pod)) return;
  const failure = startFailure(sim, node, pod);
  if (failure !== undefined) {
    internals.store.write(asFailing(withPodReadiness(sim, pod, false), failure));
    return;
  }
  keepLayers(node, pod);
  const checks = runChecks(sim, { pod, node });
  if (checks !== undefined && now >= checks.endsAt) {
    internals.store.write(asFinished(sim, pod, { phase: "Succeeded" }, checks.message));
    return;
  }
  restartAfterReboot(sim, node, pod);
  const { runSeconds = Infinity, isNeverReady = false } = behaviorOf(pod);
  const readyAt = internals.podReadyAt.get(uid) ?? 0;
  const runs = advanceProgram(sim, node, pod, readyAt) ?? advanceRuns(sim, node, pod, readyAt);
  if (runs !== undefined) {
    internals.store.write(
      withRuns(withPodReadiness(sim, pod, runs.restartsAt === undefined && !runs.failsProbe), runs),
    );
    return;
  }
  const isCrashed = isNeverReady || isCrashing(sim, pod.metadata.labels?.app, node);
  if (now >= readyAt + runSeconds * 1000)
    internals.store.write(asFinished(sim, pod, { phase: "Succeeded" }));
  else if (!isCrashed && now >= readyAt && isUnreadyByKubelet(sim, node, pod))
    internals.store.write(withFailingProbe(withPodReadiness(sim, pod, false), readyAt));
  else reportReadiness(sim, pod, !isCrashed && now >= readyAt);
}

interface PodContainer {
  name: string;
  image: string;
  readonly resources?: { readonly requests?: Readonly<Record<string, string>> };
  readonly readinessProbe?: { readonly initialDelaySeconds?: number };
}

export interface PodTemplate {
  metadata?: { labels?: Record<string, string>; annotations?: Record<string, string> };
  spec?: { containers?: PodContainer[]; [key: string]: unknown };
}

export interface PodOptions {
  readonly namespace: string;
  readonly name: string;
  readonly labels: Record<string, string>;
  readonly annotations?: Record<string, string>;
  /** Undefined for a bare pod. */
  readonly owner: { apiVersion: string; kind: string; name: string; uid: string } | undefined;
  readonly template: PodTemplate;
  /** Undefined while the pod is unschedulable. */
  readonly node: { name: string; address: string } | undefined;
}

/** Builds a Pending pod. */
export function buildPod(options: PodOptions): KubernetesObject {
  const { node, owner, template } = options;
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name: options.name,
      namespace: options.namespace,
      labels: { ...template.metadata?.labels, ...options.labels },
      annotations: { ...template.metadata?.annotations, ...options.annotations },
      ...(owner === undefined ? {} : { ownerReferences: [{ ...owner, controller: true }] }),
    },
    spec: {
      terminationGracePeriodSeconds: 30,
      ...template.spec,
      ...(node === undefined ? {} : { nodeName: node.name }),
    },
    status: pendingStatus(options),
  };
}

function pendingStatus({ node }: PodOptions): object {
  const scheduled =
    node === undefined ? { status: "False", reason: "Unschedulable" } : { status: "True" };
  return {
    phase: "Pending",
    conditions: [
      { type: "PodScheduled", ...scheduled },
      { type: "Ready", status: "False" },
    ],
    ...(node === undefined ? {} : { hostIP: node.address }),
  };
}

/** `spec.template` of a workload. */
export function templateOf(workload: KubernetesObject): PodTemplate {
  return (workload.spec as { template?: PodTemplate } | undefined)?.template ?? {};
}

/** Cached by template. Stored objects are immutable, and share an unchanged template with their next version. */
const knownHashes = new WeakMap<PodTemplate, string>();

/** A ten-character hash of the pod template. */
export function templateHash(workload: KubernetesObject): string {
  const template = templateOf(workload);
  const hash = knownHashes.get(template) ?? hashOf(template);
  knownHashes.set(template, hash);
  return hash;
}

function hashOf(template: PodTemplate): string {
  return createHash("sha256").update(JSON.stringify(template)).digest("hex").slice(0, 10);
}

/** An unused name with five random characters, as the API server derives from `generateName`. */
export function freshPodName(
  sim: SimulatedCluster,
  { namespace, prefix }: { readonly namespace: string; readonly prefix: string },
): string {
  for (;;) {
    const name = `${prefix}-${fiveLetters(sim)}`;
    if (internalsOf(sim).store.peek("Pod", namespace, name) === undefined) return name;
  }
}

function fiveLetters({ random }: SimulatedCluster): string {
  const letters = "bcdfghjklmnpqrstvwxz2456789";
  return Array.from({ length: 5 }, () => letters.charAt(random.integer(letters.length))).join("");
}

interface PodStatus {
  readonly phase?: string;
  readonly conditions?: Condition[];
  readonly [key: string]: unknown;
}

/** Writes the pod's readiness if it changed. */
export function reportReadiness(
  sim: SimulatedCluster,
  pod: KubernetesObject,
  isReady: boolean,
): void {
  const { containerStatuses } = (pod.status ?? {}) as PodStatus;
  if (containerStatuses !== undefined && hasCondition(pod, "Ready") === isReady) return;
  internalsOf(sim).store.write(withPodReadiness(sim, pod, isReady));
}

/** The pod as its kubelet reports it. */
export function withPodReadiness(
  sim: SimulatedCluster,
  pod: KubernetesObject,
  isReady: boolean,
): KubernetesObject {
  const before = (pod.status ?? {}) as PodStatus;
  const containers = (pod.spec as PodSpec | undefined)?.containers ?? [];
  const verdict = isReady ? "True" : "False";
  const contained = withCondition(sim, before.conditions, {
    type: "ContainersReady",
    status: verdict,
  });
  const isRunning = isReady || before.phase === "Running" || behaviorOf(pod).isNeverReady === true;
  const conditions = withCondition(sim, contained, { type: "Ready", status: verdict });
  const readyAt = conditions.find(({ type }) => type === "Ready")?.lastTransitionTime;
  // A container runs while its readiness probe waits.
  const startedAt =
    readyAt && timestampAt(Date.parse(readyAt) - simulationEpoch - probeDelayMs(pod));
  const status = {
    ...before,
    ...(isRunning &&
      !usesHostNetwork(pod) && { podIP: before["podIP"] ?? allocatePodAddress(sim) }),
    phase: isRunning ? "Running" : "Pending",
    conditions,
    containerStatuses: containers.map(({ name, image }) => ({
      name,
      image,
      imageID: image,
      ready: isReady,
      restartCount: 0,
      started: isReady,
      state: isReady ? { running: { startedAt } } : { waiting: { reason: "ContainerCreating" } },
    })),
  };
  return { ...pod, status };
}

/** The content of `/var/run/secrets/kubernetes.io/serviceaccount/token`. Unsigned, so no API server accepts it. */
export function podToken({ metadata, spec }: KubernetesObject): string {
  const { name, namespace, uid } = metadata;
  const { nodeName, serviceAccountName = "default" } = (spec ?? {}) as {
    readonly nodeName?: string;
    readonly serviceAccountName?: string;
  };
  const claims = {
    iss: "https://kubernetes.default.svc.cluster.local",
    sub: `system:serviceaccount:${namespace ?? ""}:${serviceAccountName}`,
    "kubernetes.io": {
      namespace,
      node: { name: nodeName },
      pod: { name, uid },
      serviceaccount: { name: serviceAccountName },
    },
  };
  return [{ alg: "none" }, claims].map(encoded).join(".") + ".";
}

function encoded(part: object): string {
  return Buffer.from(JSON.stringify(part)).toString("base64url");
}
