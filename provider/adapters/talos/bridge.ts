import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { pipeline } from "node:stream";
import { connectThrough } from "../system/proxies";
import type { Endpoint } from "./talosconfig";

/** Leads from this machine to one endpoint. */
interface Bridge extends Endpoint {
  /** Why the proxy led nowhere last; undefined where it did. */
  readonly problem: () => string | undefined;
  readonly close: () => void;
}

/**
 * Takes connections on loopback and passes them on through a proxy. gRPC for Node.js knows http:// proxies alone,
 * prints what fails there, and takes no socket of ours.
 */
export async function openBridge(
  proxy: URL,
  endpoint: Endpoint,
  timeoutMs: number,
): Promise<Bridge> {
  let problem: string | undefined;
  const sockets = new Set<Socket>();
  const server = createServer((client) => {
    sockets.add(client);
    client.once("close", () => sockets.delete(client)).on("error", () => undefined);
    connectThrough(proxy, endpoint, timeoutMs).then(
      (far) => {
        problem = undefined;
        pipeline(client, far, client, () => undefined);
      },
      (error: unknown) => {
        problem = error instanceof Error ? error.message : String(error);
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
