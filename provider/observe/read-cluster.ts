import {
  type DiscoveredMember,
  type KubernetesApi,
  type KubernetesNodeFacts,
  PortError,
  type TalosApi,
} from "../ports";
import { UpgradeError } from "../errors/upgrade-error";
import type { Focus } from "./settled-workers";
import type { PodFacts } from "../workloads/pod";

/** The cluster-wide reads of an observation. Each fails with CLUSTER_UNREACHABLE. */
export interface ClusterReads extends KubernetesReads {
  readonly members: Promise<readonly DiscoveredMember[]>;
}

interface KubernetesReads {
  readonly kubernetesNodes: Promise<readonly KubernetesNodeFacts[]>;
  readonly systemPods: Promise<readonly PodFacts[]>;
  readonly clusterUid: Promise<string>;
}

export interface ClusterReadPorts {
  readonly talos: Pick<TalosApi, "members">;
  readonly kubernetes: Pick<KubernetesApi, "nodes" | "systemPods" | "clusterUid">;
}

export function startClusterReads(
  { talos, kubernetes }: ClusterReadPorts,
  focus?: Focus,
): ClusterReads {
  const members = readMembers(talos);
  return { members, ...startKubernetesReads(kubernetes, kubernetes.clusterUid(), focus) };
}

/** The machines that Talos discovery lists. */
export function readMembers(talos: ClusterReadPorts["talos"]): ClusterReads["members"] {
  return reachable("Talos API", talos.members());
}

/** `clusterUid` is passed in, since it is needed elsewhere too. */
export function startKubernetesReads(
  kubernetes: Pick<KubernetesApi, "nodes" | "systemPods">,
  clusterUid: Promise<string>,
  focus?: Focus,
): KubernetesReads {
  const source = focus === undefined ? "live" : "watch";
  const nodes = kubernetes.nodes(undefined, focus?.isSafetyCheck === true ? "live" : source);
  return {
    clusterUid: reachable("Kubernetes API", clusterUid),
    kubernetesNodes: reachable("Kubernetes API", nodes),
    systemPods: reachable("Kubernetes API", kubernetes.systemPods(source)),
  };
}

/** Converts a failed call to an UpgradeError that names the API. */
export function reachable<T>(api: string, call: Promise<T>): Promise<T> {
  const result = call.catch((error: unknown) => {
    throw error instanceof PortError ? contactError(api, error) : error;
  });
  // If one fails, the others are not awaited.
  result.catch(() => undefined);
  return result;
}

/** Distinguishes rejected credentials from an unreachable API, because retrying does not help with the former. */
export function contactError(api: string, error: PortError): UpgradeError {
  const code = error.kind === "not-permitted" ? "ACCESS_REJECTED" : "CLUSTER_UNREACHABLE";
  return new UpgradeError(code, { values: { api, reason: error.message }, cause: error });
}
