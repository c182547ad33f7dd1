import { isSelected } from "../../../model/kubernetes-objects";
import type { Request } from "../../../model/request";
import type { KubernetesApi } from "../../../ports";
import { canBeBlockedBy } from "../../../ports/inspection";
import { isServing, needsEviction, type PodFacts } from "../../../workloads/pod";
import { controllerOf, describeWorkload } from "../../../workloads/workload";
import type { ReplacedPods } from "../../job/owners/turns";
import { namespacesOf } from "./assess";

/** Flags the pods that `drain.leave` selects and those with a `stranded` UID, so that no drain evicts them or waits for them. */
export function withUnevictedPods(
  kubernetes: KubernetesApi,
  { unevictedPods: leave }: Pick<Request, "unevictedPods">,
  stranded: ReadonlySet<string> = new Set(),
): KubernetesApi {
  return {
    ...kubernetes,
    podsOnNode: async (node) =>
      (await kubernetes.podsOnNode(node)).map((pod) =>
        isSelected(leave, pod.labels) || stranded.has(pod.uid)
          ? { ...pod, staysOnNode: true }
          : pod,
      ),
  };
}

/** The pods that are evicted or go down with the node: all but mirror pods, DaemonSet pods and finished pods. */
export async function disruptedPods(
  kubernetes: Pick<KubernetesApi, "podsOnNode">,
  node: string,
): Promise<readonly PodFacts[]> {
  return (await kubernetes.podsOnNode(node)).filter(needsEviction);
}

/** The pods that must be evicted before the node reboots. */
export async function evictablePods(
  kubernetes: Pick<KubernetesApi, "podsOnNode">,
  node: string,
): Promise<readonly PodFacts[]> {
  return (await disruptedPods(kubernetes, node)).filter(({ staysOnNode }) => staysOnNode !== true);
}

/** Records an eviction. `onNode` is all pods on the node at that time. */
export function recordEviction(
  replaced: ReplacedPods,
  pod: PodFacts,
  onNode: readonly PodFacts[],
): void {
  const controller = controllerName(pod);
  if (pod.controller === undefined || replaced.has(controller)) return;
  const own = onNode.filter((other) => controllerName(other) === controller);
  replaced.set(controller, new Set(own.map(({ uid }) => uid)));
}

/**
 * Whether a pod was scheduled on the cordoned node to replace an evicted one. Evicting it could repeat forever, so it
 * shuts down with the node, as with `kubectl drain` (Kubernetes: staging/src/k8s.io/kubectl/pkg/drain/drain.go).
 */
export function isReplacement(pod: PodFacts, replaced: ReplacedPods): boolean {
  if (!pod.toleratesCordon) return false;
  const before = replaced.get(controllerName(pod));
  return before !== undefined && !before.has(pod.uid);
}

/**
 * The pods that the drain still has to evict. Replacements stay if their PDBs tolerate the loss of all of them.
 * Otherwise they are evicted again until enough replicas are ready on other nodes.
 */
export async function podsToEvict(
  kubernetes: Pick<KubernetesApi, "podsOnNode" | "pdbs">,
  { node, replaced }: { readonly node: string; readonly replaced: ReplacedPods },
): Promise<readonly PodFacts[]> {
  const pods = await evictablePods(kubernetes, node);
  // An unready pod does not count towards a PDB.
  const serving = pods.filter((pod) => isServing(pod) && isReplacement(pod, replaced));
  const pdbs = serving.length === 0 ? [] : await kubernetes.pdbs(namespacesOf(serving));
  const needed = pdbs.flatMap((pdb) => {
    const covered = serving.filter((pod) => canBeBlockedBy(pod, pdb));
    return covered.length > pdb.disruptionsAllowed ? covered : [];
  });
  return pods.filter((pod) => !isReplacement(pod, replaced) || needed.includes(pod));
}

function controllerName(pod: PodFacts): string {
  return describeWorkload(controllerOf(pod));
}
