import { isSelected } from "../../model/kubernetes-objects";
import { groupBy, listed } from "../../model/text";
import { PortError, unlessPortError } from "../../ports";
import type { SchedulingFacts } from "../../ports/scheduling";
import { pendingTurns } from "../progress";
import { perRun, type RunState } from "../run-state";
import { describeOutcome } from "../talosctl-command";
import { liveScheduler, namespacesOf } from "./assess";
import type { PlacedPodFacts } from "../../ports/inspection";
import { missingImageCause, type StartObstacle } from "../../disruption/startup/start-obstacles";
import { refuseObstacles } from "../workloads/pods-can-restart";
import { isImageNotFound } from "../../workloads/failing-pods";
import type { PodFacts } from "../../workloads/pod";
import {
  describeWorkload,
  workloadName,
  workloadOf,
  type WorkloadRef,
} from "../../workloads/workload";
import { findOwnObstacle, isServingReplica } from "../../disruption/surge/plan-surge";
import { readDeployments } from "../../disruption/surge/read-deployments";
import { providedBy } from "../../disruption/shared-services";
import { isPermanentPullFailure, pause, pullRetryDelaysMs } from "../retry-pull";
import { findLastReplicas } from "./last-replicas";
import type { UpgradeNode } from "../../model/plan";

/** The scheduler prefers a node that has the image, but may still choose another. Each further node costs a download. */
const maxNodesPerPod = 3;

/** Talos keeps retrying a registry that refuses it. */
const pullOptions = { namespace: "cri", deadlineMs: 120_000 } as const;

interface Pull {
  readonly node: string;
  readonly address: string;
  readonly image: string;
}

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
  const mayStart = (): boolean => clock.now() < deadline && !run.stopping.signal.aborted;
  await onEachNode(needed, async (pull) => {
    if (mayStart()) await pullOnce(run, pull);
  });
  await retryFailedPulls(run, needed, deadline);
  reportSkipped(run, node, needed);
  const obstacles: StartObstacle[] = [];
  for (const each of needed) {
    const { pod, image } = each;
    if (isSelected(run.request.brokenPods, pod.labels)) continue;
    if (!(await isUnobtainable(run, each)) || !(await findsOwnCopy(run, each))) continue;
    const isMissing = each.pulls.some((pull) => failureOf(run, pull) === "not-found");
    const cause = isMissing ? missingImageCause(image) : failedPullCause(image);
    obstacles.push({ ...cause, node, workload: workloadOf(pod) });
  }
  refuseObstacles(run, node, obstacles);
}

/** First the images of the pods that will be down, because the time may not suffice for all. A surge hides its pull. */
async function inOrderOfNeed(
  { ports, request }: RunState,
  needed: readonly NeededImage[],
): Promise<readonly NeededImage[]> {
  const images = new Set(needed.map(({ image }) => image));
  if (images.size * pullOptions.deadlineMs <= request.drain.timeoutMs) return needed;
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
  const mayPass = (pull: Pull): boolean => failureOf(run, pull) === "transient";
  // One node that cannot reach the registry is not worth minutes before every drain.
  const isOnNoNode = ({ pulls }: NeededImage): boolean =>
    pulls.some(mayPass) && pulls.every((pull) => failureOf(run, pull) !== undefined);
  for (const [round, delayMs] of pullRetryDelaysMs.entries()) {
    const isDue = needed.some((each) => (round < 3 ? each.pulls.some(mayPass) : isOnNoNode(each)));
    if (!isDue || ports.clock.now() + delayMs >= deadline) return;
    if ((await pause(ports.clock, delayMs, stopping.signal)) === "aborted") return;
    const retried = new Set<string>();
    await onEachNode(needed, async (pull) => {
      const key = `${pull.node} ${pull.image}`;
      if (!mayPass(pull) || retried.has(key) || ports.clock.now() >= deadline) return;
      retried.add(key);
      await attemptPull(run, pull, pullOptions.deadlineMs);
    });
  }
}

function reportSkipped(run: RunState, node: string, needed: readonly NeededImage[]): void {
  const isSkipped = ({ pulls }: NeededImage): boolean =>
    pulls.length > 0 && pulls.every((pull) => !pulledImages(run).has(`${pull.node} ${pull.image}`));
  const workloads = new Set(needed.filter(isSkipped).map(({ pod }) => workloadName(pod)));
  if (workloads.size === 0 || run.stopping.signal.aborted) return;
  run.ports.reporter.info(
    `${node}: drain.timeoutSeconds leaves no time to pull the images of ${listed([...workloads])} in advance`,
    "progress",
  );
}

/**
 * Pulls for the last replicas of the node that may come next, while `verify` waits for a rebooted node.
 * Only a pull that succeeds counts, so `pullReplicaImages` repeats and evaluates any other.
 */
export async function pullingAhead(
  run: RunState,
  rebooted: string,
  verify: () => Promise<void>,
): Promise<void> {
  const cancellation = new AbortController();
  const signal = AbortSignal.any([cancellation.signal, run.stopping.signal]);
  let isVerified = false;
  const mayStart = (): boolean => !isVerified && !signal.aborted;
  const pulls = Promise.allSettled([pullForNextNodes(run, rebooted, { signal, mayStart })]);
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

async function pullForNextNodes(
  run: RunState,
  rebooted: string,
  { signal, mayStart }: { readonly signal: AbortSignal; readonly mayStart: () => boolean },
): Promise<void> {
  const { kubernetes, talosctl } = run.ports;
  for (const node of nextNodes(run, rebooted)) {
    const workloads = await findLastReplicas(run, node, []);
    if (workloads.length === 0) continue;
    const facts = await kubernetes.scheduling(namespacesOf(workloads));
    const needed = await inOrderOfNeed(run, choosePulls(run, { node, workloads, facts, rebooted }));
    await onEachNode(needed, async ({ node: name, address, image }) => {
      if (!mayStart() || pulledImages(run).has(`${name} ${image}`)) return;
      const { exitCode } = await talosctl.pullImage(address, image, { ...pullOptions, signal });
      if (exitCode === 0) pulledImages(run).add(`${name} ${image}`);
    });
  }
}

/** The order of the control-plane nodes is not known yet. */
function nextNodes(run: RunState, rebooted: string): readonly string[] {
  const waiting = (kind: UpgradeNode["kind"]): readonly string[] =>
    pendingTurns(run, kind).flatMap(({ node }) =>
      node === rebooted || run.progress.nodes.inFlight.has(node) ? [] : node,
    );
  const controlPlane = waiting("upgrade-control-plane-node");
  return controlPlane.length > 0 ? controlPlane : waiting("upgrade-worker").slice(0, 1);
}

/** The nodes pull at the same time, each one image after another. */
async function onEachNode(
  needed: readonly NeededImage[],
  pull: (each: Pull) => Promise<void>,
): Promise<void> {
  const byNode = groupBy(
    needed.flatMap(({ pulls }) => pulls),
    ({ node }) => node,
  );
  // A lost Lease must not leave a pull running behind the caller's back.
  const results = await Promise.allSettled(
    [...byNode.values()].map(async (pulls) => {
      for (const each of pulls) await pull(each);
    }),
  );
  for (const result of results) if (result.status === "rejected") throw result.reason;
}

/** A node that has a copy reports success without asking the registry (Talos v1.13.0 internal/app/images/images.go). */
async function isUnobtainable(run: RunState, { pod, image, pulls }: NeededImage): Promise<boolean> {
  const [first] = pulls;
  // A large image may only be slow.
  if (first !== undefined && pulls.every((pull) => failureOf(run, pull) === "transient"))
    await attemptPull(run, first, run.request.timeouts.recoveryMs);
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
  if (address !== undefined) await pullOnce(run, { node, address, image });
  return failureOf(run, { node, image }) === undefined;
}

interface LastReplicas {
  readonly node: string;
  readonly workloads: readonly WorkloadRef[];
  readonly facts: SchedulingFacts<PodFacts>;
  /** A node in flight that will be back in service before this one is drained. */
  readonly rebooted?: string;
}

function choosePulls(
  run: RunState,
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

/** `node image` of each image that a node was asked to pull. */
const pulledImages = perRun(() => new Set<string>());

/** How the last pull of each has failed. */
const failures = perRun(() => new Map<string, "not-found" | "refused" | "transient">());

function failureOf(run: RunState, { node, image }: Omit<Pull, "address">): string | undefined {
  return failures(run).get(`${node} ${image}`);
}

/** The kubelet may log in to these through a credential provider, which Talos does not use. */
const cloudRegistry = /^(?:[^/]*\.)?(?:amazonaws\.com|azurecr\.io|gcr\.io|pkg\.dev)\//;

async function pullOnce(run: RunState, pull: Pull): Promise<void> {
  if (!pulledImages(run).has(`${pull.node} ${pull.image}`))
    await attemptPull(run, pull, pullOptions.deadlineMs);
}

async function attemptPull(
  run: RunState,
  { node, address, image }: Pull,
  deadlineMs: number,
): Promise<void> {
  const { ports, stopping } = run;
  const key = `${node} ${image}`;
  pulledImages(run).add(key);
  ports.reporter.emit({ kind: "status", node, text: `pulling ${image} for a last replica` });
  const result = await ports.talosctl.pullImage(address, image, {
    ...pullOptions,
    deadlineMs,
    signal: stopping.signal,
  });
  failures(run).delete(key);
  if (result.exitCode === 0 || stopping.signal.aborted) return;
  if (isImageNotFound(`${result.stderr}\n${result.stdout}`)) failures(run).set(key, "not-found");
  else if (!cloudRegistry.test(image))
    failures(run).set(key, isPermanentPullFailure(result) ? "refused" : "transient");
  ports.reporter.info(`${node}: could not pull ${image}: ${describeOutcome(result)}`, "progress");
}
