import { obstaclesOfKind, unforcedObstacles } from "../../../disruption/assess-node";
import { UpgradeError } from "../../../errors/upgrade-error";
import { nameOf } from "../../../model/text";
import type { KubernetesApi, Ports } from "../../../ports";
import { watched } from "../../../ports/requests";
import { unlessForbidden } from "../../../storage/attached-volumes";
import { withRetry } from "../../../verify/wait-for";
import type { ReplacedPods } from "../../job/owners/turns";
import { assessLive, namespacesOf, strandedAmong, viewOfNodes } from "./assess";
import { hasSingleNode } from "../cordon/cordon";
import { type DrainTask, othersInFlight, overlapMs, settingsOf } from "./drain";
import { noPlaceError, overlapError, overruledError, pdbsOf, refusedError } from "./obstacles";
import { evictablePods, isReplacement } from "./pods";
import type { AllowFields } from "../../../model/allow";

interface DrainCheck extends Pick<
  DrainTask,
  keyof AllowFields | "node" | "settings" | "brokenPods" | "addOns" | "inFlight" | "isFailing"
> {
  /** A hook has yet to run, and may make room for the pods. */
  readonly awaitsHook?: boolean;
}

/**
 * Checks that the node can be drained, before anything is changed.
 *
 * @throws UpgradeError DRAIN_REFUSED because of the drain settings; CLUSTER_CALL_FAILED. Without `force-drain` also
 * DRAIN_HAS_MANY_BUDGETS for a pod that can never be evicted, and DRAIN_HAS_NO_PLACE if a PDB will never allow all
 * evictions.
 */
export async function requireDrainAllowed(ports: Ports, drain: DrainCheck): Promise<void> {
  const { kubernetes } = ports;
  const started = ports.clock.now();
  for (;;) {
    const refusal = await withRetry(ports, {
      node: drain.node,
      what: "Kubernetes to list its pods",
      // A refusal is confirmed live, in case a watch is stale.
      request: async () =>
        (await drainRefusal({ ...kubernetes, ...watched(kubernetes) }, drain)) &&
        drainRefusal(kubernetes, drain),
    });
    if (refusal === undefined) return;
    const isTransient = refusal.code === "DRAIN_HAS_MANY_BUDGETS";
    if (!isTransient || ports.clock.now() - started >= overlapMs) throw refusal;
    ports.reporter.emit({
      kind: "status",
      node: drain.node,
      text: "waiting until only one PodDisruptionBudget covers each pod",
    });
    await ports.clock.sleep(overlapMs / 10);
  }
}

async function drainRefusal(
  kubernetes: KubernetesApi,
  drain: DrainCheck,
): Promise<UpgradeError | undefined> {
  const { node } = drain;
  const pods = await evictablePods(kubernetes, node);
  const nodes = viewOfNodes(await kubernetes.nodes(), drain.inFlight);
  const view = { request: settingsOf(drain), nodes, isFailing: drain.isFailing };
  let assessment = await assessLive(kubernetes, { node, pods }, view);
  const refused = obstaclesOfKind(assessment, "protected").find((pod) => pod.outlook === "never");
  if (refused !== undefined) return refusedError(node, refused, { request: drain });
  const [overlap] = unforcedObstacles(assessment, "overlapping-pdbs", drain);
  if (overlap !== undefined) return overlapError(node, overlap, drain);
  // This lists every pod of the cluster. While other nodes are in flight, their pods are not where they will be.
  if (assessment.needsReplacements && drain.awaitsHook !== true && othersInFlight(drain) === 0) {
    const facts = await kubernetes.scheduling().catch(unlessForbidden);
    const placed = facts && {
      ...view,
      unschedulablePods: strandedAmong({ ...facts, addOns: drain.addOns }),
    };
    if (placed) assessment = await assessLive(kubernetes, { node, pods }, placed);
  }
  const [stranded] = unforcedObstacles(assessment, "no-place", drain);
  return stranded && noPlaceError(node, stranded, drain);
}

/** A drained node, with the controllers whose pods were evicted. */
interface Drained {
  readonly node: string;
  readonly replaced: ReplacedPods;
}

/**
 * Checks that no pod covered by a PDB is left after the drain: on the legacy path Talos drains again and would ignore
 * the PDB. Replacement pods that tolerate the cordon may stay.
 *
 * @throws UpgradeError GUARDED_POD_LEFT; DRAIN_OVERRULED if the node was uncordoned or locked since the drain;
 * CLUSTER_CALL_FAILED.
 */
export async function requireNoCoveredPod(
  ports: Pick<Ports, "clock" | "reporter" | "kubernetes">,
  drained: Drained,
): Promise<void> {
  const { node } = drained;
  const refusal = await withRetry(ports, {
    node,
    what: "Kubernetes to confirm that it is empty",
    request: () => refusalOf(ports.kubernetes, drained),
  });
  if (refusal !== undefined) throw refusal;
}

async function refusalOf(
  kubernetes: KubernetesApi,
  { node, replaced }: Drained,
): Promise<UpgradeError | undefined> {
  const nodes = await kubernetes.nodes(node);
  // A single node is never cordoned, but it can be locked.
  if (await hasSingleNode(kubernetes))
    return overruledError(
      nodes.map((facts) => ({ ...facts, unschedulable: true })),
      node,
    );
  const overruled = overruledError(nodes, node);
  if (overruled !== undefined) return overruled;
  const pods = await evictablePods(kubernetes, node);
  const pdbs = await kubernetes.pdbs(namespacesOf(pods));
  for (const pod of pods) {
    if (isReplacement(pod, replaced)) continue;
    const [pdb] = pdbsOf(pod, pdbs);
    if (pdb === undefined) continue;
    const values = { node, pod: nameOf(pod), pdb: nameOf(pdb) };
    return new UpgradeError("GUARDED_POD_LEFT", { values });
  }
  return undefined;
}
