import {
  createServer,
  type IncomingMessage,
  request as send,
  type ServerResponse,
} from "node:http";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { s3Limits } from "../../../../../provider/backup/stores/open-bucket";

/**
 * Limits that give up on an unresponsive store quickly. On a busy machine a healthy store can take up to a second,
 * which must not count as a timeout.
 */
export const shortLimits = {
  ...s3Limits,
  connectMs: 10_000,
  idleMs: 10_000,
  responseMs: 60_000,
  attempts: 1,
};

/** A fault to inject into a request. */
export type ProxyFault =
  | { readonly kind: "answer"; readonly status: number; readonly body: string }
  /** The request never gets a response. */
  | { readonly kind: "silence" }
  /** The request is executed, but its response is lost. */
  | { readonly kind: "lost" }
  /** The connection closes after this many bytes of the response body. */
  | { readonly kind: "cut"; readonly after: number }
  /** The response stalls after this many bytes of the body, and the connection stays open. */
  | { readonly kind: "stuck"; readonly after: number };

export interface SeenRequest {
  readonly method: string;
  /** Path and query. */
  readonly url: string;
  readonly headers: IncomingMessage["headers"];
}

/** A proxy that injects faults into selected requests. */
export interface FaultProxy {
  readonly endpoint: string;
  readonly seen: readonly SeenRequest[];
  close(): Promise<void>;
}

export async function startFaultProxy(
  target: { readonly endpoint: string },
  faultFor: (request: SeenRequest) => ProxyFault | undefined,
): Promise<FaultProxy> {
  const seen: SeenRequest[] = [];
  const server = createServer((incoming, outgoing) => {
    const { method = "", url = "", headers } = incoming;
    const request = { method, url, headers };
    seen.push(request);
    const fault = faultFor(request);
    if (fault?.kind === "silence") return;
    if (fault?.kind === "answer") {
      incoming.resume().on("end", () => {
        outgoing.writeHead(fault.status, { "content-type": "application/xml" }).end(fault.body);
      });
      return;
    }
    forward({ incoming, outgoing, target: target.endpoint, fault });
  });
  // A test that fails before closing the proxy must not keep the process alive.
  server.unref();
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  return {
    endpoint: `http://127.0.0.1:${port.toString()}`,
    seen,
    close: async () => {
      server.closeAllConnections();
      server.close();
      await once(server, "close");
    },
  };
}

/** An S3 error response. */
export function s3Error(status: number, code: string, message = "no"): ProxyFault {
  const body = `<?xml version="1.0"?><Error><Code>${code}</Code><Message>${message}</Message></Error>`;
  return { kind: "answer", status, body };
}

function forward(exchange: {
  readonly incoming: IncomingMessage;
  readonly outgoing: ServerResponse;
  readonly target: string;
  readonly fault: Exclude<ProxyFault, { kind: "silence" | "answer" }> | undefined;
}): void {
  const { incoming, outgoing, target, fault } = exchange;
  const { method, url, headers } = incoming;
  const passed = send(`${target}${url ?? ""}`, { method, headers }, (response) => {
    if (fault?.kind === "lost") {
      response.resume().on("end", () => outgoing.destroy());
      return;
    }
    outgoing.writeHead(response.statusCode ?? 0, response.headers);
    let left = fault?.after ?? Number.POSITIVE_INFINITY;
    response.on("data", (chunk: Buffer) => {
      outgoing.write(chunk.subarray(0, left));
      left = Math.max(0, left - chunk.length);
      if (left === 0 && fault?.kind === "cut") setImmediate(() => outgoing.destroy());
    });
    response.on("end", () => {
      if (fault === undefined) outgoing.end();
    });
  });
  passed.on("error", () => outgoing.destroy());
  incoming.pipe(passed);
}
