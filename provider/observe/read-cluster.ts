import {
  type DiscoveredMember,
  type KubernetesApi,
  type KubernetesNodeFacts,
  type PodFacts,
  PortError,
  type TalosApi,
} from "../ports";
import { UpgradeError } from "../errors/upgrade-error";

/** What is asked once of a whole cluster. Each fails with CLUSTER_UNREACHABLE. */
export interface WholeCluster extends WholeKubernetes {
  readonly members: Promise<readonly DiscoveredMember[]>;
}

interface WholeKubernetes {
  readonly kubernetesNodes: Promise<readonly KubernetesNodeFacts[]>;
  readonly systemPods: Promise<readonly PodFacts[]>;
  readonly clusterUid: Promise<string>;
}

export interface WholeClusterPorts {
  readonly talos: Pick<TalosApi, "members">;
  readonly kubernetes: Pick<KubernetesApi, "nodes" | "systemPods" | "clusterUid">;
}

export function askWholeCluster({ talos, kubernetes }: WholeClusterPorts): WholeCluster {
  const members = askMembers(talos);
  return { members, ...askWholeKubernetes(kubernetes, kubernetes.clusterUid()) };
}

/** Where its machines are, as Talos discovery tells. */
export function askMembers(talos: WholeClusterPorts["talos"]): WholeCluster["members"] {
  return reachable("Talos API", talos.members());
}

/** `clusterUid` is passed in, since it is needed elsewhere too. */
export function askWholeKubernetes(
  kubernetes: Pick<KubernetesApi, "nodes" | "systemPods">,
  clusterUid: Promise<string>,
): WholeKubernetes {
  return {
    clusterUid: reachable("Kubernetes API", clusterUid),
    kubernetesNodes: reachable("Kubernetes API", kubernetes.nodes()),
    systemPods: reachable("Kubernetes API", kubernetes.systemPods()),
  };
}

/** The answer, or CLUSTER_UNREACHABLE with the name of the API that did not give it. */
export function reachable<T>(api: string, call: Promise<T>): Promise<T> {
  const told = call.catch((error: unknown) => {
    throw error instanceof PortError ? contactError(api, error) : error;
  });
  // If one fails, the others are not awaited.
  told.catch(() => undefined);
  return told;
}

/** What it means that an API gave no answer: who is turned away need not wait. */
export function contactError(api: string, error: PortError): UpgradeError {
  const code = error.kind === "not-permitted" ? "ACCESS_REJECTED" : "CLUSTER_UNREACHABLE";
  return new UpgradeError(code, { values: { api, reason: error.message }, cause: error });
}
