import { providedBy } from "../../../disruption/shared-services";
import { missingImageCause, type StartObstacle } from "../../../disruption/startup/start-obstacles";
import { findOwnObstacle, isServingReplica } from "../../../disruption/surge/plan-surge";
import { readDeployments } from "../../../disruption/surge/read-deployments";
import { isSelected } from "../../../model/kubernetes-objects";
import type { UpgradeNode } from "../../../model/plan";
import { listed } from "../../../model/text";
import { type CommandResult, PortError, unlessPortError } from "../../../ports";
import type { PlacedPodFacts } from "../../../ports/inspection";
import type { SchedulingFacts } from "../../../ports/scheduling";
import { isImageNotFound } from "../../../workloads/failing-pods";
import { isServing, type PodFacts } from "../../../workloads/pod";
import {
  describeWorkload,
  workloadName,
  workloadOf,
  type WorkloadRef,
} from "../../../workloads/workload";
import { describeOutcome } from "../../job/connection/talosctl-command";
import { NodePulls, type Pull, type PullFailure } from "../images/node-pulls";
import { maxPullsPerNode, pullLimit } from "../images/pull-limit";
import {
  isPermanentPullFailure,
  pause,
  pullRetryDelaysMs,
  unconditionalRetries,
} from "../images/retry-pull";
import { pendingTurns } from "../../job/progress";
import { jobCache, type KnownFacts, type RunState } from "../../job/run-state";
import { refuseObstacles } from "../workloads/pods-can-restart";
import { liveScheduler, namespacesOf } from "./assess";
import { findLastReplicas } from "./last-replicas";

/** The scheduler prefers a node that has the image, but may still choose another. Each further node costs a download. */
const maxNodesPerPod = 3;

/** For a pull that has the node's bandwidth to itself. Talos keeps retrying a registry that refuses it. */
const pullDeadlineMs = 120_000;

const nodePulls = jobCache(() => new NodePulls());

/** One image of a last replica, and its pulls. */
interface NeededImage {
  readonly pod: PlacedPodFacts;
  readonly image: string;
  readonly pulls: readonly Pull[];
}

/**
 * Pulls the images of the workloads' last replicas on nodes that can take them. That shortens their outage, and the
 * replacement of a DNS server or a registry could not pull its image later. No pull starts after
 * `drain.timeoutSeconds`. A pod whose image none of them can pull stays where it is.
 *
 * @throws UpgradeError POD_CANNOT_RESTART, LEASE_LOST, LEASE_UNPROVEN.
 */
export async function pullReplicaImages(
  run: RunState,
  node: string,
  workloads: readonly WorkloadRef[],
): Promise<void> {
  if (workloads.length === 0 || run.snapshot.nodes.length < 2) return;
  const { kubernetes, clock, reporter } = run.ports;
  let facts: SchedulingFacts<PodFacts>;
  try {
    // Pods in other namespaces are not read, so a node may turn out to be full. That only wastes a pull.
    facts = await kubernetes.scheduling(namespacesOf(workloads));
  } catch (error) {
    if (!(error instanceof PortError)) throw error;
    reporter.info(`${node}: not pulling the images of its last replicas: ${error.message}`);
    return;
  }
  const deadline = clock.now() + run.request.drain.timeoutMs;
  const needed = await inOrderOfNeed(run, choosePulls(run, { node, workloads, facts }));
  await pullAndPrefetch(run, { node, pulls: untriedPulls(run, needed), deadline });
  await retryFailedPulls(run, needed, deadline);
  reportSkipped(run, node, needed);
  const obstacles: StartObstacle[] = [];
  const slowUntil = clock.now() + run.request.timeouts.nodeMs;
  for (const each of needed) {
    const { pod, image } = each;
    if (isSelected(run.request.brokenPods, pod.labels)) continue;
    if (!(await isUnobtainable(run, each, slowUntil)) || !(await findsOwnCopy(run, each))) continue;
    const isMissing = each.pulls.some((pull) => failureOf(run, pull) === "not-found");
    const cause = isMissing ? missingImageCause(image) : failedPullCause(image);
    obstacles.push({ ...cause, node, workload: workloadOf(pod) });
  }
  refuseObstacles(run, node, obstacles);
}

/** A node that has made its pulls, or has none, pulls for the next node until the others have finished. */
async function pullAndPrefetch(
  run: RunState,
  { node, pulls, deadline }: { node: string; pulls: readonly Pull[]; deadline: number },
): Promise<void> {
  const { ports, stopping } = run;
  // A single round of pulls ends too soon for that to be worth its requests.
  const isShort = new Set(pulls.map(({ image }) => image)).size <= maxPullsPerNode;
  const later = isShort ? [] : ((await unlessPortError(pullsForNextNodes(run, node))) ?? []);
  const cancellation = new AbortController();
  const signal = AbortSignal.any([cancellation.signal, stopping.signal]);
  const required = new Set(pulls);
  await nodePulls(run).onEachNode([...pulls, ...later], {
    limit: (name) => pullLimit(run, name),
    mayStart: () => ports.clock.now() < deadline && !signal.aborted,
    pull: async (pull, inFlight) => {
      if (!required.has(pull)) return prefetch(run, pull, { inFlight, signal });
      await attemptPull(run, pull, inFlight * pullDeadlineMs);
      if (pulls.every((each) => nodePulls(run).wasTried(each))) cancellation.abort();
    },
  });
}

/** First the images of the pods that will be down, because the time may not suffice for all. A surge hides its pull. */
async function inOrderOfNeed(
  { ports, request }: RunState,
  needed: readonly NeededImage[],
): Promise<readonly NeededImage[]> {
  const images = new Set(needed.map(({ image }) => image));
  if (images.size * pullDeadlineMs <= request.drain.timeoutMs) return needed;
  const selected = needed
    .map(({ pod }) => pod)
    .filter((pod) => isServingReplica(pod) && isSelected(request.drain.surge, pod.labels));
  // The drain checks permissions, admission and capacity. A wrong guess here only changes the order.
  const reads = {
    ...ports.kubernetes,
    mayPatchPods: () => Promise.resolve(true),
    dryRunDetachment: () => Promise.resolve(undefined),
  };
  const deployments = (await unlessPortError(readDeployments(reads, selected))) ?? new Map();
  const view = { request, deployments, replicas: new Map() };
  const rank = ({ pod }: NeededImage): number => {
    if (selected.includes(pod) && findOwnObstacle(pod, view) === undefined) return 2;
    return providedBy(pod).provides === undefined ? 1 : 0;
  };
  return needed.toSorted((left, right) => rank(left) - rank(right));
}

/** Each image has had its attempt by now, so that one faltering registry does not use up the time of the others. */
async function retryFailedPulls(
  run: RunState,
  needed: readonly NeededImage[],
  deadline: number,
): Promise<void> {
  const { ports, stopping } = run;
  const hasFailed = (pull: Pull): boolean => failureOf(run, pull) !== undefined;
  const mayPass = (pull: Pull): boolean => failureOf(run, pull) === "transient";
  for (const [retries, delayMs] of pullRetryDelaysMs.entries()) {
    const due = needed.flatMap(({ pulls }) => {
      if (retries < unconditionalRetries) return pulls.filter(hasFailed);
      // One node that cannot reach the registry is not worth minutes before every drain.
      return pulls.every(hasFailed) ? pulls.filter(mayPass) : [];
    });
    if (due.length === 0 || ports.clock.now() + delayMs >= deadline) return;
    if ((await pause(ports.clock, delayMs, stopping.signal)) === "aborted") return;
    await nodePulls(run).onEachNode(due, {
      limit: (node) => pullLimit(run, node),
      mayStart: () => ports.clock.now() < deadline && !stopping.signal.aborted,
      pull: (pull, inFlight) => attemptPull(run, pull, inFlight * pullDeadlineMs),
    });
  }
}

function reportSkipped(run: RunState, node: string, needed: readonly NeededImage[]): void {
  const isSkipped = ({ pulls }: NeededImage): boolean =>
    pulls.length > 0 && pulls.every((pull) => !nodePulls(run).wasTried(pull));
  const workloads = new Set(needed.filter(isSkipped).map(({ pod }) => workloadName(pod)));
  if (workloads.size === 0 || run.stopping.signal.aborted) return;
  run.ports.reporter.info(
    `${node}: drain.timeoutSeconds leaves no time to pull the images of ${listed([...workloads])} in advance`,
    "progress",
  );
}

/** Pulls for the last replicas of the node that may come next, while `verify` waits for a rebooted node. */
export async function pullingAhead(
  run: RunState,
  rebooted: string,
  verify: () => Promise<void>,
): Promise<void> {
  const cancellation = new AbortController();
  const signal = AbortSignal.any([cancellation.signal, run.stopping.signal]);
  let isVerified = false;
  const pullAll = async (): Promise<void> =>
    nodePulls(run).onEachNode(await pullsForNextNodes(run, rebooted), {
      limit: (node) => pullLimit(run, node, rebooted),
      mayStart: () => !isVerified && !signal.aborted,
      pull: (pull, inFlight) => prefetch(run, pull, { inFlight, signal }),
    });
  const pulls = Promise.allSettled([pullAll()]);
  try {
    await verify();
  } catch (error) {
    // A slow registry must not hold up a rollback.
    cancellation.abort();
    throw error;
  } finally {
    // Later pulls would overlap with nothing, and the next node has its own limit for them.
    isVerified = true;
    await pulls;
  }
}

/** Only a pull that succeeds counts, so `pullReplicaImages` repeats and evaluates any other. */
async function prefetch(
  run: RunState,
  pull: Pull,
  { inFlight, signal }: { readonly inFlight: number; readonly signal: AbortSignal },
): Promise<void> {
  const options = { namespace: "cri", deadlineMs: inFlight * pullDeadlineMs, signal } as const;
  const { exitCode } = await run.ports.talosctl.pullImage(pull.address, pull.image, options);
  if (exitCode === 0) nodePulls(run).record(pull, undefined);
}

/** Throws PortError. */
async function pullsForNextNodes(run: RunState, rebooted: string): Promise<readonly Pull[]> {
  const needed: NeededImage[] = [];
  for (const node of nextNodes(run, rebooted)) {
    const workloads = await findLastReplicas(run, node, []);
    if (workloads.length === 0) continue;
    const facts = await run.ports.kubernetes.scheduling(namespacesOf(workloads));
    needed.push(
      ...(await inOrderOfNeed(run, choosePulls(run, { node, workloads, facts, rebooted }))),
    );
  }
  return untriedPulls(run, needed);
}

/** The order of the control-plane nodes is not known yet. */
function nextNodes(run: KnownFacts, rebooted: string): readonly string[] {
  const waiting = (kind: UpgradeNode["kind"]): readonly string[] =>
    pendingTurns(run, kind).flatMap(({ node }) =>
      node === rebooted || run.progress.nodes.inFlight.has(node) ? [] : node,
    );
  const controlPlane = waiting("upgrade-control-plane-node");
  return controlPlane.length > 0 ? controlPlane : waiting("upgrade-worker").slice(0, 1);
}

function untriedPulls(
  run: Pick<RunState, "progress">,
  needed: readonly NeededImage[],
): readonly Pull[] {
  return needed.flatMap(({ pulls }) => pulls).filter((pull) => !nodePulls(run).wasTried(pull));
}

/** A node that has a copy reports success without asking the registry (Talos v1.13.0 internal/app/images/images.go). */
async function isUnobtainable(
  run: RunState,
  { pod, image, pulls }: NeededImage,
  slowUntil: number,
): Promise<boolean> {
  const [first] = pulls;
  // A large image may only be slow, above all beside the pull of the installer, which gets as long.
  const deadlineMs = Math.max(run.request.timeouts.recoveryMs, slowUntil - run.ports.clock.now());
  if (first !== undefined && pulls.every((pull) => failureOf(run, pull) === "transient"))
    await attemptPull(run, first, deadlineMs);
  const failed = pulls.filter((pull) => failureOf(run, pull) !== undefined);
  if (failed.length === 0) return false;
  if (failed.length === pulls.length) return true;
  const isMissing = failed.some((pull) => failureOf(run, pull) === "not-found");
  return isMissing && pod.alwaysPulledImages?.includes(image) === true;
}

function failedPullCause(image: string): Pick<StartObstacle, "reason" | "remedy"> {
  return {
    reason: `no other node could pull its image ${image}`,
    remedy:
      "Check that the nodes can reach the registry, and that it accepts their login and does not limit their rate.",
  };
}

/** If Talos does not even find the copy that the pod runs from, its pulls say nothing about those of the kubelet. */
async function findsOwnCopy(
  run: RunState,
  { pod: { node }, image }: NeededImage,
): Promise<boolean> {
  const address = run.snapshot.nodes.find(({ name }) => name === node)?.address;
  if (address !== undefined && !nodePulls(run).wasTried({ node, image }))
    await attemptPull(run, { node, address, image }, pullDeadlineMs);
  return failureOf(run, { node, image }) === undefined;
}

interface LastReplicas {
  readonly node: string;
  readonly workloads: readonly WorkloadRef[];
  readonly facts: SchedulingFacts<PodFacts>;
  /** A node whose turn comes first, and that will be back in service before this one is drained. */
  readonly rebooted?: string;
}

function choosePulls(
  run: KnownFacts,
  { node, workloads, facts, rebooted }: LastReplicas,
): readonly NeededImage[] {
  const { schedulableNodes } = liveScheduler({ ...facts, addOns: run.request.addOns });
  const names = new Set(workloads.map(describeWorkload));
  const pending = [
    ...pendingTurns(run, "upgrade-worker"),
    ...pendingTurns(run, "upgrade-control-plane-node"),
  ].filter((change) => change.node !== rebooted);
  // The nodes that have yet to reboot are tainted, so the scheduler takes them last.
  const rank = (name: string): number => Number(pending.some((change) => change.node === name));
  const usable = run.snapshot.nodes
    .filter(({ name }) => name === rebooted || !run.progress.nodes.inFlight.has(name))
    .toSorted((left, right) => rank(left.name) - rank(right.name));
  return facts.pods
    .filter((pod) => pod.node === node && pod.ready && names.has(workloadName(pod)))
    .flatMap((pod) => {
      const schedulable = new Set(schedulableNodes(pod));
      const others = usable.filter(({ name }) => schedulable.has(name)).slice(0, maxNodesPerPod);
      return (pod.pullableImages ?? []).map((image) => {
        // A pod that waits for its own node finds its image there, unless the kubelet asks the registry at each start.
        // Only a node without a copy can test that.
        const pullsAgain = others.length === 0 && pod.alwaysPulledImages?.includes(image) === true;
        const nodes = pullsAgain ? usable.filter(({ name }) => name !== node).slice(0, 1) : others;
        return {
          pod,
          image,
          pulls: nodes.map(({ name, address }) => ({ node: name, address, image })),
        };
      });
    });
}

function failureOf(
  run: Pick<RunState, "progress">,
  pull: Omit<Pull, "address">,
): PullFailure | undefined {
  return nodePulls(run).failureOf(pull);
}

async function attemptPull(run: RunState, pull: Pull, deadlineMs: number): Promise<void> {
  const { ports, stopping } = run;
  const { node, address, image } = pull;
  ports.reporter.emit({ kind: "status", node, text: `pulling ${image} for a last replica` });
  const options = { namespace: "cri", deadlineMs, signal: stopping.signal } as const;
  const result = await ports.talosctl.pullImage(address, image, options);
  const hasFailed = result.exitCode !== 0 && !stopping.signal.aborted;
  nodePulls(run).record(pull, hasFailed ? await kubeletFailure(run, pull, result) : undefined);
  if (hasFailed)
    ports.reporter.info(`${node}: could not pull ${image}: ${describeOutcome(result)}`, "progress");
}

/** The kubelet may log in to these through a credential provider, which Talos does not use. */
const cloudRegistry = /^(?:[^/]*\.)?(?:amazonaws\.com|azurecr\.io|gcr\.io|pkg\.dev)\//;

/**
 * How the kubelet's pull would fail, given that Talos' has; undefined if it may well succeed. Spegel serves the kubelet
 * from other nodes, while Talos uses only the mirrors of the machine configuration (v1.14.0-rc.1
 * internal/pkg/containers/image/resolver.go).
 */
async function kubeletFailure(
  { ports }: RunState,
  { node, image }: Pull,
  result: CommandResult,
): Promise<PullFailure | undefined> {
  const pods = (await unlessPortError(ports.kubernetes.podsOnNode(node))) ?? [];
  if (pods.some((pod) => isSpegel(pod) && isServing(pod))) return undefined;
  if (isImageNotFound(`${result.stderr}\n${result.stdout}`)) return "not-found";
  if (cloudRegistry.test(image)) return undefined;
  return isPermanentPullFailure(result) ? "refused" : "transient";
}

function isSpegel({ controller, images }: PodFacts): boolean {
  return (
    controller?.kind === "DaemonSet" && images.some((image) => /\/spegel(?:[:@]|$)/.test(image))
  );
}
