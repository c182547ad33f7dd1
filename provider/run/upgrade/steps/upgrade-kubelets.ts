import { knownAddOns } from "../../../add-ons/catalogue";
import { willFinish } from "../../../add-ons/match";
import { hasCode } from "../../../errors/upgrade-error";
import { type Change, ownChanges } from "../../../model/changes/hop-changes";
import type { NodePatch } from "../../../model/changes/parts";
import { findMachine } from "../../../model/unresolved";
import { groupReader } from "../../../plan/requested";
import { continuedHop, recordSoak } from "../../job/hop/begun-hop";
import { throwIfDeleted } from "../../cluster/cordon/cordon";
import { chooseCanary } from "../kubernetes/choose-canary";
import { upgradeNodeAlone } from "../node/upgrade-node";
import { finishKubeletWatches, resumeKubeletWatches } from "../node/watch-kubelet";
import {
  pendingKubelets,
  pendingNodeNames,
  requireAllowed,
  pendingKubernetes,
} from "../../job/progress";
import { recordAdded, replan } from "../../job/replan";
import { requireBackup, type RunState, type Step } from "../../job/run-state";
import { detectingRemoval } from "../workers/removed-worker";
import { dueSoak, soak } from "../workers/soak";
import { upgradeAllWorkers } from "./upgrade-nodes";
import { apiServerVersionsOf } from "../../../model/snapshot";
import { minorDistance } from "../../../model/version";
import { listPodsWithRetry } from "../../job/connection/retried-reads";
import { hopPolicy } from "../../job/hop/hop-policy";
import { findFirstFailed, watchSecondTry } from "../node/second-try";
import { tryNewPods } from "../node/try-new-pods";

/** One node first, then the workers by their settings, and then the control-plane nodes one at a time. */
export const upgradeKubelets: Step = {
  name: "upgrade-kubelets",
  title: "Upgrade the kubelets",
  changesCluster: true,
  isDue: (run) => pendingKubelets(run).length > 0 || hasLoneKubelet(run),
  precondition: requireBackup,
  action: upgradeAll,
};

async function upgradeAll(run: RunState): Promise<void> {
  const started = run.ports.clock.now();
  const isSecondTry = run.hopRecord.current?.secondTry !== undefined;
  const isDrained = pendingKubelets(run).some((change) => change.isDrained);
  await watchSecondTry(run);
  await startWithCanary(run);
  for (;;) {
    await watchSecondTry(run);
    const pending = pendingKubelets(run);
    const [next] = pending;
    if (next === undefined) break;
    if (pending.some(isWorker)) {
      await upgradeAllWorkers(run);
    } else {
      await upgradeAlone(run, findFirstFailed(run, pending) ?? next);
      recordSoak(run, undefined);
    }
  }
  await finishKubeletWatches(run);
  // The estimate adds drains, pauses, soaks and a second try's watch by itself.
  const { soakMs, nodePauseMs } = run.request;
  if (!isDrained && !isSecondTry && soakMs === 0 && nodePauseMs === undefined)
    addToHopTiming(run, started);
}

/** Whether the hop has changed a kubelet, and leaves others to the Talos hop. */
function hasLoneKubelet(run: RunState): boolean {
  const isDeferring = pendingKubernetes(run)?.deferred !== undefined;
  return isDeferring && ownChanges(continuedHop(run)).length > 0;
}

/** Call before the control plane changes. A rollout cannot finish on a node whose kubelet does not work. */
export async function repairFailedKubelets(run: RunState): Promise<void> {
  if (!hopPolicy(run).startsWithFailedParts) return;
  const failed = ownChanges(run.unresolved.hopAtStart).filter(
    (each) => each.patched && each.hasFailed,
  );
  const unready = run.snapshot.nodes.filter(({ kubernetesReady }) => !kubernetesReady);
  const names = [...failed.map(({ node }) => node), ...unready.map(({ name }) => name)];
  // No kubelet may have a newer minor than an API server.
  const isSupported = ({ to }: NodePatch): boolean =>
    apiServerVersionsOf(run.snapshot).every((version) => minorDistance(version, to) <= 0);
  for (const change of pendingKubelets(run))
    if (names.includes(change.node) && isSupported(change)) await upgradeAlone(run, change);
}

/** The run that this one resumes may have ended before its last kubelets were observed for long enough. */
async function startWithCanary(run: RunState): Promise<void> {
  const pending = pendingNodeNames(run);
  const last = ownChanges(continuedHop(run)).findLast(
    (each) => each.kind === "kubelet" && !pending.has(each.node) && isPresent(run, each),
  );
  if (last === undefined) await upgradeCanary(run);
  else await resumeKubeletWatches(run);
  // No record says whether its trial has ended, and no later turn of this hop would repeat it.
  if (last !== undefined && hasLoneKubelet(run)) await tryNewPods(run, last.node);
  // The roll of the workers has its own soak periods.
  const remaining = pendingKubelets(run);
  const due = dueSoak(run);
  const isFollowed = remaining.length > 0 || hasLoneKubelet(run);
  if (due !== undefined && isFollowed && !remaining.some(isWorker))
    await soak(run, due.node, due.since);
}

function isPresent({ snapshot }: Pick<RunState, "snapshot">, changed: Change): boolean {
  return findMachine(changed, snapshot.nodes) !== undefined;
}

/**
 * A worker that is removed during its turn has shown nothing, so another node takes its place. That happens only once,
 * because autoscalers also remove a worker whose kubelet does not work.
 */
async function upgradeCanary(run: RunState): Promise<void> {
  try {
    await tryCanary(run);
  } catch (error) {
    if (!hasCode(error, "NODE_LEFT_KUBERNETES")) throw error;
    await replan(run);
    requireAllowed(run.planned);
    await tryCanary(run);
  }
}

async function tryCanary(run: RunState): Promise<void> {
  const canary = await findCanary(run);
  if (canary === undefined) return;
  if (!isWorker(canary)) return upgradeAlone(run, canary);
  await detectingRemoval(run, canary.node, async () => {
    await upgradeAlone(run, canary);
    await throwIfDeleted(run.ports.kubernetes, canary);
  });
}

async function findCanary(run: RunState): Promise<NodePatch | undefined> {
  const { request, snapshot, hopRecord } = run;
  const pending = pendingKubelets(run);
  // A repair starts where the version that it replaces does harm.
  const broken = pending.find(({ from }) => from === hopRecord.current?.replaces);
  const preferred = broken ?? findFirstFailed(run, pending);
  if (preferred !== undefined) return preferred;
  const groupOf = groupReader(request.workerGroups);
  const groups = new Map(snapshot.nodes.map((node) => [node.name, groupOf(node)]));
  const workers = pending.filter(isWorker);
  const firstGroup = workers.filter(
    ({ node }) => groups.get(node) === groups.get(workers[0]?.node ?? ""),
  );
  const pods = await listPodsWithRetry(run, {}, "watch");
  // A pod that runs to completion may end before it has shown a fault.
  const addOns = knownAddOns(request);
  const lasting = pods.filter((pod) => !willFinish(addOns, pod));
  return chooseCanary([...firstGroup, ...pending.filter((each) => !isWorker(each))], lasting);
}

async function upgradeAlone(run: RunState, change: NodePatch): Promise<void> {
  await upgradeNodeAlone(run, change);
  await replan(run);
  requireAllowed(run.planned);
  // A kubelet that keeps returning to its old version must not keep the run going forever.
  recordAdded(
    run,
    pendingKubelets(run).filter(({ node }) => node === change.node),
  );
}

function isWorker({ kind }: NodePatch): boolean {
  return kind === "upgrade-worker";
}

function addToHopTiming({ progress: { timings }, ports }: RunState, started: number): void {
  timings.extendLast({ kind: "kubernetesMs", ms: ports.clock.now() - started });
}
