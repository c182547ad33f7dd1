import { isAtLeastMinor } from "../../../provider/model/version";
import { imageVersion } from "../compatibility";
import { defectsOfKind } from "../defects/passive-defects";
import { internalsOf, reconcileAfter } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { timestampAt } from "./read-objects";

/** When each node's kubelet last restarted without a reboot. */
const restarts = new WeakMap<SimulatedNode, number>();

/** The default period of a probe. */
const flapMs = 10_000;

/** Call when a kubelet has restarted, while its pods keep running. */
export function recordKubeletRestart(sim: SimulatedCluster, node: SimulatedNode): void {
  restarts.set(node, sim.clock.now());
  reconcileAfter(sim, flapMs);
  for (const { afterSeconds = 0 } of defectsOfKind(sim, "kubelet-breaks-pods"))
    reconcileAfter(sim, afterSeconds * 1_000);
}

/** Whether the kubelet reports a running pod as unready, although nothing is wrong with the pod. */
export function isUnreadyByKubelet(
  sim: SimulatedCluster,
  node: SimulatedNode,
  pod: KubernetesObject,
): boolean {
  const restartedAt = restarts.get(node);
  if (restartedAt === undefined) return false;
  const ageMs = sim.clock.now() - restartedAt;
  if (ageMs < flapMs && flaps(node, pod)) return true;
  return defectsOfKind(sim, "kubelet-breaks-pods").some((defect) => {
    const { app, kubernetesVersion, pods, afterSeconds = 0 } = defect;
    if (app !== pod.metadata.labels?.app || kubernetesVersion !== imageVersion(node.kubelet.image))
      return false;
    if ((defect.node ?? node.name) !== node.name) return false;
    const isNew = (internalsOf(sim).podReadyAt.get(pod.metadata.uid ?? "") ?? 0) > restartedAt;
    return ageMs >= afterSeconds * 1_000 && (pods === "all" || isNew);
  });
}

/** Before 1.35, a kubelet forgets the results of readiness probes (kubernetes/kubernetes#100277, KEP-4781). */
function flaps({ kubelet }: SimulatedNode, { spec }: KubernetesObject): boolean {
  const { containers = [] } = spec as { readonly containers?: readonly object[] };
  const version = imageVersion(kubelet.image);
  if (version === undefined || isAtLeastMinor(version, 35)) return false;
  return containers.some((container) => "readinessProbe" in container);
}

/** An unready pod whose containers have been running since this time. */
export function withFailingProbe(pod: KubernetesObject, startedAt: number): KubernetesObject {
  const status = pod.status as { readonly containerStatuses: readonly object[] };
  const state = { running: { startedAt: timestampAt(startedAt) } };
  const containerStatuses = status.containerStatuses.map((each) => ({
    ...each,
    started: true,
    state,
  }));
  return { ...pod, status: { ...status, phase: "Running", containerStatuses } };
}
