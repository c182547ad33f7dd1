import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type ServerResponse,
} from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { AddressInfo } from "node:net";
import { createCertificateAuthority } from "../../../../../simulator/pki/certificate-authority";

/** Returns the fake server's response to a request. */
export type Responder = (request: {
  readonly method: string;
  readonly path: string;
  readonly headers: IncomingMessage["headers"];
}) =>
  | { status: number; headers?: Record<string, string | undefined>; body?: string }
  | "silence"
  | "stall"
  | "break";

export interface FakeWeb {
  /** `127.0.0.1:<port>`. */
  readonly host: string;
  /** `METHOD /path?query`, in order. */
  readonly requests: readonly string[];
}

/** Runs `work` with a fake HTTP server. */
export async function withWeb<T>(
  respond: Responder,
  work: (web: FakeWeb) => Promise<T>,
): Promise<T> {
  const requests: string[] = [];
  const server = createServer(listener(respond, requests));
  return serve(server, (host) => work({ host, requests }));
}

/** Runs `work` with a fake HTTPS server whose certificate is untrusted. */
export async function withUntrustedWeb<T>(work: (web: FakeWeb) => Promise<T>): Promise<T> {
  const validity = { notBefore: new Date("2026-01-01"), notAfter: new Date("2046-01-01") };
  const authority = await createCertificateAuthority("stranger", validity);
  const names = { dnsNames: ["localhost"], addresses: ["127.0.0.1"] };
  const { certificate, privateKey } = await authority.issueServer(names, validity);
  const requests: string[] = [];
  const server = createSecureServer(
    { cert: certificate, key: privateKey },
    listener(() => ({ status: 200 }), requests),
  );
  return serve(server, (host) => work({ host, requests }));
}

function listener(respond: Responder, requests: string[]): RequestListener {
  return (request: IncomingMessage, response: ServerResponse) => {
    const method = request.method ?? "";
    const path = request.url ?? "";
    requests.push(`${method} ${path}`);
    const reply = respond({ method, path, headers: request.headers });
    if (reply === "silence") return;
    if (reply === "stall") {
      response.writeHead(200).write("part");
      return;
    }
    if (reply === "break") {
      request.socket.destroy();
      return;
    }
    response.writeHead(reply.status, reply.headers).end(reply.body);
  };
}

async function serve<T>(
  server: ReturnType<typeof createServer>,
  work: (host: string) => Promise<T>,
): Promise<T> {
  await new Promise<void>((resolve) => {
    server.listen(0, "127.0.0.1", resolve);
  });
  try {
    return await work(`127.0.0.1:${(server.address() as AddressInfo).port}`);
  } finally {
    server.closeAllConnections();
    server.close();
  }
}

/** A clock that records sleeps instead of waiting. */
export function recordingClock(): {
  readonly slept: number[];
  sleep: (ms: number) => Promise<void>;
} {
  const slept: number[] = [];
  return {
    slept,
    sleep: (ms) => {
      slept.push(ms);
      return Promise.resolve();
    },
  };
}
