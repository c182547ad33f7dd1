import { pulumiUp } from "../../errors/commands";
import { msg } from "../../errors/message";
import { shellQuote } from "../../errors/shell-quote";
import type { Finding } from "../../model/plan";
import { templateHashLabel } from "../../model/surge";
import { nameOf } from "../../model/text";
import { isActive, type PodFacts } from "../../workloads/pod";
import { workloadName } from "../../workloads/workload";
import type { ClusterSnapshot } from "../../model/snapshot";
import { type KubernetesApi, unlessPortError } from "../../ports";

/** Names the pods that an interrupted run has left outside their ReplicaSets, on the nodes that it has cordoned. */
export async function readDetachedFindings(
  kubernetes: Pick<KubernetesApi, "podsOnNode">,
  { nodes }: Pick<ClusterSnapshot, "nodes">,
): Promise<readonly Finding[]> {
  const cordoned = nodes.filter(({ cordonState }) => cordonState !== undefined);
  const lists = await Promise.all(
    cordoned.map(({ name }) => unlessPortError(kubernetes.podsOnNode(name))),
  );
  return lists
    .flatMap((pods) => pods ?? [])
    .filter((pod) => pod.isDetached && isActive(pod))
    .map((pod) => ({
      code: "pod-detached",
      severity: "warning",
      message: `An interrupted run has left pod ${nameOf(pod)} running outside ${workloadName(pod)}, so rollouts and scaling do not reach it.`,
      remedy: msg`The next ${pulumiUp} cleans that up. To return it to its ReplicaSet now, run: ${reattachCommand(pod)}`,
    }));
}

/** With its label, the ReplicaSet adopts the pod again, and deletes the one that it has too many. */
export function reattachCommand({ namespace, name, labels }: PodFacts): string {
  const hash = shellQuote(labels[templateHashLabel] ?? "");
  return `kubectl label pod ${shellQuote(name)} -n ${shellQuote(namespace)} ${templateHashLabel}=${hash}`;
}
