import { readLoadBalancers, targetRole } from "../../../disruption/load-balancers";
import { isLossAccepted } from "../../../disruption/startup/exemptions";
import { UpgradeError } from "../../../errors/upgrade-error";
import {
  isKubeProxy,
  isSameWorkload,
  kubeProxyWorkload,
} from "../../../model/changes/kubernetes-change";
import type { Fields } from "../../../model/fields";
import type { UpgradeKubernetes } from "../../../model/plan";
import { isOlder } from "../../../model/version";
import { unlessPortError } from "../../../ports";
import { watched } from "../../../ports/requests";
import { differences } from "../../../preflight/manifest-differences";
import { type PollResult, waitFor } from "../../../verify/wait-for";
import { isActive, type PodFacts } from "../../../workloads/pod";
import { minSteadyMs } from "../../../workloads/pod-symptoms";
import { hasImageVersion, revisionOf, templateOf } from "../../../workloads/templates";
import { workloadOf } from "../../../workloads/workload";
import { requireChecksOfChange } from "../../cluster/checks/checks";
import { hopPolicy } from "../../job/hop/hop-policy";
import type { KnownFacts, RunState } from "../../job/run-state";
import { abortError } from "../../job/stopping";
import { whyPatchStays } from "../kubernetes/patch-images";
import { workingMs } from "../../cluster/workloads/pod-history";
import { awaitPaths } from "./cluster-paths";
import { pauseNote } from "./paused-rollout";
import { requireNoPodDown } from "./pods-down";
import { probeHealthPort } from "./proxy-health-port";
import { expectsHealthPort } from "../../cluster/network/proxy-sync";
import { noteRollouts, readObject, recordedRollouts } from "./record-rollouts";
import { resumeKubeProxy } from "./restore-add-ons";
import { hasSettled, isUnobserved } from "./rollout-status";
import {
  findPausedProxy,
  pauseWithNewTemplate,
  type TrialTemplate,
  undoUnfinishedTrial,
} from "./trial-template";
import {
  concludeRollout,
  describeFailure,
  explainTimeout,
  lastingFailureFinder,
  observeRollouts,
  requireRollouts,
  type RolloutFailure,
} from "./verify-rollouts";

/** For a crash loop to show, and to last. */
const minDeadlineMs = 180_000;
/** How long a failed request is retried. The last API server has only just restarted. */
const retryMs = 30_000;
const intervalMs = 2_000;

/**
 * Tries the new kube-proxy on one node before the others get it. It has no readiness probe, so Kubernetes would roll a
 * faulty one out within seconds. One that cannot sync never opens the health-check ports of Services with the policy
 * Local, and their load balancers would be left without a target.
 *
 * @throws UpgradeError ROLLOUT_FAILED, CLUSTER_CALL_FAILED, RUN_STOPPED, or that of a failing pod or health check. The
 * DaemonSet then stays paused until it is restored.
 */
export async function tryNewProxy(
  run: RunState,
  change: UpgradeKubernetes,
  { isHeld }: Pick<TrialTemplate, "isHeld">,
): Promise<void> {
  if (isLossAccepted(run.request, kubeProxyWorkload)) return undoUnfinishedTrial(run);
  if (!needsTrial(run, change) && (await findPausedProxy(run)) === undefined) return;
  const node = await startTrial(run, change, { version: change.to, isHeld });
  if (node === undefined) return undoUnfinishedTrial(run);
  run.progress.notes.add(pauseNote);
  const failure = (await findFailure(run, node)) ?? (await findLostPath(run, node));
  if (failure !== undefined) throw concludeRollout(run, failure);
  await requireNoPodDown(run);
  await requireChecksOfChange(run, `with the new kube-proxy on ${node}`);
  await resumeKubeProxy(run);
  if ((await unlessPortError(willOtherPodsChange(run))) ?? true) await finishRollout(run);
}

/** Throws PortError. */
async function willOtherPodsChange(run: RunState): Promise<boolean> {
  const manifests = (await run.manifestAccess?.talos.manifests()) ?? [];
  for (const rollout of recordedRollouts(run).filter((each) => !isKubeProxy(each))) {
    const shipped = manifests.find((each) => isSameWorkload(each, rollout))?.object ?? {};
    const live = (await readObject(run, rollout)) ?? {};
    if (differences(templateOf(shipped), templateOf(live), []).length > 0) return true;
  }
  return false;
}

/** A node keeps its old rules while its kube-proxy restarts, and would send queries to a CoreDNS that has been replaced. */
async function finishRollout(run: RunState): Promise<void> {
  await requireRollouts(run, recordedRollouts(run).filter(isKubeProxy));
  // The last pod is ready before its first sync.
  await run.ports.clock.sleep(minSteadyMs);
}

/** Returns the node to try, once the DaemonSet is paused with the new template. */
async function startTrial(
  run: RunState,
  change: UpgradeKubernetes,
  template: TrialTemplate,
): Promise<string | undefined> {
  const poll = async (): Promise<PollResult<string | undefined>> => {
    const node = await chooseNode(run, change);
    const isPaused = node !== undefined && (await pauseWithNewTemplate(run, template));
    return { kind: "passed", value: isPaused ? node : undefined };
  };
  const what = "the rollout of kube-proxy to be suspended";
  const result = await waitFor(run.ports, {
    what,
    deadlineMs: retryMs,
    intervalMs,
    interruption: () => interruptionOf(run),
    poll,
  });
  if (result.kind === "passed") return result.value;
  run.ports.reporter.warn(
    `The new kube-proxy is not tried on one node first: ${result.lastReason}`,
  );
  return undefined;
}

/** A first sync can fail by chance, and is not always retried, so a second pod must fail too. */
async function findFailure(run: RunState, node: string): Promise<RolloutFailure | undefined> {
  const first = await replacePod(run, node, (failures) => failures[0]);
  return first?.kind === "failing" ? replacePod(run, node, lastingFailureFinder(run)) : first;
}

async function findLostPath(run: RunState, node: string): Promise<RolloutFailure | undefined> {
  const [lost] = await awaitPaths(run, node);
  const suspects = recordedRollouts(run).filter(isKubeProxy);
  return (
    lost && { kind: "failing", reason: lost.symptom, missing: 0, suspects, affects: "pod-network" }
  );
}

/**
 * Without a rollback, a failure leaves the DaemonSet paused, and `kubectl rollout undo` replaces no pod. A repair has no way
 * back in any case, so the trial is all that protects a kube-proxy that works.
 */
function needsTrial(run: KnownFacts, { from, to }: UpgradeKubernetes): boolean {
  if (!run.request.rollbackOnFailure || !isOlder(from, to)) return false;
  const rollout = recordedRollouts(run).find(isKubeProxy);
  if (!rollout?.isOfTalos) return false;
  const { excused } = hopPolicy(run);
  if (excused === undefined) return whyPatchStays(run, { node: "Kubernetes", from }) === undefined;
  return run.snapshot.kubeProxy.every(({ ready }) => ready) && !excused.dataPath?.unsynced.length;
}

/** A node that is no Service's last target, if there is one. Undefined if there is nothing to protect. Throws PortError. */
async function chooseNode(
  { ports, snapshot }: RunState,
  { from }: UpgradeKubernetes,
): Promise<string | undefined> {
  const { kubernetes } = ports;
  if (snapshot.kubeProxy.length < 2) return undefined;
  // A killed run has chosen one already.
  const begun = snapshot.kubeProxy.find(({ version }) => version !== from);
  if (snapshot.nodes.some(({ name, kubernetesReady }) => name === begun?.node && kubernetesReady))
    return begun?.node;
  const services = (await unlessPortError(readLoadBalancers(kubernetes), "not-permitted")) ?? [];
  const nodes = await watched(kubernetes).nodes();
  const pods = await kubernetes.listPods({}, "watch");
  const hosts = new Set(snapshot.kubeProxy.filter(({ ready }) => ready).map(({ node }) => node));
  const candidates = nodes.filter(({ name, ready }) => ready && hosts.has(name));
  const dispensable = candidates.find((node) => {
    const view = { others: nodes.filter((each) => each !== node), pods };
    return services.every((service) => targetRole(node, service, view) !== "last");
  });
  return (dispensable ?? candidates[0])?.name;
}

/** Returns the failure of the node's new pod that `select` picks, or why it is late. Undefined only if it works. */
async function replacePod(
  run: RunState,
  node: string,
  select: (failures: readonly RolloutFailure[]) => RolloutFailure | undefined,
): Promise<RolloutFailure | undefined> {
  let replaced: ReplacedPod | undefined;
  let problems: readonly RolloutFailure[] = [];
  const poll = async (): Promise<PollResult<RolloutFailure | undefined>> => {
    // If the last poll cannot read the cluster, nothing is blamed.
    problems = [];
    const daemonSet = (await readObject(run, kubeProxyWorkload)) ?? {};
    const error = findOverwrite(run, daemonSet);
    if (error !== undefined) return { kind: "failed", error };
    const pod = await readPod(run, node);
    // Until the controller has seen the template, it would start another pod of the old one.
    if (pod !== undefined && !isUnobserved(daemonSet)) replaced ??= await removePod(run, pod);
    if (replaced === undefined) return { kind: "waiting", reason: "its pod is being replaced" };
    // Only an observation that begins after the pod has settled tests its health port.
    const isSettled =
      pod !== undefined &&
      hasSettled(pod, { workingMs: (each) => workingMs(run, each), pace: run.ports.clock.pace });
    problems = await observeRollouts(run, recordedRollouts(run).filter(isKubeProxy));
    if (pod === undefined || pod.uid === replaced.uid)
      return { kind: "waiting", reason: "its pod is being replaced" };

    const failures = problems.filter(({ kind }) => kind === "failing");
    const selected = select(failures);
    if (selected !== undefined) return { kind: "passed", value: selected };
    const [reason] = failures.map(describeFailure);
    if (reason !== undefined) return { kind: "waiting", reason };
    if (!isSettled) return { kind: "waiting", reason: `pod ${pod.name} must stay ready` };
    if (replaced.needsHealthPort && (await probeHealthPort(run, pod)) !== "open")
      return { kind: "waiting", reason: `pod ${pod.name} does not respond on its health port` };
    return { kind: "passed", value: undefined };
  };
  const result = await waitFor(run.ports, {
    what: `the new kube-proxy to work on ${node}`,
    deadlineMs: Math.max(minDeadlineMs, run.request.timeouts.verifyMs),
    intervalMs,
    interruption: () => interruptionOf(run),
    poll,
  });
  if (result.kind === "passed") return result.value;
  return explainTimeout(run, problems, result.lastReason);
}

interface ReplacedPod {
  readonly uid: string;
  /** Its successor must open the health port. A closed port counts too: the replaced pod may be a failed new one. */
  readonly needsHealthPort: boolean;
}

async function removePod(run: RunState, pod: PodFacts): Promise<ReplacedPod> {
  const { kubernetes } = run.ports;
  const needsHealthPort = expectsHealthPort(run) && (await probeHealthPort(run, pod)) !== "unknown";
  await noteRollouts(run);
  const result = await unlessPortError(kubernetes.evict(pod), "not-permitted");
  // No PDB applies to the rollout of a DaemonSet, whose controller would delete the pod too.
  if (result?.kind !== "accepted") await kubernetes.deletePod(pod);
  return { uid: pod.uid, needsHealthPort };
}

/** A pod of someone else's template says nothing about the new version. */
function findOverwrite(
  { hopRecord }: Pick<RunState, "hopRecord">,
  daemonSet: Fields,
): UpgradeError | undefined {
  const { from = "", to = "" } = hopRecord.current?.kubernetes ?? {};
  if (hasImageVersion(revisionOf(templateOf(daemonSet)), to)) return undefined;
  const outcome = "someone else has changed the DaemonSet kube-proxy during its trial";
  const remedy = "Suspend the tool that manages it, or give it the new version there.";
  return new UpgradeError("KUBERNETES_NOT_UPGRADED", {
    values: { from, to, outcome, missing: "its new image", remedy },
  });
}

function interruptionOf(run: RunState): UpgradeError | undefined {
  return abortError(run, "while it tried the new kube-proxy");
}

async function readPod({ ports }: RunState, node: string): Promise<PodFacts | undefined> {
  const pods = await ports.kubernetes.podsOnNode(node);
  return pods.find((pod) => isActive(pod) && isKubeProxy(workloadOf(pod)));
}
