import { createServer } from "node:https";
import type { IncomingMessage } from "node:http";
import { TLSSocket } from "node:tls";
import { stringify } from "yaml";
import {
  type CertificateAuthority,
  createCertificateAuthority,
  type KeyPair,
} from "../../../../../simulator/pki/certificate-authority";

const hour = 3_600_000;
const validity = {
  notBefore: new Date(Date.now() - hour),
  notAfter: new Date(Date.now() + 24 * hour),
};

export interface ApiRequest {
  readonly method: string;
  /** Path with query. */
  readonly path: string;
  readonly contentType: string | undefined;
  readonly body: unknown;
  /** Common name of the client's certificate. */
  readonly user: string;
}

/** A status and JSON body. `hangUp` closes the connection; `silence` never responds. */
export type ApiResponse =
  | { readonly status: number; readonly body: unknown; readonly headers?: Record<string, string> }
  | "hangUp"
  | "silence";

export interface FakeApiServer {
  readonly url: string;
  readonly kubeconfig: string;
  readonly requests: readonly ApiRequest[];
  /** The Accept header of each request. */
  readonly accepted: readonly string[];
  stop(): void;
}

/** A fake Kubernetes API server on loopback that requires client certificates. */
export async function startApiServer(
  respond: (request: ApiRequest) => ApiResponse,
): Promise<FakeApiServer> {
  const authority = await createCertificateAuthority("kubernetes", validity);
  const names = { dnsNames: ["localhost", "api.localhost"], addresses: ["127.0.0.1"] };
  const pair = await authority.issueServer(names, validity);
  const subject = { commonName: "admin", organizations: ["system:masters"] };
  const client = await authority.issueClient(subject, validity);
  const requests: ApiRequest[] = [];
  const accepted: string[] = [];
  const server = createServer(
    {
      cert: pair.certificate,
      key: pair.privateKey,
      ca: authority.certificate,
      requestCert: true,
      rejectUnauthorized: true,
    },
    (message, response) => {
      void read(message).then((request) => {
        requests.push(request);
        accepted.push(message.headers.accept ?? "");
        const reply = respond(request);
        if (reply === "silence") return;
        if (reply === "hangUp") {
          message.socket.destroy();
          return;
        }
        response.writeHead(reply.status, { "Content-Type": "application/json", ...reply.headers });
        response.end(typeof reply.body === "string" ? reply.body : JSON.stringify(reply.body));
      });
    },
  );
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const address = server.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  const url = `https://127.0.0.1:${String(port)}`;
  return {
    url,
    kubeconfig: kubeconfigFor(url, authority, client),
    requests,
    accepted,
    stop: () => {
      server.closeAllConnections();
      server.close();
    },
  };
}

async function read(message: IncomingMessage): Promise<ApiRequest> {
  const parts: Uint8Array[] = [];
  for await (const part of message) parts.push(part as Uint8Array);
  const text = Buffer.concat(parts).toString("utf8");
  const { socket } = message;
  const user = socket instanceof TLSSocket ? String(socket.getPeerCertificate().subject.CN) : "";
  return {
    method: message.method ?? "",
    path: message.url ?? "",
    contentType: message.headers["content-type"],
    body: text === "" ? undefined : (JSON.parse(text) as unknown),
    user,
  };
}

function kubeconfigFor(server: string, authority: CertificateAuthority, client: KeyPair): string {
  const base64 = (text: string): string => Buffer.from(text).toString("base64");
  return stringify({
    apiVersion: "v1",
    kind: "Config",
    clusters: [
      {
        name: "c",
        cluster: { server, "certificate-authority-data": base64(authority.certificate) },
      },
    ],
    users: [
      {
        name: "admin",
        user: {
          "client-certificate-data": base64(client.certificate),
          "client-key-data": base64(client.privateKey),
        },
      },
    ],
    contexts: [{ name: "admin@c", context: { cluster: "c", user: "admin" } }],
    "current-context": "admin@c",
  });
}

/** A Kubernetes Status object for a failure. */
export function statusBody(code: number, message: string, causes: readonly object[] = []): object {
  const details = causes.length === 0 ? {} : { details: { causes } };
  return { kind: "Status", apiVersion: "v1", status: "Failure", code, message, ...details };
}
