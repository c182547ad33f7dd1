import { clusterCommand } from "../../../errors/shell-commands";
import { isLossAccepted } from "../../../disruption/startup/exemptions";
import { UpgradeError } from "../../../errors/upgrade-error";
import { lossEntry, commandToAllow } from "../../../model/allow";
import {
  describeRollout,
  isKubeProxy,
  isSameWorkload,
} from "../../../model/changes/kubernetes-change";
import { listed, nameOf } from "../../../model/text";
import type { WorkloadRollout } from "../../../model/unresolved";
import { provenMs } from "../../../model/watches";
import { callFailedError, type PollResult, waitFor } from "../../../verify/wait-for";
import { isPullFailing } from "../../../workloads/failing-pods";
import type { PodFacts } from "../../../workloads/pod";
import { describeWorkload, workloadOf } from "../../../workloads/workload";
import { concludeRegression } from "../../job/regressions";
import { workingMs } from "../../cluster/workloads/pod-history";
import { minSteadyMs } from "../../../workloads/pod-symptoms";
import type { RunState } from "../../job/run-state";
import { abortError } from "../../job/stopping";
import { findNetworkFailure, findSyncFailure, isNodeUp } from "./data-path";
import { readObject, recordedRollouts } from "./record-rollouts";
import { findRolloutProblem, type RolloutProblem } from "./rollout-status";
import { revisionOf, templateOf } from "../../../workloads/templates";
import { unlessPortError } from "../../../ports";
import { overruleCommand } from "../../job/allow/overruling";

const intervalMs = 3_000;
/** Longer than kube-proxy's retry of a sync, and than the backoff of a container's first two crashes. */
const failingMs = 45_000;
/** kube-proxy changes in every hop, and its sync is checked instead. */
const addOnSteadyMs = 45_000;

export interface RolloutFailure extends RolloutProblem {
  /** The rollouts that may be the cause. */
  readonly suspects: readonly WorkloadRollout[];
  /** `node`: a node is down or does not stop its old pod, whatever the new template is. */
  readonly affects: "pods" | "image-pull" | "node" | "pod-network";
}

/** One observation of the rollouts, and of the pod network once they are complete. Throws PortError. */
export async function observeRollouts(
  run: RunState,
  rollouts: readonly WorkloadRollout[],
): Promise<readonly RolloutFailure[]> {
  if (rollouts.length === 0) return [];
  const { pods } = await run.analysis.pollPods(run, "ending");
  const failures: RolloutFailure[] = [];
  for (const rollout of rollouts.filter((each) => !isLossAccepted(run.request, each))) {
    const own = pods.filter((pod) => isSameWorkload(workloadOf(pod), rollout));
    const problem = await observeRollout(run, rollout, own);
    const affects = own.some(isPullFailing) ? "image-pull" : "pods";
    if (problem !== undefined) failures.push({ ...problem, suspects: [rollout], affects });
  }
  if (failures.some(({ missing }) => missing > 0)) return failures;
  const reason = await findNetworkFailure(run);
  if (reason === undefined) return failures;
  return [
    ...failures,
    { kind: "failing", reason, missing: 0, suspects: rollouts, affects: "pod-network" },
  ];
}

async function observeRollout(
  run: RunState,
  rollout: WorkloadRollout,
  pods: readonly PodFacts[],
): Promise<RolloutProblem | undefined> {
  const object = await readObject(run, rollout);
  if (object === undefined) return undefined;
  const { digest } = revisionOf(templateOf(object));
  const isNew = digest === rollout.after?.digest;
  // Any third template is the user's own rollout.
  if (!isNew && digest !== rollout.before?.digest) return undefined;
  const problem = findRolloutProblem({
    ...rollout,
    object,
    pods,
    workingMs: (pod) => workingMs(run, pod),
    steadyMs: isNew ? steadyMsOfNew(rollout) : minSteadyMs,
    pace: run.ports.clock.pace,
  });
  if (!isKubeProxy(rollout) || problem?.kind === "failing") return problem;
  const reason = await findSyncFailure(run, pods);
  return reason === undefined
    ? problem
    : { kind: "failing", reason, missing: problem?.missing ?? 0 };
}

/** A reboot restarts an add-on that has failed, which then works for a while. */
function steadyMsOfNew(rollout: WorkloadRollout): number {
  if (rollout.isSuspect) return provenMs;
  return isKubeProxy(rollout) ? minSteadyMs : addOnSteadyMs;
}

type FindLasting = (failures: readonly RolloutFailure[]) => RolloutFailure | undefined;

/**
 * Returns a function for the polls of one wait, which finds a failure of one of Talos' add-ons that has lasted. A user's
 * add-on gets the whole timeout, because it may be waiting for another.
 */
export function lastingFailureFinder({ ports: { clock } }: RunState): FindLasting {
  const since = new Map<string, number>();
  const keyOf = ({ affects, suspects }: RolloutFailure): string =>
    `${affects} ${suspects.map(nameOf).join()}`;
  return (failures) => {
    const failing = failures.filter(
      ({ kind, suspects }) => kind === "failing" && suspects.some(({ isOfTalos }) => isOfTalos),
    );
    const keys = failing.map(keyOf);
    for (const key of since.keys()) if (!keys.includes(key)) since.delete(key);
    for (const key of keys) if (!since.has(key)) since.set(key, clock.now());
    return failing.find((each) => clock.now() - (since.get(keyOf(each)) ?? Infinity) >= failingMs);
  };
}

/**
 * Waits until the rollouts are complete and steady, kube-proxy has synced, and the pod network works as before. The
 * timeout restarts on progress. Returns what fails instead.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, RUN_STOPPED.
 */
export async function awaitRollouts(
  run: RunState,
  rollouts: readonly WorkloadRollout[],
): Promise<RolloutFailure | undefined> {
  if (rollouts.length === 0) return undefined;
  const findLasting = lastingFailureFinder(run);
  let failures: readonly RolloutFailure[] = [];
  const poll = async (): Promise<PollResult<RolloutFailure | undefined>> => {
    // If the last poll cannot read the cluster, nothing is blamed.
    failures = [];
    failures = await observeRollouts(run, rollouts);
    const lasting = findLasting(failures);
    if (failures.length === 0 || lasting !== undefined) return { kind: "passed", value: lasting };
    const missing = failures.reduce((sum, each) => sum + each.missing, 0);
    return { kind: "waiting", reason: listed(failures.map(describeFailure)), missing };
  };
  const result = await waitFor(run.ports, {
    what: "the workloads of the manifests to roll out",
    deadlineMs:
      run.request.timeouts.verifyMs + Math.max(addOnSteadyMs, ...rollouts.map(steadyMsOfNew)),
    intervalMs,
    interruption: () =>
      failures.length > 0 ? abortError(run, "while the manifests were rolled out") : undefined,
    poll,
  });
  if (result.kind === "passed") return result.value;
  return explainTimeout(run, failures, result.lastReason);
}

/** The failure with which a wait ends at its deadline. Throws UpgradeError CLUSTER_CALL_FAILED if it has seen none. */
export async function explainTimeout(
  run: RunState,
  failures: readonly RolloutFailure[],
  lastReason: string,
): Promise<RolloutFailure> {
  const [first] = failures;
  if (first === undefined) throw callFailedError(lastReason);
  return failures.find(({ kind }) => kind === "failing") ?? withBlockingNode(run, first);
}

async function withBlockingNode(run: RunState, failure: RolloutFailure): Promise<RolloutFailure> {
  const nodes = (await unlessPortError(run.ports.kubernetes.nodes())) ?? [];
  for (const { name } of nodes.filter(({ ready }) => !ready))
    if (!(await isNodeUp(run, name)))
      return { ...failure, reason: `${failure.reason}, and ${name} is down`, affects: "node" };
  const pods = (await unlessPortError(run.ports.kubernetes.listPods({}, "watch"))) ?? [];
  const stuck = pods.find(
    (pod) =>
      pod.terminating && failure.suspects.some((each) => isSameWorkload(workloadOf(pod), each)),
  );
  if (stuck === undefined) return failure;
  const reason = `${failure.reason}, and pod ${stuck.name} is still terminating on ${stuck.node}`;
  return { ...failure, reason, affects: "node" };
}

export function describeFailure({ suspects, reason, affects }: RolloutFailure): string {
  return affects === "pod-network"
    ? reason
    : `${listed(suspects.map(describeWorkload))}: ${reason}`;
}

/** Like `awaitRollouts`. Throws UpgradeError ROLLOUT_FAILED. */
export async function requireRollouts(
  run: RunState,
  rollouts: readonly WorkloadRollout[],
): Promise<void> {
  const failure = await awaitRollouts(run, rollouts);
  if (failure !== undefined) throw concludeRollout(run, failure);
}

/** What an earlier run has failed on must work, even if no Kubernetes hop is left. Throws as `requireRollouts`. */
export function requireSuspectRollouts(run: RunState): Promise<void> {
  return requireRollouts(
    run,
    recordedRollouts(run).filter(({ isSuspect }) => isSuspect),
  );
}

/** Reports the failure as a regression unless a node explains it, and returns the error that ends the run. */
export function concludeRollout(run: RunState, failure: RolloutFailure): UpgradeError {
  const { suspects, reason, affects } = failure;
  const isOfNetwork = affects === "pod-network";
  for (const suspect of affects === "node" ? [] : suspects)
    concludeRegression(run, {
      signal: "rollout",
      subject: describeWorkload(suspect),
      nodes: [],
      symptom: reason,
      impact: "cluster",
      evidence: { withChange: "keeps-failing", withoutChange: "needs-rollback" },
      mayBeTransient: affects === "image-pull",
    });
  const entries = suspects.map((each) => lossEntry(nameOf(each)));
  const { kind = "", namespace = "", name = "" } = suspects.at(-1) ?? {};
  const values = {
    rollouts: suspects.map(describeRollout).join(", "),
    reason,
    logs: clusterCommand`kubectl logs --namespace ${namespace} ${kind.toLowerCase()}/${name}`,
    accept: isOfNetwork
      ? overruleCommand(run, ["pod-network"])
      : commandToAllow(run.request, entries, "kubernetes"),
  };
  return new UpgradeError("ROLLOUT_FAILED", { values });
}
