import type { EndpointName } from "../model/path-names";

/** A URL at which clients reach the Kubernetes API. Our own client hides its outage by changing to a node's API server. */
export interface KubernetesEndpoint {
  readonly name: EndpointName;
  /** Host and port. */
  readonly host: string;
  readonly workedAtStart: boolean;
  /** Sends one request without any failover. Never rejects. */
  readonly responds: () => Promise<boolean>;
}
