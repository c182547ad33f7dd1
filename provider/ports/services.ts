import { type KubernetesApi, type PortError, isPortError } from "../ports";
import type { External, ExternalRequest, ExternalResponse } from "./external";

/** The API server's proxy to Services, whose names resolve only inside the cluster. */
export interface ServiceProxy {
  /**
   * Sends a request for a URL such as `http://prometheus.monitoring.svc:9090/` through the API server, once. Returns
   * the Service's response whatever its status, and undefined for a URL outside the cluster. Throws PortError if the
   * API server refuses the request or cannot reach the Service.
   */
  callService(request: ServiceRequest): Promise<ExternalResponse | undefined>;
}

export type ServiceRequest = Omit<ExternalRequest, "deadlineMs">;

export interface HttpClients {
  /** Without it, every request is sent directly. */
  readonly kubernetes?: Pick<KubernetesApi, "objects"> & Partial<ServiceProxy>;
  readonly external: Pick<External, "send">;
}

/**
 * Sends a request for a Service through the API server, and any other directly. If the cluster has no such Service or
 * forbids the proxy, the request is sent directly too: a run in a pod resolves these names itself. Throws PortError.
 */
export async function sendRequest(
  { kubernetes, external }: HttpClients,
  request: ExternalRequest,
): Promise<ExternalResponse> {
  try {
    const response = await kubernetes?.callService?.(request);
    if (response !== undefined) return response;
  } catch (error) {
    if (!isRefusedByApiServer(error)) throw error;
    return external.send(request).catch(() => Promise.reject(error));
  }
  return external.send(request);
}

export function isRefusedByApiServer(error: unknown): error is PortError {
  return isPortError(error, "not-found", "not-permitted");
}
