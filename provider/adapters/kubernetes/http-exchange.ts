import { type IncomingMessage, request as requestHttp } from "node:http";
import { request as requestHttps } from "node:https";
import type { Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import type { Authentication } from "./authentication";

export interface HttpRequest {
  readonly method: "DELETE" | "GET" | "PATCH" | "POST" | "PUT";
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  /** An empty string sends no body. */
  readonly body: string;
  readonly authentication: Authentication;
  /** Timeout for the complete response. */
  readonly timeoutMs: number;
  /** The rest of a longer response is discarded. */
  readonly maxBytes?: number;
  /** Receives each line of a successful response as it arrives. The returned body is then empty. */
  readonly onLine?: (line: string) => void;
  readonly signal?: AbortSignal;
}

/** A non-2xx response. The message contains no request data. */
export class HttpFailure extends Error {
  declare readonly code: number;
  declare readonly body: string;
  declare readonly headers: IncomingMessage["headers"];

  constructor(code: number, body: string, headers: IncomingMessage["headers"]) {
    super(`HTTP status ${String(code)}`);
    this.name = "HttpFailure";
    this.code = code;
    this.body = body;
    this.headers = headers;
  }
}

/**
 * Sends a request and returns the response body. Rejects with HttpFailure for a non-2xx status, TimeoutError on
 * timeout, and Node's error if the connection fails.
 */
export async function exchange(request: HttpRequest): Promise<string> {
  const timeout = AbortSignal.timeout(request.timeoutMs);
  const signal = request.signal ? AbortSignal.any([timeout, request.signal]) : timeout;
  try {
    const response = await send(request, signal);
    const code = response.statusCode ?? 0;
    const isSuccess = code >= 200 && code < 300;
    if (isSuccess && request.onLine) return await readLines(decompressed(response), request.onLine);
    const body = (await buffer(decompressed(response), request.maxBytes)).toString("utf8");
    if (!response.readableEnded) response.destroy();
    if (isSuccess) return body;
    throw new HttpFailure(code, body, response.headers);
  } catch (error) {
    if (error instanceof HttpFailure) throw error;
    if (timeout.aborted) throw timeout.reason;
    throw withReason(error);
  }
}

async function readLines(stream: Readable, onLine: (line: string) => void): Promise<""> {
  let rest = "";
  for await (const chunk of stream.setEncoding("utf8")) {
    const lines = String(chunk).split("\n");
    lines[0] = rest + (lines[0] ?? "");
    rest = lines.pop() ?? "";
    for (const line of lines) if (line !== "") onLine(line);
  }
  return "";
}

function send(request: HttpRequest, signal: AbortSignal): Promise<IncomingMessage> {
  const { method, url, headers, body, authentication } = request;
  const start = url.startsWith("http:") ? requestHttp : requestHttps;
  return new Promise((resolve, reject) => {
    const sent = start(url, {
      method,
      signal,
      agent: authentication.agent,
      headers: {
        accept: "application/json",
        "accept-encoding": "gzip",
        // Node does not set this header for DELETE.
        ...(body === "" ? {} : { "content-length": String(Buffer.byteLength(body)) }),
        ...headers,
        ...authentication.headers,
      },
    });
    sent.on("response", resolve);
    sent.on("error", reject);
    // Node reports an abort only once the agent has a socket, and a proxy may take any time to provide one.
    signal.addEventListener("abort", () => {
      reject(signal.reason as Error);
    });
    sent.end(body === "" ? undefined : body);
  });
}

/** The function of node:stream/consumers makes two more copies. */
async function buffer(stream: Readable, maxBytes = Infinity): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > maxBytes) break;
  }
  return Buffer.concat(chunks);
}

function decompressed(response: IncomingMessage): Readable {
  if (response.headers["content-encoding"] !== "gzip") return response;
  const plain = createGunzip();
  response.on("error", (error) => plain.destroy(error));
  return response.pipe(plain);
}

/**
 * For a host with several addresses, Node throws an AggregateError without a message. For a truncated response, its
 * message is only "aborted".
 */
function withReason(error: unknown): unknown {
  if (error instanceof AggregateError && error.message === "") return error.errors[0];
  if (!(error instanceof Error) || error.message !== "aborted") return error;
  return new Error("the response was truncated (ECONNRESET)", { cause: error });
}
