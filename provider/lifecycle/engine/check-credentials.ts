import type { Finding } from "../../model/plan";
import type { ClusterSnapshot } from "../../model/snapshot";
import { timeOfDay } from "../../ports";
import { credentialFindings, type Credentials } from "../../preflight/credential-findings";
import { readCredentialExpiry } from "../connect/credential-expiry";
import type { Dependencies, OpenCluster } from "../connect/dependencies";
import { workerEndpointFindings } from "../connect/worker-endpoints";

interface Connection {
  readonly request: Credentials;
  readonly cluster: OpenCluster;
  readonly snapshot: ClusterSnapshot;
}

/** The credentials of an open connection that need renewal, and endpoints that are not used. Sends no request. */
export async function checkCredentials(
  { request, cluster: { isKubeconfigRejected, nodeServer, talosEndpoints }, snapshot }: Connection,
  { files, clock }: Pick<Dependencies, "files" | "clock">,
): Promise<readonly Finding[]> {
  const expiry = await readCredentialExpiry(request, files);
  const now = timeOfDay(clock);
  const findings = credentialFindings({ request, snapshot, expiry, now, isKubeconfigRejected });
  const server = await nodeServer?.();
  return [
    ...findings,
    ...(server === undefined ? [] : [endpointFinding(server)]),
    ...(talosEndpoints === undefined ? [] : workerEndpointFindings(await talosEndpoints())),
  ];
}

export function endpointFinding(nodeServer: string): Finding {
  return {
    code: "kubernetes-endpoint-down",
    severity: "warning",
    message: `The Kubernetes endpoint has failed or does not respond, so the API server at ${nodeServer} is used.`,
    remedy: `Check the node or load balancer behind the endpoint. Until it works, pass --server ${nodeServer} to kubectl.`,
  };
}
