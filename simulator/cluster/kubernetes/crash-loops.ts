import type { DefectOf } from "../defects/defect";
import { defectsOfKind } from "../defects/passive-defects";
import { internalsOf, reconcileAfter } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { ContainerRuns, SimulatedCluster, SimulatedNode } from "../types";
import { isPodReady, isTerminating, timestampAt } from "./read-objects";

const runsByPod = new WeakMap<SimulatedCluster, Map<string, ContainerRuns>>();

/** The first restart is immediate. Then the delay doubles (Kubernetes: Pod Lifecycle, "Container restart policy"). */
export function backoffMs(crashes: number): number {
  return crashes <= 1 ? 0 : Math.min(10_000 * 2 ** (crashes - 2), 300_000);
}

/** Advances a pod that the defect `pods-crash` selects, and whose first start is at `firstStart`. Undefined for other pods. */
export function advanceRuns(
  sim: SimulatedCluster,
  node: SimulatedNode,
  pod: KubernetesObject,
  firstStart: number,
): ContainerRuns | undefined {
  const defect = defectsOfKind(sim, "pods-crash").find(
    ({ app }) => app === pod.metadata.labels?.app,
  );
  const now = sim.clock.now();
  if (defect === undefined || now < firstStart) return undefined;
  const runs = currentRuns(sim, node, pod);
  if (runs.restartsAt !== undefined && now >= runs.restartsAt) restart(runs, now);
  if (runs.restartsAt !== undefined || !isDoomed(sim, node, defect)) return runs;
  const crashesAt = runs.startedAt + (defect.afterSeconds ?? 1) * 1_000;
  if (now < crashesAt) {
    wakeAt(sim, runs, crashesAt);
    return runs;
  }
  runs.crashes += 1;
  runs.lastRun = { startedAt: runs.startedAt, finishedAt: now };
  runs.restartsAt = now + backoffMs(runs.crashes);
  wakeAt(sim, runs, runs.restartsAt);
  return runs;
}

function currentRuns(
  sim: SimulatedCluster,
  { bootId }: SimulatedNode,
  pod: KubernetesObject,
): ContainerRuns {
  const all = runsByPod.get(sim) ?? new Map<string, ContainerRuns>();
  runsByPod.set(sim, all);
  const uid = pod.metadata.uid ?? "";
  const known = all.get(uid);
  if (known?.bootId === bootId) return known;
  // A reboot counts as a restart.
  const restartCount = known === undefined ? 0 : known.restartCount + 1;
  const runs = { bootId, restartCount, startedAt: sim.clock.now(), crashes: 0 };
  all.set(uid, runs);
  return runs;
}

function restart(runs: ContainerRuns, now: number): void {
  runs.restartCount += 1;
  runs.startedAt = now;
  runs.restartsAt = undefined;
}

function isDoomed(
  sim: SimulatedCluster,
  node: SimulatedNode,
  defect: DefectOf<"pods-crash">,
): boolean {
  const { talosVersion, without } = defect;
  if (talosVersion !== undefined && talosVersion !== node.running.talosVersion) return false;
  if (without === undefined) return true;
  const pods = internalsOf(sim).store.peekAll("Pod");
  return !pods.some(
    (pod) => pod.metadata.labels?.app === without && isPodReady(pod) && !isTerminating(pod),
  );
}

const wakeUps = new WeakMap<ContainerRuns, number>();

function wakeAt(sim: SimulatedCluster, runs: ContainerRuns, at: number): void {
  if (wakeUps.get(runs) === at) return;
  wakeUps.set(runs, at);
  reconcileAfter(sim, at - sim.clock.now());
}

/** The pod with the states and restart counts of its containers. */
export function withRuns(pod: KubernetesObject, runs: ContainerRuns): KubernetesObject {
  const { restartCount, startedAt, restartsAt, lastRun } = runs;
  const state =
    restartsAt === undefined
      ? { running: { startedAt: timestampAt(startedAt) } }
      : { waiting: { reason: runs.crashes > 0 ? "CrashLoopBackOff" : "ContainerCreating" } };
  const terminated = lastRun && {
    exitCode: 1,
    startedAt: timestampAt(lastRun.startedAt),
    finishedAt: timestampAt(lastRun.finishedAt),
  };
  const status = pod.status as { readonly containerStatuses: readonly object[] };
  const containerStatuses = status.containerStatuses.map((container) => ({
    ...container,
    restartCount,
    state,
    ...(terminated && { lastState: { terminated } }),
  }));
  const phase = restartsAt !== undefined && lastRun === undefined ? "Pending" : "Running";
  return { ...pod, status: { ...status, phase, containerStatuses } };
}
