import { type Clock, PortError } from "../../ports";
import { readFailure } from "./api-failure";
import type { KubernetesClient } from "./kubernetes-client";
import { type LazyClient, readWithRetries } from "./lazy-client";

interface Failover {
  readonly preferred: LazyClient;
  readonly standby: LazyClient;
  readonly clock: Clock;
  /** Whether the client reaches the right cluster. Throws PortError. */
  readonly probe: (client: LazyClient) => Promise<boolean>;
  readonly onSwitch: (client: LazyClient) => void;
}

/**
 * A client that changes to the standby if only that one reaches the cluster, and back in the same way. The request that
 * has failed is not repeated, since it may be a write that took effect. It does not wait for the probes either, so an
 * API server that is down fails as quickly as without a standby.
 */
export function withFailover({ preferred, standby, clock, probe, onSwitch }: Failover): LazyClient {
  let active = preferred;
  let choosing: Promise<void> | undefined;
  const choose = async (): Promise<void> => {
    const usesPreferred = await probe(preferred).catch(
      // Credentials that were revoked must not be replaced by stronger ones.
      (error: unknown) => !(error instanceof PortError) || error.kind === "not-permitted",
    );
    const chosen = usesPreferred ? preferred : standby;
    if (chosen === active || (!usesPreferred && !(await probe(standby).catch(() => false)))) return;
    active = chosen;
    onSwitch(chosen);
  };
  const send = async <T>(request: (client: KubernetesClient) => Promise<T>): Promise<T> => {
    try {
      return await request(await active.client());
    } catch (error) {
      if (isServerFailure(error)) choosing ??= choose().finally(() => (choosing = undefined));
      throw error;
    }
  };
  return delegatingClient(clock, () => active.client(), send);
}

/** No response, or a server error, which is how a proxy without a backend responds. */
export function isServerFailure(error: unknown): boolean {
  return (readFailure(error).code ?? 500) >= 500;
}

export type Send = <T>(
  request: (client: KubernetesClient) => Promise<T>,
  kind: "read" | "write",
) => Promise<T>;

/** A client that passes its requests to `send`, and its watches to the active client. */
export function delegatingClient(
  clock: Clock,
  active: LazyClient["client"],
  send: Send,
): LazyClient {
  const client: KubernetesClient = {
    get: (path, accept) => send((open) => open.get(path, accept), "read"),
    getText: (path, limits) => send((open) => open.getText(path, limits), "read"),
    query: (request) => send((open) => open.query(request), "read"),
    write: (write) => send((open) => open.write(write), "write"),
    // A watch also ends when its API server restarts. The list that follows shows whether the server has failed.
    watch: async (request) => (await active()).watch(request),
  };
  return {
    client: () => active().then(() => client),
    read: async (call, request) => {
      await active();
      return readWithRetries(clock, call, () => request(client));
    },
  };
}
