import { createServer } from "node:http";
import type { Socket } from "node:net";
import type { SimulatedClock } from "../cluster/clocks";
import { type KubernetesApi, openGate } from "./kubernetes-api";

/**
 * An HTTP proxy on loopback that stands in for the nodes' network. It hands each CONNECT to the simulated API server
 * with that address, and opens no connection of its own.
 */
export async function openNodeProxy(
  route: NonNullable<KubernetesApi["route"]>,
  clock: SimulatedClock,
): Promise<{ readonly url: string; close(): void }> {
  const server = createServer((_request, response) => void response.writeHead(405).end());
  server.on("connect", ({ url = "" }, socket: Socket) => {
    socket.on("error", () => socket.destroy());
    const accept = route(url);
    if (accept === undefined) {
      socket.end("HTTP/1.1 502 Bad Gateway\r\n\r\n");
      return;
    }
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    accept(socket);
  });
  const gate = await openGate(server, clock);
  return { url: `http://127.0.0.1:${gate.port}`, close: () => gate.shut() };
}
