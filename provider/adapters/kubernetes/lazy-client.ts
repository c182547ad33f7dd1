import type { Clock } from "../../ports";
import type { RequestLimiter } from "../../ports/requests";
import { isTransient, readFailure, toPortError } from "./api-failure";
import type { KubernetesClient } from "./kubernetes-client";

export interface KubernetesApiOptions {
  readonly clock: Clock;
  /** Server URL in place of the kubeconfig's own, such as that of a tunnel. */
  readonly server?: string | undefined;
  /** Longest time of one request, in milliseconds; 10000 by default. */
  readonly callTimeoutMs?: number;
  /** Bounds the requests in flight; by default none waits for another. */
  readonly limiter?: RequestLimiter;
  /** Of the environment, where HTTPS_PROXY and NO_PROXY are looked for; none by default. */
  readonly variables?: Readonly<Record<string, string>>;
  /** Reads the kubeconfig again, for a run that outlives it. */
  readonly renew?: () => Promise<string | undefined>;
  /** A client that is shared; by default one of its own. */
  readonly client?: LazyClient;
}

/** Sends a read, again after transient failures. Throws PortError; `call` says what was asked. */
export type ReadCluster = <T>(
  call: string,
  send: (client: KubernetesClient) => Promise<T>,
) => Promise<T>;

/** A client that connects, and loads itself, when it is first asked for. */
interface LazyClient {
  readonly client: () => Promise<KubernetesClient>;
  readonly read: ReadCluster;
}

export function lazyClient(kubeconfig: string, options: KubernetesApiOptions): LazyClient {
  let opened: Promise<KubernetesClient> | undefined;
  const client = (): Promise<KubernetesClient> => (opened ??= openClient(kubeconfig, options));
  return {
    client,
    read: async (call, send) => {
      const open = await client();
      return readWithRetries(options.clock, call, () => send(open));
    },
  };
}

async function openClient(
  kubeconfig: string,
  options: KubernetesApiOptions,
): Promise<KubernetesClient> {
  const { kubernetesClient } = await import("./kubernetes-client.js");
  return kubernetesClient(kubeconfig, {
    server: options.server,
    callTimeoutMs: options.callTimeoutMs ?? 10_000,
    limiter: options.limiter ?? withoutWaiting,
    variables: options.variables ?? {},
    renew: options.renew,
  });
}

const withoutWaiting: RequestLimiter = (request) => request();

/** Waits between the attempts of a read, in milliseconds. */
const waits: readonly number[] = [250, 1_000, 2_000];
const longestWaitMs = 5_000;

/**
 * Reads, again after transient failures (429, 5xx, broken connections). Throws PortError; `call` says what was
 * asked.
 */
export async function readWithRetries<T>(
  clock: Clock,
  call: string,
  read: () => Promise<T>,
): Promise<T> {
  for (const wait of waits) {
    try {
      return await read();
    } catch (error) {
      if (!isTransient(error)) throw toPortError(error, call);
      const asked = (readFailure(error).retryAfterSeconds ?? 0) * 1000;
      await clock.sleep(Math.min(Math.max(wait, asked), longestWaitMs));
    }
  }
  return read().catch((error: unknown) => {
    throw toPortError(error, call);
  });
}
