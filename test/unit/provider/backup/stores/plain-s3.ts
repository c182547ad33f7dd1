import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";

/** A store's response to an unsupported header. */
export interface Refusal {
  /** Default: the checksum headers. */
  readonly headers?: RegExp;
  readonly status: number;
  readonly code: string;
  readonly message: (header: string) => string;
}

/** An in-memory, path-style S3 server on loopback that predates the checksum headers. */
export interface PlainS3 {
  readonly endpoint: string;
  readonly objects: ReadonlyMap<string, Buffer>;
  /** Methods of the requests that were refused. */
  readonly refused: readonly string[];
  /** Requests with a body but no valid Content-MD5. */
  readonly unproven: readonly string[];
  close(): Promise<void>;
}

interface S3Request {
  readonly method: string;
  readonly url: URL;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

interface S3Response {
  readonly status: number;
  readonly headers?: Record<string, string>;
  readonly body?: string | Buffer;
}

export async function startPlainS3(refusal: Refusal): Promise<PlainS3> {
  const { headers: unknown = /^x-amz-(?:checksum|sdk-checksum|trailer)/ } = refusal;
  const objects = new Map<string, Buffer>();
  const writeIds = new Map<string, string>();
  const parts = new Map<string, Buffer>();
  const refused: string[] = [];
  const unproven: string[] = [];

  const respond = ({ method, url, headers, body }: S3Request): S3Response => {
    const key = url.pathname;
    const header = Object.keys(headers).find((name) => unknown.test(name));
    if (header !== undefined) {
      refused.push(method);
      const { status, code, message } = refusal;
      return {
        status,
        body: `<Error><Code>${code}</Code><Message>${message(header)}</Message></Error>`,
      };
    }
    const part = url.searchParams.get("partNumber");
    if (method === "PUT") {
      const md5 = createHash("md5").update(body).digest("base64");
      if (headers["content-md5"] !== md5) unproven.push(key);
      if (part !== null) parts.set(part, body);
      else objects.set(key, body);
      if (part === null) writeIds.set(key, String(headers["x-amz-meta-write-mark"]));
      return { status: 200, headers: { etag: `"${md5}"` } };
    }
    if (method === "POST" && url.searchParams.has("uploads")) {
      return {
        status: 200,
        body: "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>",
      };
    }
    if (method === "POST") {
      const inOrder = [...parts].sort(([a], [b]) => Number(a) - Number(b));
      objects.set(key, Buffer.concat(inOrder.map(([, bytes]) => bytes)));
      return {
        status: 200,
        body: "<CompleteMultipartUploadResult><ETag>1</ETag></CompleteMultipartUploadResult>",
      };
    }
    if (method === "DELETE") {
      objects.delete(key);
      return { status: 204 };
    }
    if (url.searchParams.has("uploads"))
      return { status: 200, body: "<ListMultipartUploadsResult/>" };
    if (url.searchParams.has("list-type")) return { status: 200, body: "<ListBucketResult/>" };
    const found = objects.get(key);
    if (found === undefined) {
      return { status: 404, body: "<Error><Code>NoSuchKey</Code></Error>" };
    }
    return {
      status: 200,
      headers: {
        "x-amz-meta-write-mark": writeIds.get(key) ?? "",
        // As Garage does, the checksum of the parts' checksums comes without the number of parts.
        ...(!writeIds.has(key) && { "x-amz-checksum-crc32": "Q3Jj/w==" }),
      },
      body: found,
    };
  };

  const server = createServer((incoming, outgoing) => {
    const chunks: Buffer[] = [];
    incoming.on("data", (chunk: Buffer) => chunks.push(chunk));
    incoming.on("end", () => {
      const { method = "", url = "/", headers } = incoming;
      const request = {
        method,
        url: new URL(url, "http://store"),
        headers,
        body: Buffer.concat(chunks),
      };
      const { status, headers: responseHeaders, body = "" } = respond(request);
      outgoing.writeHead(status, { "content-length": Buffer.byteLength(body), ...responseHeaders });
      outgoing.end(method === "HEAD" ? undefined : body);
    });
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  return {
    endpoint: `http://127.0.0.1:${port.toString()}`,
    objects,
    refused,
    unproven,
    close: async () => {
      server.closeAllConnections();
      server.close();
      await once(server, "close");
    },
  };
}
