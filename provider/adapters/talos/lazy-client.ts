import type { TalosClient, TalosClientOptions } from "./talos-client";
import type { TalosAccess } from "./talosconfig";

export interface TalosApiOptions extends TalosClientOptions {
  /** A shared client, which its owner closes. By default a new one is created. */
  readonly client?: LazyTalosClient;
}

/** A client that loads gRPC and connects on first use. */
export interface LazyTalosClient {
  readonly client: () => Promise<TalosClient>;
  /** Closes the connection, if it was opened. */
  readonly close: () => void;
}

export function lazyTalosClient(access: TalosAccess, options: TalosApiOptions): LazyTalosClient {
  let opened: Promise<TalosClient> | undefined;
  return {
    client: () =>
      (opened ??= import("./talos-client.js").then(({ talosClient }) =>
        talosClient(access, options),
      )),
    close: () => {
      opened?.then((open) => open.close()).catch(() => undefined);
    },
  };
}
