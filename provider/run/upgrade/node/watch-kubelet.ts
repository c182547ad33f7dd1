import type { NodePatch } from "../../../model/changes/parts";
import { findMachine } from "../../../model/unresolved";
import { pacedMs } from "../../../ports";
import { withRetry } from "../../../verify/wait-for";
import { defaultWatchMs, watchDuration } from "../../../workloads/kubelet-watch";
import { isActive, type PodFacts } from "../../../workloads/pod";
import { templateKey } from "../../../workloads/workload";
import { isDeleted } from "../../cluster/cordon/cordon";
import type { KnownFacts, RunState } from "../../job/run-state";
import { ignoringGracefulStops } from "../../job/stopping";
import { updatePatch, whyPatchStays } from "../kubernetes/patch-images";
import { listPodsWithRetry } from "../../job/connection/retried-reads";
import { reattachPods } from "../../cluster/drain/surge";
import { watchUntil } from "./watch-until";

const intervalMs = 2_000;
/** Every kubelet is observed alone for as long as a probe with Kubernetes' defaults needs to fail. */
const aloneMs = defaultWatchMs;

/**
 * Observes the pods that have kept running through the restart of a node's kubelet. They stay ready until their probes
 * have failed several times, so a node that looks healthy right away proves nothing. `runningMs` is how long they have
 * already run under it. A long period may overlap the next turns, so `finishKubeletWatches` must follow.
 *
 * @throws UpgradeError RUN_STOPPED, and those of `requireChangedNodesHealthy`.
 */
export async function watchKubelet(run: RunState, node: string, runningMs = 0): Promise<void> {
  const until = await openKubeletWatch(run, node, runningMs);
  const { clock } = run.ports;
  const limit = mayOverlap(run, node) ? clock.now() + pacedMs(clock, aloneMs) : Infinity;
  await observeUntil(run, Math.min(until, limit), node);
}

/** For a node that has booted into its new kubelet. Later turns need not wait, but `finishKubeletWatches` must follow. */
export async function watchBootedKubelet(run: RunState, { node, to }: NodePatch): Promise<void> {
  await openKubeletWatch(run, node);
  run.ports.reporter.emit({ kind: "node-upgraded", node, version: to, component: "kubelet" });
}

/** Observes the kubelets until all their periods have ended. Throws as `watchKubelet`. */
export async function finishKubeletWatches(run: RunState): Promise<void> {
  const last = [...run.inFlight.kubeletWatches()].toSorted((a, b) => a.until - b.until).at(-1);
  if (last !== undefined) await observeUntil(run, last.until, last.node);
}

/** Observes the running kubelets whose periods an earlier run has not finished. Throws as `watchKubelet`. */
export async function resumeKubeletWatches(run: RunState): Promise<void> {
  const hop = run.hopRecord.current;
  if (hop?.kind !== "kubernetes" || !hop.isUpgrade) return;
  // A run that was killed while it tried new pods has left the old ones detached.
  const detached = (await listPodsWithRetry(run, {}, "watch")).filter((pod) => pod.isDetached);
  for (const node of new Set(detached.map((pod) => pod.node))) await reattachPods(run.ports, node);
  for (const changed of run.changes.own.filter(({ patched }) => !patched?.isWatched)) {
    const isRunning = findMachine(changed, run.snapshot.nodes)?.kubeletVersion === hop.to;
    if (isRunning) await openKubeletWatch(run, changed.node);
  }
  await finishKubeletWatches(run);
}

/** The first kubelet and the first worker go alone. So do all others if no rollback would undo a fault that has spread. */
function mayOverlap(run: KnownFacts, node: string): boolean {
  const changed = run.changes.own;
  if (!run.request.rollbackOnFailure || changed.some((each) => whyPatchStays(run, each)))
    return false;
  const isWorker = changed.some((each) => each.node === node && !each.isControlPlane);
  const watched = changed.filter(({ patched }) => patched?.isWatched);
  return watched.some((each) => !isWorker || !each.isControlPlane);
}

/** Starts the period of a kubelet, and returns when it ends. */
async function openKubeletWatch(run: RunState, node: string, runningMs = 0): Promise<number> {
  const pods = await readPods(run, node);
  const proven = run.waits.verifiedTemplates(kubeletVersionOf(run));
  const { clock } = run.ports;
  const until = clock.now() + pacedMs(clock, watchDuration(pods, proven, runningMs));
  run.inFlight.openKubeletWatch({ node, pods, until });
  return until;
}

async function observeUntil(run: RunState, until: number, node: string): Promise<void> {
  const poll = (): Promise<void> =>
    run.analysis.requireChangedNodesHealthy(run, { stage: "ending" });
  await poll();
  await watchUntil(ignoringGracefulStops(run), {
    wait: { node, what: "its pods to stay ready under the new kubelet" },
    durationMs: until - run.ports.clock.now(),
    intervalMs,
    where: `while it observed ${node}`,
    poll,
  });
  for (const watch of run.inFlight.kubeletWatches())
    if (watch.until <= until) await closeWatch(run, watch.node, watch.pods);
}

async function closeWatch(run: RunState, node: string, pods: readonly PodFacts[]): Promise<void> {
  const version = kubeletVersionOf(run);
  run.inFlight.closeKubeletWatch(node);
  // A node that was removed meanwhile has not shown that the kubelet works.
  if (await isDeleted(run.ports.kubernetes, node)) return;
  updatePatch(run, node, { kind: "kubelet", isWatched: true });

  const remaining = new Set((await readPods(run, node)).map(({ uid }) => uid));
  for (const pod of pods)
    if (remaining.has(pod.uid)) run.waits.noteVerifiedTemplate(version, templateKey(pod));
}

function kubeletVersionOf({ hopRecord: { current: hop } }: Pick<RunState, "hopRecord">): string {
  return (hop?.kubernetes ?? hop)?.to ?? "";
}

async function readPods({ ports }: RunState, node: string): Promise<readonly PodFacts[]> {
  const request = () => ports.kubernetes.podsOnNode(node);
  return (await withRetry(ports, { node, what: "its pods to be listed", request })).filter(
    isActive,
  );
}
