import { msg } from "../../../errors/message";
import { clusterCommand } from "../../../errors/shell-commands";
import { reasonOf } from "../../../errors/upgrade-error";
import { isPortError, pacedMs, PortError, unlessPortError } from "../../../ports";
import { hasFinished, type PodFacts } from "../../../workloads/pod";
import {
  chooseKubeletImage,
  findPauseImage,
  probeLabel,
  probeNamespace,
  type ProbePod,
} from "../../../model/probe-pod";
import { type CheckOutcome, parseOutcomes, type ProbeCheck } from "../../../model/probe-script";
import type { ProbePods } from "../../../ports/pod-proxy";
import type { UntestedPath } from "../../../verify/pod-paths";
import { findNode } from "../cordon/cordon";
import { readFromNode } from "../../job/connection/follow-node";
import type { RunState } from "../../job/run-state";

const intervalMs = 500;
/** A pod with checks takes about two seconds, so an earlier poll would only load the API server. */
const minRunMs = 1_500;
/** A pod that takes longer is kept, and the next probe of its node waits for it again. */
const startMs = 30_000;

/**
 * Starts a temporary pod on each of the nodes, and removes them after the work. The work gets those that are ready, and
 * those that a Ready node fails to start. Where no pod may be created, there is none.
 *
 * @throws PortError, also if no pod has started and a Ready node has not listed its images, since another try may succeed.
 */
export async function withProbePods<Result>(
  run: RunState,
  nodes: readonly string[],
  work: (pods: readonly PodFacts[]) => Promise<Result>,
): Promise<Result> {
  if (nodes.length === 0) return work([]);
  const started = await Promise.all(nodes.map((node) => startProbePod(run, node)));
  const pods = started.flatMap((pod) => (pod instanceof PortError ? [] : (pod ?? [])));
  const failure = started.find((pod) => pod instanceof PortError);
  if (pods.length === 0 && failure !== undefined) throw failure;
  try {
    return await work(pods);
  } finally {
    for (const pod of pods) {
      if (pod.ready) await unlessPortError(run.ports.kubernetes.deletePod(pod));
      else run.inFlight.keepProbePod(pod);
    }
  }
}

async function startProbePod(
  run: RunState,
  node: string,
): Promise<PodFacts | PortError | undefined> {
  const { kubernetes, clock } = run.ports;
  const name = run.inFlight.takeProbePod(node) ?? (await createTarget(run, node));
  if (typeof name !== "string") return name;
  const until = clock.now() + startMs;
  for (;;) {
    const pod = (await kubernetes.listProbePods()).find((each) => each.name === name);
    if (pod === undefined || pod.ready) return pod;
    const isOverdue = clock.now() >= until;
    const pullFailure = findPullFailure(pod);
    if (pullFailure !== undefined) giveUp(run, pullFailure);
    // A full node, a missing image or a node that is down says nothing about the network.
    const showsNothing =
      hasFinished(pod) ||
      pullFailure !== undefined ||
      (isOverdue && (await findNode(kubernetes, node))?.ready !== true);
    if (showsNothing) return kubernetes.deletePod(pod).then(() => undefined);
    if (isOverdue) return pod;
    await clock.sleep(intervalMs);
  }
}

/** Returns the pod's name, or the error of a listing that is worth repeating. */
async function createTarget(run: RunState, node: string): Promise<string | PortError | undefined> {
  let image: string | undefined;
  try {
    image = findPauseImage(await listImages(run, node));
  } catch (error) {
    if (!isPortError(error)) throw error;
    giveUp(run, `the images of ${node} cannot be listed (${error.message})`);
    if (["not-permitted", "unsupported"].includes(error.kind)) return undefined;
    // A node that is down, or has left the cluster, would start no pod anyway.
    return (await findNode(run.ports.kubernetes, node))?.ready === true ? error : undefined;
  }
  if (image === undefined) return giveUp(run, "the node has no pause image");
  const created = await createPod(run, { node, image });
  return "name" in created ? created.name : giveUp(run, created.reason);
}

function giveUp(run: RunState, reason: string): undefined {
  run.comparisons.probeObstacle = reason;
}

function createPod(run: RunState, pod: ProbePod): ReturnType<ProbePods["createProbePod"]> {
  run.inFlight.noteProbePod();
  return run.ports.kubernetes.createProbePod(pod);
}

/** Throws PortError. */
async function listImages(run: RunState, node: string): Promise<readonly string[]> {
  const known = run.snapshot.nodes.find(({ name }) => name === node);
  if (known === undefined) return [];
  const target = { node, address: run.addresses.of(known) };
  return readFromNode(run.ports, target, (address) => run.ports.talos.podImages(address));
}

/** A clause, if the pod waits for an image that it cannot get. */
function findPullFailure({ containers }: PodFacts): string | undefined {
  const failed = containers.find(
    ({ state }) => state.kind === "waiting" && /Image/.test(state.reason),
  );
  return failed && `the image ${failed.image} of the temporary pod cannot be pulled`;
}

/** Runs the checks in a temporary pod on the node. Returns their outcomes, or why there are none. Throws PortError. */
export async function runChecks(
  run: RunState,
  node: string,
  checks: readonly ProbeCheck[],
): Promise<readonly CheckOutcome[] | UntestedPath> {
  const { kubernetes, clock } = run.ports;
  const notRun = (reason: string): UntestedPath => ({ kind: "not-run", reason });
  const known = run.snapshot.nodes.find(({ name }) => name === node);
  if (known === undefined) return notRun("the node is not Ready");
  const image = chooseKubeletImage(known, (await unlessPortError(listImages(run, node))) ?? []);
  const created = await createPod(run, { node, image, checks });
  if ("reason" in created) return notRun(created.reason);
  const until = clock.now() + startMs;
  await clock.sleep(pacedMs(clock, minRunMs));
  for (;;) {
    await clock.sleep(intervalMs);
    const pod = (await kubernetes.listProbePods()).find(({ name }) => name === created.name);
    if (pod === undefined) return notRun("someone else has deleted the temporary pod");
    const output = pod.probeOutput;
    const reason = output === undefined ? await findObstacle(run, pod, until) : undefined;
    const result =
      output === undefined ? reason && notRun(reason) : parseOutcomes(output, checks.length);
    if (!result) continue;
    await unlessPortError(kubernetes.deletePod(pod));
    return result;
  }
}

/** A clause, if a pod without results will not deliver them by that time. Throws PortError. */
async function findObstacle(
  { ports }: RunState,
  pod: PodFacts,
  until: number,
): Promise<string | undefined> {
  const pullFailure = findPullFailure(pod);
  if (pullFailure !== undefined) return pullFailure;
  if (hasFinished(pod)) return "the kubelet has rejected the temporary pod";
  if ((await findNode(ports.kubernetes, pod.node))?.ready !== true) return "the node is not Ready";
  return ports.clock.now() >= until ? "the temporary pod did not finish in time" : undefined;
}

/** Removes the pods of this run, and those that a killed one has left. Never throws: it prints the command instead. */
export async function removeProbePods(run: RunState): Promise<void> {
  if (!run.inFlight.hasCreatedProbePods && !run.unresolved.isUnverified) return;
  const { kubernetes, reporter } = run.ports;
  try {
    for (const pod of await kubernetes.listProbePods()) await kubernetes.deletePod(pod);
  } catch (error) {
    if (!run.inFlight.hasCreatedProbePods) return;
    reporter.warn(
      msg`A temporary pod of this run may be left (${reasonOf(error)}). The next run removes it. To do that now: ${clusterCommand`kubectl delete pods --namespace ${probeNamespace} --selector ${probeLabel}`}`,
    );
  }
}
