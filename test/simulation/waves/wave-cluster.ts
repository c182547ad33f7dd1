import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { pauseImage, withSpec } from "../../../simulator/cluster/add-ons/install-objects";
import { workloadObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import { internalsOf } from "../../../simulator/cluster/internals";
import { placeReplicas } from "../../../simulator/cluster/kubernetes/deployments";
import {
  isActive,
  isPodReady,
  nodeNameOf,
} from "../../../simulator/cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { changeAndConverge } from "../../../simulator/cluster/reconcile";
import { existingStack, type Stack, type StackHooks } from "../cases/existing-stack";

export const talosPatch = { talosVersion: "1.13.6" };

const created = { talosVersion: "1.13.4", allow: ["control-plane-downtime"] };

export interface WaveShape {
  readonly workers: number;
  /** Default: true. */
  readonly hasApps?: boolean;
  /** The applications cannot be surged. */
  readonly isRecreated?: boolean;
}

/** One control-plane node, and on the nth worker the only replica of the Deployment `app-n`. */
export async function waveCluster(shape: WaveShape, hooks?: StackHooks): Promise<Stack> {
  const { workers, hasApps = true, isRecreated } = shape;
  const durations = { podStart: 12_000, podTermination: 6_000 };
  const options = { talosVersion: created.talosVersion, controlPlanes: 1, workers, durations };
  const stack = await existingStack(options, created, hooks);
  const { sim } = stack;
  changeAndConverge(sim, () => {
    for (const [index, name] of (hasApps ? workersOf(stack) : []).entries()) {
      const app = application("Deployment", `app-${index + 1}`);
      const object = isRecreated ? withSpec(app, { strategy: { type: "Recreate" } }) : app;
      placeReplicas(sim, internalsOf(sim).store.create(object), [stack.node(name)]);
    }
  });
  await stack.wait(3_600_000);
  return { ...stack, up: (request: Properties) => stack.up({ ...created, ...request }) };
}

export function application(
  kind: "Deployment" | "DaemonSet" | "StatefulSet",
  name: string,
  { cpu = "50m", replicas = 1, pod = {} } = {},
): KubernetesObject {
  const containers = [{ name, image: pauseImage, resources: { requests: { cpu } } }];
  const workload = { namespace: "default", name, image: pauseImage, replicas };
  return workloadObject(kind, { ...workload, pod: { containers, ...pod } });
}

export function workersOf(stack: Stack): readonly string[] {
  return stack.names.filter((name) => stack.node(name).role === "worker");
}

export function labelNode(
  { sim }: Pick<Stack, "sim">,
  name: string,
  labels: Record<string, string>,
): void {
  const node = sim.kubernetes.get("Node", undefined, name) ?? assert.fail(name);
  node.metadata.labels = { ...node.metadata.labels, ...labels };
  sim.kubernetes.update(node);
}

export interface WaveRecord {
  /** At each cordon of a worker, all workers that are cordoned then. */
  readonly waves: (readonly string[])[];
  /** The workers that were cordoned while an application had no ready pod. */
  readonly startedDuringPause: string[];
  /** The longest time for which a pod had no node. */
  longestPendingMs: number;
}

export function widest({ waves }: Pick<WaveRecord, "waves">): number {
  return Math.max(...waves.map(({ length }) => length));
}

/** Records the workers in flight, and the effect on the applications, from now on. */
export function recordWaves(stack: Stack): WaveRecord {
  const { sim, clock } = stack;
  const { store } = internalsOf(sim);
  const record: WaveRecord = { waves: [], startedDuringPause: [], longestPendingMs: 0 };
  const activePods = (): readonly KubernetesObject[] =>
    store.peekAll("Pod", "default").filter(isActive);
  const countReadyApps = (): number =>
    new Set(
      activePods()
        .filter(isPodReady)
        .map(({ metadata }) => metadata.labels?.["app"]),
    ).size;
  const apps = countReadyApps();
  const cordoned = new Set<string>();
  sim.listeners.add((change) => {
    if (change.kind !== "log") return;
    const { action, node = "" } = change.entry;
    if (action === "uncordon") cordoned.delete(node);
    if (action !== "cordon" || stack.node(node).role !== "worker") return;
    record.waves.push([...cordoned.add(node)]);
    if (countReadyApps() < apps) record.startedDuringPause.push(node);
  });
  let pendingSince = new Map<string, number>();
  sim.listeners.add(() => {
    for (const since of pendingSince.values())
      record.longestPendingMs = Math.max(record.longestPendingMs, clock.now() - since);
    const pending = activePods()
      .filter((pod) => !nodeNameOf(pod))
      .map(({ metadata }) => metadata.name);
    pendingSince = new Map(pending.map((name) => [name, pendingSince.get(name) ?? clock.now()]));
  });
  return record;
}
