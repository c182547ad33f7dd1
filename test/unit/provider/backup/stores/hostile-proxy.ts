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
 * Limits under which a silent store is given up soon. A busy machine keeps a good one waiting for
 * up to a second, which must not pass for silence.
 */
export const impatient = {
  ...s3Limits,
  connectMs: 10_000,
  idleMs: 10_000,
  answerMs: 60_000,
  attempts: 1,
};

/** What becomes of a request instead of its way to the server and back. */
export type Degradation =
  | { readonly kind: "answer"; readonly status: number; readonly body: string }
  /** It is never answered. */
  | { readonly kind: "silence" }
  /** It is done, and its answer is lost. */
  | { readonly kind: "lost" }
  /** Its answer ends after so many bytes of the body. */
  | { readonly kind: "cut"; readonly after: number }
  /** Its answer stops after so many bytes of the body, and the connection stays. */
  | { readonly kind: "stuck"; readonly after: number };

export interface SeenRequest {
  readonly method: string;
  /** Path and query. */
  readonly url: string;
  readonly headers: IncomingMessage["headers"];
}

/** A server that stands before another, or before none, and does ill to some requests. */
export interface HostileProxy {
  readonly endpoint: string;
  readonly seen: readonly SeenRequest[];
  close(): Promise<void>;
}

export async function startHostileProxy(
  target: { readonly endpoint: string },
  degradationOf: (request: SeenRequest) => Degradation | undefined,
): Promise<HostileProxy> {
  const seen: SeenRequest[] = [];
  const server = createServer((incoming, outgoing) => {
    const { method = "", url = "", headers } = incoming;
    const request = { method, url, headers };
    seen.push(request);
    const degradation = degradationOf(request);
    if (degradation?.kind === "silence") return;
    if (degradation?.kind === "answer") {
      incoming.resume().on("end", () => {
        outgoing
          .writeHead(degradation.status, { "content-type": "application/xml" })
          .end(degradation.body);
      });
      return;
    }
    forward({ incoming, outgoing, target: target.endpoint, degradation });
  });
  // A test that fails before it closes this keeps no process alive.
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

/** An error as S3 tells it. */
export function s3Error(status: number, code: string, message = "no"): Degradation {
  const body = `<?xml version="1.0"?><Error><Code>${code}</Code><Message>${message}</Message></Error>`;
  return { kind: "answer", status, body };
}

function forward(way: {
  readonly incoming: IncomingMessage;
  readonly outgoing: ServerResponse;
  readonly target: string;
  readonly degradation: Exclude<Degradation, { kind: "silence" | "answer" }> | undefined;
}): void {
  const { incoming, outgoing, target, degradation } = way;
  const { method, url, headers } = incoming;
  const passed = send(`${target}${url ?? ""}`, { method, headers }, (answer) => {
    if (degradation?.kind === "lost") {
      answer.resume().on("end", () => outgoing.destroy());
      return;
    }
    outgoing.writeHead(answer.statusCode ?? 0, answer.headers);
    let left = degradation?.after ?? Number.POSITIVE_INFINITY;
    answer.on("data", (piece: Buffer) => {
      outgoing.write(piece.subarray(0, left));
      left = Math.max(0, left - piece.length);
      if (left === 0 && degradation?.kind === "cut") setImmediate(() => outgoing.destroy());
    });
    answer.on("end", () => {
      if (degradation === undefined) outgoing.end();
    });
  });
  passed.on("error", () => outgoing.destroy());
  incoming.pipe(passed);
}
