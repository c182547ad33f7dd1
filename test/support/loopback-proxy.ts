import { createServer } from "node:http";
import { connect, createServer as createTcpServer, type Server, type Socket } from "node:net";

export interface LoopbackProxy {
  readonly url: string;
  /** Requested targets in order, each with the credentials that came along. */
  readonly requests: readonly string[];
  stop(): void;
}

/** A test proxy. It connects every request to this port on loopback, whatever the target. */
export async function startLoopbackProxy(port: number): Promise<LoopbackProxy> {
  const requests: string[] = [];
  const sockets = new Set<Socket>();
  const server = createServer();
  server.on("connect", ({ url = "", headers }, client: Socket, head: Buffer) => {
    const [, credential = ""] = (headers["proxy-authorization"] ?? "").split(" ");
    requests.push([url, Buffer.from(credential, "base64").toString()].join(" ").trim());
    const upstream = connect(port, "127.0.0.1", () => {
      client.write("HTTP/1.1 200 Connection established\r\n\r\n");
      upstream.write(head);
      client.pipe(upstream).pipe(client);
    });
    for (const socket of [client, upstream]) {
      sockets.add(socket);
      socket.on("error", () => undefined);
    }
  });
  return listening(server, { scheme: "http", requests, sockets });
}

/** The same as a SOCKS 5 proxy, such as `ssh -D`. It hangs up on HTTP (RFC 1928). */
export async function startLoopbackSocks(port: number): Promise<LoopbackProxy> {
  const requests: string[] = [];
  const sockets = new Set<Socket>();
  const server = createTcpServer((client) => {
    sockets.add(client);
    client.on("error", () => undefined);
    client.once("data", (hello) => {
      if (hello[0] !== 5) return void client.destroy();
      client.write(Buffer.from([5, 0]));
      client.once("data", (request: Buffer) => {
        // A name follows its length.
        const name = request[3] === 3 ? request.subarray(5, -2).toString() : "an address";
        requests.push(`${name}:${String(request.readUInt16BE(request.length - 2))}`);
        const upstream = connect(port, "127.0.0.1", () => {
          client.write(Buffer.from([5, 0, 0, 1, 0, 0, 0, 0, 0, 0]));
          client.pipe(upstream).pipe(client);
        });
        sockets.add(upstream);
        upstream.on("error", () => undefined);
      });
    });
  });
  return listening(server, { scheme: "socks5", requests, sockets });
}

/** A proxy that accepts connections and never responds. */
export async function startHangingProxy(scheme: "http" | "socks5"): Promise<LoopbackProxy> {
  const sockets = new Set<Socket>();
  const server = createTcpServer((client) => {
    sockets.add(client);
    client.on("error", () => undefined);
  });
  return listening(server, { scheme, requests: [], sockets });
}

async function listening(
  server: Server,
  { scheme, requests, sockets }: { scheme: string; requests: string[]; sockets: Set<Socket> },
): Promise<LoopbackProxy> {
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  const own = typeof address === "object" && address !== null ? address.port : 0;
  return {
    url: `${scheme}://127.0.0.1:${String(own)}`,
    requests,
    stop: () => {
      for (const socket of sockets) socket.destroy();
      server.close();
    },
  };
}
