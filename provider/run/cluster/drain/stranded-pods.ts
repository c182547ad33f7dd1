import { podsThatStay, type StayingPods } from "../../../disruption/kubelet-drain";
import { readVolumeClients } from "../../../disruption/volume-servers";
import type { Request } from "../../../model/request";
import type { KubernetesApi } from "../../../ports";
import { listingOnce } from "../../../ports/requests";
import { volumesByClaim } from "../../../ports/scheduling";
import { withRetry } from "../../../verify/wait-for";
import type { PodFacts } from "../../../workloads/pod";
import { pendingDamage } from "../../job/hop/damage";
import type { RunState } from "../../job/run-state";
import { liveScheduler } from "./assess";
import { findNode } from "../cordon/cordon";

/**
 * Does the work while drains leave the pods that stay on these nodes during a change of their kubelets.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, and those of the work.
 */
export async function leavingStrandedPods(
  run: RunState,
  nodes: readonly string[],
  work: (staying: StayingPods<PodFacts>) => Promise<void>,
): Promise<void> {
  const request = (): Promise<readonly StayingPods<PodFacts>[]> =>
    readStayingPods(run.ports.kubernetes, run.request, nodes);
  const what = "the pods and nodes to be listed";
  const found = nodes.length === 0 ? [] : await withRetry(run.ports, { what, request });
  const stranded = found.flatMap((each) => each.stranded);
  const tied = found.flatMap((each) => each.tied);
  const release = run.inFlight.strand([...stranded, ...tied]);
  try {
    await work({ stranded, tied });
  } finally {
    release();
  }
}

/**
 * Lets the unready pods of a node that a repair finds not Ready go down with it. Without a kubelet, an evicted pod never
 * terminates. Returns a function that ends this.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function leavePodsWithoutKubelet(run: RunState, node: string): Promise<() => void> {
  const { ports } = run;
  const request = async (): Promise<readonly PodFacts[]> => {
    if (pendingDamage(run)?.nodes.has(node) !== true) return [];
    const facts = await findNode(ports.kubernetes, node);
    return facts?.ready === false ? ports.kubernetes.podsOnNode(node) : [];
  };
  const pods = await withRetry(ports, { node, what: "its pods to be listed", request });
  return run.inFlight.strand(pods.filter(({ ready }) => !ready));
}

/** What the drain for a kubelet leaves on each of the nodes. Throws PortError. */
export async function readStayingPods(
  kubernetes: Pick<KubernetesApi, "scheduling" | "objects">,
  request: Pick<Request, "addOns" | "unevictedPods">,
  nodes: readonly string[],
): Promise<readonly StayingPods<PodFacts>[]> {
  const facts = await kubernetes.scheduling();
  const scheduler = liveScheduler({ ...facts, addOns: request.addOns });
  const volumes = volumesByClaim(facts.persistentVolumes);
  const view = { request, volumes, strandedPods: scheduler.strandedPods };
  const reads = listingOnce(kubernetes);
  return Promise.all(
    nodes.map(async (node) => {
      const pods = facts.pods.filter((pod) => pod.node === node);
      const volumeClients = await readVolumeClients(reads, pods, volumes);
      return podsThatStay(pods, { ...view, volumeClients });
    }),
  );
}
