import type { PodFacts } from "../workloads/pod";

/**
 * - `reached`: the pod has responded.
 * - `unreachable`: the API server works and reports the pod as ready, but gets no response from it.
 * - `forbidden`: the user of the kubeconfig may not use `pods/proxy`.
 * - `unknown`: the API server did not respond, or the pod is no longer ready.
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
   * kubeconfig's server. Throws no PortError.
   */
  probePod(pod: PodFacts, address?: string): Promise<Reachability>;
  /** Sends one GET request to the pod. Undefined without a response. Throws no PortError. */
  queryPod(pod: PodFacts, port: number, path: string): Promise<PodResponse | undefined>;
}
