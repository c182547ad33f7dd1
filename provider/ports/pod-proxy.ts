import type { ProbePod } from "../model/probe-pod";
import type { PodFacts } from "../workloads/pod";

/**
 * - `reached`: the pod has responded.
 * - `unreachable`: the API server works and reports the pod as ready, but gets no response from it.
 * - `forbidden`: the user of the kubeconfig may not use `pods/proxy`.
 * - `unknown`: this machine cannot address that API server, or the pod is no longer ready.
 */
export type Reachability = "reached" | "unreachable" | "forbidden" | "unknown";

/** An HTTP response. One with an error status may be that of the API server. */
export interface PodResponse {
  readonly status: number;
  readonly body: string;
}

/** The API server's proxy to pods. Its requests cross the pod network from the API server's node. */
export interface PodProxy {
  /**
   * Sends the pod's `httpProbe` once, through the API server of the control-plane node with this address, or else through the
   * kubeconfig's server. Throws PortError `unreachable` if the API server does not respond.
   */
  probePod(pod: PodFacts, address?: string): Promise<Reachability>;
  /**
   * Sends one request to the API server of the control-plane node with this address. False if the credentials may not be
   * sent there. Throws PortError `unreachable` if it does not respond.
   */
  probeApiServer(address: string): Promise<boolean>;
  /** Sends one GET request to the pod. Undefined if the pod is silent, as behind a firewall. Throws as `probePod`. */
  queryPod(pod: PodFacts, port: number, path: string): Promise<PodResponse | undefined>;
}

/** The temporary pods with which a run checks the pod network. The other lists of pods leave them out. */
export interface ProbePods {
  /** Returns the pod's name, or as a clause why it may not be created or could not be deleted again. */
  createProbePod(pod: ProbePod): Promise<{ readonly name: string } | { readonly reason: string }>;
  listProbePods(): Promise<readonly PodFacts[]>;
}
