import { isDeepStrictEqual } from "node:util";
import { readLoadBalancers, targetRole } from "../../disruption/load-balancers";
import { isLossAccepted } from "../../disruption/startup/exemptions";
import {
  isKubeProxy,
  kubeProxyWorkload,
  isSameWorkload,
} from "../../model/changes/kubernetes-change";
import { imageAt } from "../../model/changes/kubernetes-images";
import { type Fields, fieldsOf, listOf } from "../../model/fields";
import type { UpgradeKubernetes } from "../../model/plan";
import { isOlder } from "../../model/version";
import { unlessPortError } from "../../ports";
import { watched } from "../../ports/requests";
import { type PollResult, waitFor } from "../../verify/wait-for";
import { isActive, type PodFacts, restartCount } from "../../workloads/pod";
import { templateOf, withImage, withTemplate, revisionOf } from "../../workloads/templates";
import { workloadOf } from "../../workloads/workload";
import { isRepairing } from "../begun-hop";
import { whyPatchStays } from "../kubernetes/patch-images";
import { workingMs } from "../observation/pod-history";
import { minSteadyMs } from "../observation/pod-symptoms";
import { requireControlPlaneNode, type RunState } from "../run-state";
import { canPause, isPausedByRun, paused } from "./paused-rollout";
import { noteRollouts, readObject, recordedRollouts } from "./record-rollouts";
import { resumeKubeProxy, writeAsTalos } from "./restore-add-ons";
import {
  concludeRollout,
  describeFailure,
  lastingFailureFinder,
  observeRollouts,
  type RolloutFailure,
  requireRollouts,
} from "./verify-rollouts";
import { stopError } from "../stopping";
import { isUnobserved } from "./rollout-status";
import type { UpgradeError } from "../../errors/upgrade-error";

/** After this time, a pod that has neither worked nor failed is left to the verification of the whole rollout. */
const deadlineMs = 180_000;
/** How long a failed request is retried. The last API server has only just restarted. */
const retryMs = 30_000;
const intervalMs = 2_000;

/**
 * Tries the new kube-proxy on one node before the others get it. It has no readiness probe, so Kubernetes would roll a
 * faulty one out within seconds. One that cannot sync never opens the health-check ports of Services with the policy
 * Local, and their load balancers would be left without a target.
 *
 * @throws UpgradeError ROLLOUT_FAILED, after which the rollback resumes the DaemonSet; CLUSTER_CALL_FAILED, RUN_STOPPED.
 */
export async function tryNewProxy(run: RunState, change: UpgradeKubernetes): Promise<void> {
  if (!wouldBeRolledBack(run, change)) return;
  const node = await startTrial(run, change);
  if (node === undefined) return;
  const failure = await findFailure(run, node).catch((error: unknown) => {
    // Resuming it here would give the untried version to every node.
    run.progress.notes.push(
      "the rollout of kube-proxy is paused (OnDelete) until a run finishes or reverts the hop",
    );
    throw error;
  });
  if (failure !== undefined) throw concludeRollout(run, failure);
  await resumeKubeProxy(run);
  if ((await unlessPortError(willOtherImagesChange(run))) ?? true) await finishRollout(run);
}

/** Throws PortError. */
async function willOtherImagesChange(run: RunState): Promise<boolean> {
  const manifests = (await run.manifestAccess?.talos.manifests()) ?? [];
  return recordedRollouts(run).some((rollout) => {
    const manifest = manifests.find((each) => isSameWorkload(each, rollout));
    if (manifest === undefined || isKubeProxy(rollout)) return false;
    const { images } = revisionOf(templateOf(manifest.object));
    return !isDeepStrictEqual(images, rollout.before?.images);
  });
}

/** A node keeps its old rules while its kube-proxy restarts, and would send queries to a CoreDNS that has been replaced. */
async function finishRollout(run: RunState): Promise<void> {
  await requireRollouts(run, recordedRollouts(run).filter(isKubeProxy));
  // The last pod is ready before its first sync.
  await run.ports.clock.sleep(minSteadyMs);
}

/** Returns the node to try, once the DaemonSet is paused with the new image. */
async function startTrial(run: RunState, change: UpgradeKubernetes): Promise<string | undefined> {
  const poll = async (): Promise<PollResult<string | undefined>> => {
    const node = await chooseNode(run, change);
    const isPaused = node !== undefined && (await pauseWithNewImage(run, change));
    return { kind: "passed", value: isPaused ? node : undefined };
  };
  const what = "the rollout of kube-proxy to be paused";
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
  return first && replacePod(run, node, lastingFailureFinder(run));
}

/** Otherwise a failure would leave the DaemonSet paused, and `kubectl rollout undo` would replace no pod. */
function wouldBeRolledBack(run: RunState, { from, to }: UpgradeKubernetes): boolean {
  if (!run.request.rollbackOnFailure || !isOlder(from, to) || isRepairing(run)) return false;
  const rollout = recordedRollouts(run).find(isKubeProxy);
  if (!rollout?.isOfTalos || isLossAccepted(run.request, rollout)) return false;
  return whyPatchStays(run, { node: "Kubernetes", from }) === undefined;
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
  if (begun !== undefined) return begun.node;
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

/** Returns whether it has done so. Throws PortError. */
async function pauseWithNewImage(run: RunState, { to }: UpgradeKubernetes): Promise<boolean> {
  const live = await readObject(run, kubeProxyWorkload);
  if (live === undefined || !canPause(live)) return false;
  const image = imageAt(requireControlPlaneNode(run), "kube-proxy", to);
  if (!isPausedByRun(live) && !(await changesOnlyTag(run, live, image))) return false;
  const template = withImage(templateOf(live), "kube-proxy", image);
  await writeAsTalos(run, kubeProxyWorkload, paused(withTemplate(live, template)));
  return true;
}

/** The new version may need the manifest's new flags, and an image that the user has set is kept. Throws PortError. */
async function changesOnlyTag(run: RunState, live: Fields, image: string): Promise<boolean> {
  const running = invocationOf(live);
  if (running["image"] === image) return false;
  const shipped = (await run.manifestAccess?.talos.manifests())?.find(isKubeProxy);
  return isDeepStrictEqual(running, invocationOf(shipped?.object ?? live));
}

function invocationOf(daemonSet: Fields): Fields {
  const [{ image, command, args } = {}] = listOf(
    fieldsOf(templateOf(daemonSet)["spec"])["containers"],
  );
  return { image, command, args };
}

/** Returns the failure of the node's new pod that `select` picks. Undefined if it works, or if the test is inconclusive. */
async function replacePod(
  run: RunState,
  node: string,
  select: (failures: readonly RolloutFailure[]) => RolloutFailure | undefined,
): Promise<RolloutFailure | undefined> {
  let replaced: PodFacts | undefined;
  const poll = async (): Promise<PollResult<RolloutFailure | undefined>> => {
    const pod = await readPod(run, node);
    if (replaced === undefined && pod !== undefined && (await isTemplateObserved(run))) {
      await noteRollouts(run);
      const result = await unlessPortError(run.ports.kubernetes.evict(pod), "not-permitted");
      if (result?.kind !== "accepted") return { kind: "passed", value: undefined };
      replaced = pod;
    }
    if (replaced === undefined || pod === undefined || pod.uid === replaced.uid)
      return { kind: "waiting", reason: "its pod is being replaced" };

    const problems = await observeRollouts(run, recordedRollouts(run).filter(isKubeProxy));
    const failures = problems.filter(({ kind }) => kind === "failing");
    const selected = select(failures);
    if (selected !== undefined) return { kind: "passed", value: selected };
    if (failures[0] !== undefined) return { kind: "waiting", reason: describeFailure(failures[0]) };
    if (restartCount(pod) > 0 || workingMs(run, pod) < minSteadyMs)
      return { kind: "waiting", reason: `pod ${pod.name} must stay ready` };
    return { kind: "passed", value: undefined };
  };
  const what = `the new kube-proxy to work on ${node}`;
  const result = await waitFor(run.ports, {
    what,
    deadlineMs,
    intervalMs,
    interruption: () => interruptionOf(run),
    poll,
  });
  return result.kind === "passed" ? result.value : undefined;
}

function interruptionOf(run: RunState): UpgradeError | undefined {
  return run.stopping.signal.aborted
    ? stopError(run, "while it tried the new kube-proxy")
    : undefined;
}

/** Until then, the controller would replace the pod with one of the old template. */
async function isTemplateObserved(run: RunState): Promise<boolean> {
  return !isUnobserved((await readObject(run, kubeProxyWorkload)) ?? {});
}

async function readPod({ ports }: RunState, node: string): Promise<PodFacts | undefined> {
  const pods = await ports.kubernetes.podsOnNode(node);
  return pods.find((pod) => isActive(pod) && isKubeProxy(workloadOf(pod)));
}
