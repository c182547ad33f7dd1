import { reasonOf } from "../../../errors/upgrade-error";
import { unlessPortError } from "../../../ports";
import { hasFinished, type PodFacts } from "../../../workloads/pod";
import { findPauseImage, probeLabel, probeNamespace } from "../../../model/probe-pod";
import { findNode } from "../cordon/cordon";
import type { RunState } from "../../job/run-state";

const intervalMs = 500;
/** A pod that takes longer is kept, and the next probe of its node waits for it again. */
const startMs = 30_000;

/**
 * Starts a temporary pod on each of the nodes, and removes them after the work. The work gets those that are ready, and
 * those that a Ready node fails to start. Where no pod may be created, there is none. Throws PortError.
 */
export async function withProbePods<Result>(
  run: RunState,
  nodes: readonly string[],
  work: (pods: readonly PodFacts[]) => Promise<Result>,
): Promise<Result> {
  if (nodes.length === 0) return work([]);
  const started = await Promise.all(nodes.map((node) => startProbePod(run, node)));
  const pods = started.filter((pod) => pod !== undefined);
  try {
    return await work(pods);
  } finally {
    for (const pod of pods) {
      if (pod.ready) await unlessPortError(run.ports.kubernetes.deletePod(pod));
      else run.inFlight.keepProbePod(pod);
    }
  }
}

async function startProbePod(run: RunState, node: string): Promise<PodFacts | undefined> {
  const { kubernetes, clock } = run.ports;
  const name = run.inFlight.takeProbePod(node) ?? (await createProbePod(run, node));
  if (name === undefined) return undefined;
  const until = clock.now() + startMs;
  for (;;) {
    const pod = (await kubernetes.listProbePods()).find((each) => each.name === name);
    if (pod === undefined || pod.ready) return pod;
    const isOverdue = clock.now() >= until;
    // A full node, a missing image or a node that is down says nothing about the network.
    const showsNothing =
      hasFinished(pod) ||
      lacksImage(pod) ||
      (isOverdue && (await findNode(kubernetes, node))?.ready !== true);
    if (showsNothing) return kubernetes.deletePod(pod).then(() => undefined);
    if (isOverdue) return pod;
    await clock.sleep(intervalMs);
  }
}

async function createProbePod(run: RunState, node: string): Promise<string | undefined> {
  const { talos, kubernetes } = run.ports;
  const known = run.snapshot.nodes.find(({ name }) => name === node);
  const images = known && (await unlessPortError(talos.podImages(run.addresses.of(known))));
  const image = findPauseImage(images ?? []);
  if (image === undefined) return undefined;
  run.inFlight.noteProbePod();
  return kubernetes.createProbePod(node, image);
}

function lacksImage({ containers }: PodFacts): boolean {
  return containers.some(({ state }) => state.kind === "waiting" && /Image/.test(state.reason));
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
      `A temporary pod of this run may be left (${reasonOf(error)}). The next run removes it. To do that now: kubectl delete pods --namespace ${probeNamespace} --selector ${probeLabel}`,
    );
  }
}
