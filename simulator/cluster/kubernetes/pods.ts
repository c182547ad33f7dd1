import { createHash } from "node:crypto";
import { isCrashing } from "../defects/seen-defects";
import { isStuck, keepFinalizer } from "../faults/kubernetes-faults";
import { internalsOf, reconcileAfter } from "../internals";
import { copyJson } from "../json";
import type { KubernetesObject } from "../object-store";
import type { World, WorldNode } from "../types";
import { silenceOf, silentFor, unreachableToleration } from "./node-objects";
import { behaviorOf } from "./pod-behavior";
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
  withCondition,
} from "./read-objects";

/**
 * Creates a pod that is Ready once it had time to start. Without a node it waits for the scheduler. Admission is not
 * applied: controllers call `podCreationFailure` first.
 */
export function startPod(world: World, options: PodOptions): KubernetesObject {
  const pod = internalsOf(world).store.create(buildPod(options));
  if (options.node !== undefined) startContainers(world, pod);
  return pod;
}

/** Assigns a pending pod to a node. It keeps its uid and its creation time. */
export function bindPod(world: World, pod: KubernetesObject, node: WorldNode): void {
  const before = (pod.status ?? {}) as PodStatus;
  const scheduled = { type: "PodScheduled", status: "True" } as const;
  const conditions = withCondition(world, before.conditions, scheduled);
  internalsOf(world).store.write({
    ...pod,
    spec: { ...(pod.spec as object), nodeName: node.name },
    status: { ...before, phase: "Pending", conditions, hostIP: node.address },
  });
  startContainers(world, pod);
}

function startContainers(world: World, pod: KubernetesObject): void {
  const { isBeginning, podReadyAt } = internalsOf(world);
  const { runSeconds } = behaviorOf(pod);
  const startMs = isBeginning ? 0 : startTimeOf(world, pod);
  podReadyAt.set(pod.metadata.uid ?? "", world.clock.now() + startMs);
  if (!isBeginning) reconcileAfter(world, startMs);
  if (runSeconds !== undefined) reconcileAfter(world, startMs + runSeconds * 1000);
}

function startTimeOf(world: World, { spec }: KubernetesObject): number {
  const delays = ((spec as PodTemplate["spec"])?.containers ?? []).map(
    ({ readinessProbe }) => (readinessProbe?.initialDelaySeconds ?? 0) * 1000,
  );
  return Math.max(world.options.durations.podStart, ...delays);
}

/** Marks a pod for deletion; it is gone after its grace, as far as its kubelet is there to see to it. */
export function terminatePod(world: World, { metadata }: KubernetesObject): void {
  const { store, podGoneAt } = internalsOf(world);
  const pod = store.peek("Pod", metadata.namespace, metadata.name);
  if (pod === undefined || isTerminating(pod)) return;
  const grace = gracePeriodOf(pod);
  const { terminationSeconds } = behaviorOf(pod);
  const terminationMs =
    terminationSeconds === undefined
      ? world.options.durations.podTermination
      : Math.min(terminationSeconds, grace) * 1000;
  const marked = copyJson(pod);
  // The API server sets the end of the grace period here, not the time of the request.
  marked.metadata.deletionTimestamp = timestampAt(world.clock.now() + grace * 1000);
  marked.metadata.deletionGracePeriodSeconds = grace;
  keepFinalizer(world, marked, nodeNameOf(pod));
  podGoneAt.set(pod.metadata.uid ?? "", world.clock.now() + terminationMs);
  reconcileAfter(world, terminationMs);
  store.write(marked);
}

interface PodSpec {
  readonly terminationGracePeriodSeconds?: number;
  readonly containers?: readonly { readonly name: string; readonly image: string }[];
}

/** Seconds that a pod may take to end. */
function gracePeriodOf(pod: KubernetesObject): number {
  return (pod.spec as PodSpec | undefined)?.terminationGracePeriodSeconds ?? 30;
}

/** Keeps the status of every pod as its kubelet tells, and removes those that have ended. */
export function reconcilePods(world: World): void {
  for (const node of world.nodes.values()) if (isShuttingDown(node)) shutDownPods(world, node);
  for (const pod of internalsOf(world).store.peekAll("Pod")) {
    const node = world.nodes.get(nodeNameOf(pod) ?? "");
    if (isTerminating(pod) && (node === undefined || isFinished(pod))) removePod(world, pod);
    else if (node?.kubelet.isReporting !== true && isCollected(world, pod)) removePod(world, pod);
    else if (node !== undefined) reconcilePod(world, node, pod);
  }
}

/** How long the pod garbage collector waits for a missing Node to return, in milliseconds. */
const quarantineMs = 40_000;

/** When the garbage collector first missed the Node of a pod. */
const orphanedAt = new WeakMap<KubernetesObject, number>();

function isCollected(world: World, pod: KubernetesObject): boolean {
  const name = nodeNameOf(pod);
  if (name === undefined || internalsOf(world).store.peek("Node", undefined, name)) return false;
  const since = orphanedAt.get(pod);
  if (since !== undefined) return world.clock.now() - since >= quarantineMs;
  orphanedAt.set(pod, world.clock.now());
  reconcileAfter(world, quarantineMs);
  return false;
}

/** The boot at whose end the kubelet of a node last shut its pods down. */
const shutDownBoots = new WeakMap<WorldNode, string>();

/**
 * Graceful node shutdown: pods that were not drained fail, whatever their PodDisruptionBudgets say (Talos:
 * stopAndRemoveAllPods; Kubernetes: pkg/kubelet/nodeshutdown).
 */
function shutDownPods(world: World, node: WorldNode): void {
  if (shutDownBoots.get(node) === node.bootId) return;
  shutDownBoots.set(node, node.bootId);
  const { store } = internalsOf(world);
  for (const pod of store.peekAll("Pod")) {
    if (nodeNameOf(pod) !== node.name || !mayMove(pod) || isFinished(pod)) continue;
    const message = "Pod was terminated in response to imminent node shutdown.";
    store.write(asFinished(world, pod, { phase: "Failed", reason: "Terminated", message }));
  }
}

function asFinished(
  world: World,
  pod: KubernetesObject,
  result: { readonly phase: string; readonly reason?: string; readonly message?: string },
): KubernetesObject {
  const status = withPodReadiness(world, pod, false).status as PodStatus;
  const terminated =
    result.phase === "Succeeded"
      ? { exitCode: 0, reason: "Completed" }
      : { exitCode: 143, reason: "Error" };
  const containerStatuses = (status.containerStatuses as readonly object[]).map((container) => ({
    ...container,
    state: { terminated },
  }));
  return { ...pod, status: { ...status, ...result, containerStatuses } };
}

/**
 * Stands in for operators, which delete a pod that failed in a shutdown before they recreate it. Those of ReplicaSets
 * and Jobs, and bare ones, stay.
 */
function isClearedByOperator(pod: KubernetesObject): boolean {
  const owner = controllerOf(pod);
  if (owner === undefined || /^(?:apps|batch)\//.test(owner.apiVersion)) return false;
  return (pod.status as PodStatus).reason === "Terminated";
}

function removePod(world: World, pod: KubernetesObject): void {
  if (isStuck(pod)) return;
  const inside = internalsOf(world);
  inside.podReadyAt.delete(pod.metadata.uid ?? "");
  inside.podGoneAt.delete(pod.metadata.uid ?? "");
  inside.store.delete("Pod", pod.metadata.namespace, pod.metadata.name);
}

function reconcilePod(world: World, node: WorldNode, pod: KubernetesObject): void {
  const inside = internalsOf(world);
  const uid = pod.metadata.uid ?? "";
  const now = world.clock.now();
  const silence = silenceOf(world, node);
  if (silence === "unnoticed") return;
  if (isFinished(pod)) {
    if (silence === "reporting" && isClearedByOperator(pod)) removePod(world, pod);
    return;
  }
  if (silence === "noticed") {
    reportReadiness(world, pod, false);
    if (silentFor(world, node) >= unreachableToleration && mayMove(pod)) terminatePod(world, pod);
    return;
  }
  if (isTerminating(pod) && now >= (inside.podGoneAt.get(uid) ?? 0)) {
    removePod(world, pod);
    return;
  }
  if (isMirrorPod(pod)) return;
  if (isTerminating(pod)) return;
  const { runSeconds = Infinity, isNeverReady = false } = behaviorOf(pod);
  const readyAt = inside.podReadyAt.get(uid) ?? 0;
  const isCrashed = isNeverReady || isCrashing(world, pod.metadata.labels?.app, node);
  if (now >= readyAt + runSeconds * 1000)
    inside.store.write(asFinished(world, pod, { phase: "Succeeded" }));
  else reportReadiness(world, pod, !isCrashed && now >= readyAt);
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
  /** Undefined while no node has room. */
  readonly node: { name: string; address: string } | undefined;
}

/** A pod that has been accepted and does not run yet. */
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

/** By template: stored objects never change, and one that is replaced shares its template with the next. */
const knownHashes = new WeakMap<PodTemplate, string>();

/** Ten letters that change with the template. */
export function templateHash(workload: KubernetesObject): string {
  const template = templateOf(workload);
  const hash = knownHashes.get(template) ?? hashOf(template);
  knownHashes.set(template, hash);
  return hash;
}

function hashOf(template: PodTemplate): string {
  return createHash("sha256").update(JSON.stringify(template)).digest("hex").slice(0, 10);
}

/** A free name with five random letters, as the API server makes it of `generateName`. */
export function freshPodName(
  world: World,
  { namespace, prefix }: { readonly namespace: string; readonly prefix: string },
): string {
  for (;;) {
    const name = `${prefix}-${fiveLetters(world)}`;
    if (internalsOf(world).store.peek("Pod", namespace, name) === undefined) return name;
  }
}

function fiveLetters({ random }: World): string {
  const letters = "bcdfghjklmnpqrstvwxz2456789";
  return Array.from({ length: 5 }, () => letters.charAt(random.integer(letters.length))).join("");
}

interface PodStatus {
  readonly phase?: string;
  readonly conditions?: Condition[];
  readonly [key: string]: unknown;
}

/** Writes the pod's readiness where it is not yet what is written. */
export function reportReadiness(world: World, pod: KubernetesObject, isReady: boolean): void {
  const { containerStatuses } = (pod.status ?? {}) as PodStatus;
  if (containerStatuses !== undefined && hasCondition(pod, "Ready") === isReady) return;
  internalsOf(world).store.write(withPodReadiness(world, pod, isReady));
}

/** The pod as its kubelet reports it. */
export function withPodReadiness(
  world: World,
  pod: KubernetesObject,
  isReady: boolean,
): KubernetesObject {
  const before = (pod.status ?? {}) as PodStatus;
  const containers = (pod.spec as PodSpec | undefined)?.containers ?? [];
  const verdict = isReady ? "True" : "False";
  const contained = withCondition(world, before.conditions, {
    type: "ContainersReady",
    status: verdict,
  });
  const isRunning = isReady || before.phase === "Running" || behaviorOf(pod).isNeverReady === true;
  const status = {
    ...before,
    phase: isRunning ? "Running" : "Pending",
    conditions: withCondition(world, contained, { type: "Ready", status: verdict }),
    containerStatuses: containers.map(({ name, image }) => ({
      name,
      image,
      imageID: image,
      ready: isReady,
      restartCount: 0,
      started: isReady,
      state: isReady ? { running: {} } : { waiting: { reason: "ContainerCreating" } },
    })),
  };
  return { ...pod, status };
}

/** The content of `/var/run/secrets/kubernetes.io/serviceaccount/token`, unsigned: no API server takes it. */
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
