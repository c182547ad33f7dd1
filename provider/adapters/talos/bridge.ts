import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { pipeline } from "node:stream";
import { messageOf } from "../../errors/message-of";
import { connectThrough } from "../system/proxies";
import type { Endpoint } from "./talosconfig";

/** The address to connect to: the endpoint itself, or a bridge through a proxy. */
export interface Route extends Endpoint {
  /** The error of the last proxy connection. Undefined if it succeeded or there is no proxy. */
  readonly problem: () => string | undefined;
  readonly close: () => void;
}

/**
 * Accepts connections on loopback and forwards them through a proxy. grpc-js only supports http:// proxies, logs
 * their failures, and does not accept an existing socket.
 */
export async function openBridge(
  proxy: URL,
  endpoint: Endpoint,
  timeoutMs: number,
): Promise<Route> {
  let problem: string | undefined;
  const sockets = new Set<Socket>();
  const server = createServer((client) => {
    sockets.add(client);
    client.once("close", () => sockets.delete(client)).on("error", () => undefined);
    connectThrough(proxy, endpoint, timeoutMs).then(
      (upstream) => {
        problem = undefined;
        pipeline(client, upstream, client, () => undefined);
      },
      (error: unknown) => {
        problem = messageOf(error);
        client.destroy();
      },
    );
  });
  server.listen(0, "127.0.0.1").unref();
  await once(server, "listening");
  return {
    text: endpoint.text,
    host: "127.0.0.1",
    port: (server.address() as AddressInfo).port,
    problem: () => problem,
    close: () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
