import { isKubeProxy } from "../../model/changes/kubernetes-change";
import { groupBy } from "../../model/text";
import { type Probe, summarizeProbes } from "../../verify/pod-network";
import { withRetry } from "../../verify/wait-for";
import type { PodFacts } from "../../workloads/pod";
import { workloadName, workloadOf } from "../../workloads/workload";
import { updateKubernetesChange } from "../begun-hop";
import { probeAcrossNodes } from "../observation/network-paths";
import { describeProbe, isLossAllowed } from "../observation/node-losses";
import type { RunState } from "../run-state";
import { readUnsyncedFamilies } from "./proxy-sync";
import { newestPods } from "./rollout-status";

/**
 * Records how kube-proxy and the pod network work before the manifests are applied.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export function recordDataPath(run: RunState): Promise<void> {
  const request = async (): Promise<void> => {
    const pods = await run.ports.kubernetes.listPods({}, "watch");
    const [unsynced, probes] = await Promise.all([
      readUnsyncedFamilies(
        run,
        pods.filter((pod) => isKubeProxy(workloadOf(pod))),
      ),
      probeAcrossNodes(run, () => true),
    ]);
    const reached = probes.filter(({ result }) => result === "reached");
    const workloads = [...new Set(reached.map(({ pod }) => workloadName(pod)))];
    const ofReached = probes.filter(({ pod }) => workloads.includes(workloadName(pod)));
    const isolatedNodes = failuresByNode(ofReached).map(({ pod }) => pod.node);
    updateKubernetesChange(run, { dataPath: { unsynced, workloads, isolatedNodes } });
  };
  return withRetry(run.ports, { what: "the pod network to be measured", request });
}

/** One probe for each node on which no pod responds. */
function failuresByNode(probes: readonly Probe[]): readonly Probe[] {
  return [...groupBy(probes, ({ pod }) => pod.node).values()]
    .filter((group) => summarizeProbes(group) === "fails")
    .flatMap((group) => group.find(({ result }) => result === "unreachable") ?? []);
}

/** A clause, if the newest of these pods of kube-proxy cannot write rules that their predecessors could. */
export async function findSyncFailure(
  run: RunState,
  pods: readonly PodFacts[],
): Promise<string | undefined> {
  const { unsynced = [] } = run.progress.hop?.kubernetes?.dataPath ?? {};
  const families = await readUnsyncedFamilies(run, newestPods(pods));
  const family = families.find((each) => !unsynced.includes(each));
  return family && `its pods are ready, but cannot sync the ${family} rules of Services`;
}

/** A clause, if the workloads that could be reached from other nodes no longer can. Throws PortError. */
export async function findNetworkFailure(run: RunState): Promise<string | undefined> {
  const { workloads = [], isolatedNodes = [] } = run.progress.hop?.kubernetes?.dataPath ?? {};
  if (workloads.length === 0 || isLossAllowed(run, "pod-network")) return undefined;
  // A rollout replaces the pods and their template, so they are recognized by their workload.
  const probes = await probeAcrossNodes(
    run,
    (pod) => workloads.includes(workloadName(pod)) && !isolatedNodes.includes(pod.node),
  );
  const [failed] = failuresByNode(probes);
  return failed && describeProbe(failed);
}
