import type { KubernetesApi, KubernetesNodeFacts, ReadSource } from "../../../ports";
import { withRetry } from "../../../verify/wait-for";
import type { PodFacts } from "../../../workloads/pod";
import type { RunState } from "../run-state";

type PodSelection = Parameters<KubernetesApi["listPods"]>[0];

/** @throws UpgradeError CLUSTER_CALL_FAILED. */
export function listPodsWithRetry(
  { ports }: RunState,
  selection: PodSelection = {},
  source?: ReadSource,
): Promise<readonly PodFacts[]> {
  return withRetry(ports, {
    node: selection.node ?? "cluster",
    what: "its pods to be listed",
    request: () => ports.kubernetes.listPods(selection, source),
  });
}

/**
 * The Nodes by name. With a name, only that one is read.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function readNodesWithRetry(
  { ports }: RunState,
  { name, source }: { readonly name?: string; readonly source?: ReadSource },
): Promise<ReadonlyMap<string, KubernetesNodeFacts>> {
  const nodes = await withRetry(ports, {
    node: name ?? "cluster",
    what: name === undefined ? "its nodes to be listed" : "its Node to be read",
    request: () => ports.kubernetes.nodes(name, source),
  });
  return new Map(nodes.map((facts) => [facts.name, facts]));
}
