import type { Clock } from "../../ports";
import { isTransient, readFailure, toPortError } from "./api-failure";
import type {
  KubernetesClient,
  KubernetesClientOptions,
  KubernetesWrite,
} from "./kubernetes-client";
import { retryTransient } from "../../ports/back-off";

export interface KubernetesApiOptions extends KubernetesClientOptions {
  readonly clock: Clock;
  /** A shared client. By default a new one is created. */
  readonly client?: LazyClient;
  /** A client for the API server of the control-plane node with this address. Undefined if it cannot be addressed. */
  readonly nodeClient?: (address: string) => Promise<KubernetesClient> | undefined;
}

/** Sends a read and retries transient failures. Throws PortError. `call` describes the request. */
export type ReadCluster = <T>(
  call: string,
  send: (client: KubernetesClient) => Promise<T>,
) => Promise<T>;

/** A client that is loaded and connected on first use. */
export interface LazyClient {
  readonly client: () => Promise<KubernetesClient>;
  readonly read: ReadCluster;
}

export function lazyClient(kubeconfig: string, options: KubernetesApiOptions): LazyClient {
  let opened: Promise<KubernetesClient> | undefined;
  const client = (): Promise<KubernetesClient> =>
    (opened ??= import("./kubernetes-client.js").then(({ kubernetesClient }) =>
      kubernetesClient(kubeconfig, options),
    ));
  return {
    client,
    read: async (call, send) => {
      const open = await client();
      return readWithRetries(options.clock, call, () => send(open));
    },
  };
}

/** Delays between the attempts of a read, in milliseconds. */
const retryDelaysMs: readonly number[] = [250, 1_000, 2_000];

/** Retries transient failures (429, 5xx, connection resets). Throws PortError. `call` describes the request. */
export function readWithRetries<T>(clock: Clock, call: string, read: () => Promise<T>): Promise<T> {
  const retryAfterSeconds = (error: unknown): number | undefined =>
    readFailure(error).retryAfterSeconds;
  const policy = { delaysMs: retryDelaysMs, isTransient, retryAfterSeconds };
  return retryTransient(clock, policy, read).catch((error: unknown) => {
    throw toPortError(error, call);
  });
}

/** Sends a write once, and returns the response body. Throws PortError. `call` describes the request. */
export async function writeOnce(
  client: LazyClient["client"],
  call: string,
  request: Omit<KubernetesWrite, "contentType"> & Partial<KubernetesWrite>,
): Promise<string> {
  const { write } = await client();
  const contentType =
    request.method === "PATCH" ? "application/strategic-merge-patch+json" : "application/json";
  return write({ contentType, ...request }).catch((error: unknown) => {
    throw toPortError(error, call);
  });
}
