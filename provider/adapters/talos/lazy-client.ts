import type { Clock } from "../../ports";
import type { RequestLimiter } from "../../ports/requests";
import type { TalosClient } from "./talos-client";
import type { TalosAccess } from "./talosconfig";

export interface TalosApiOptions {
  readonly clock: Clock;
  /** Timeout of one call, 10000 by default. */
  readonly callTimeoutMs?: number;
  /** Timeout for connecting to any endpoint, 10000 by default. */
  readonly connectTimeoutMs?: number;
  /** Keepalive ping interval while a call is pending, 4000 by default. */
  readonly keepAliveMs?: number;
  /** Limits concurrent calls. Unlimited by default. */
  readonly limiter?: RequestLimiter;
  /** Environment variables, for HTTPS_PROXY and NO_PROXY. Empty by default. */
  readonly variables?: Readonly<Record<string, string>>;
  /** Reloads the talosconfig, for a run that outlives its credentials. */
  readonly renew?: () => Promise<TalosAccess>;
  /** A shared client, which its owner closes. By default a new one is created. */
  readonly client?: LazyTalosClient;
}

/** A client that loads gRPC and connects on first use. */
interface LazyTalosClient {
  readonly client: () => Promise<TalosClient>;
  /** Closes the connection, if it was opened. */
  readonly close: () => void;
}

export function lazyTalosClient(access: TalosAccess, options: TalosApiOptions): LazyTalosClient {
  let opened: Promise<TalosClient> | undefined;
  return {
    client: () => (opened ??= openClient(access, options)),
    close: () => {
      void opened?.then(
        (open) => {
          open.close();
        },
        () => undefined,
      );
    },
  };
}

async function openClient(access: TalosAccess, options: TalosApiOptions): Promise<TalosClient> {
  const { talosClient } = await import("./talos-client.js");
  return talosClient(access, {
    clock: options.clock,
    callTimeoutMs: options.callTimeoutMs ?? 10_000,
    connectTimeoutMs: options.connectTimeoutMs ?? 10_000,
    keepAliveMs: options.keepAliveMs ?? 4_000,
    limiter: options.limiter ?? unlimited,
    variables: options.variables ?? {},
    renew: options.renew,
  });
}

const unlimited: RequestLimiter = (request) => request();
