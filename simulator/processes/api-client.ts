import { Agent, request, type RequestOptions } from "node:https";
import type { SimulatedClock } from "../cluster/clocks";
import { isJsonObject } from "../cluster/json";
import type { KubernetesObject } from "../cluster/object-store";

export interface ApiResponse {
  readonly code: number;
  readonly body: unknown;
}

interface ApiRequest {
  readonly method: "DELETE" | "GET" | "PATCH" | "POST";
  readonly path: string;
  readonly body?: object;
  /** Default `application/json`. */
  readonly contentType?: string;
}

/** A minimal client for a real API server. */
export interface ApiClient {
  /** Rejects if the server does not respond. */
  send(request: ApiRequest): Promise<ApiResponse>;
  /** Reports each event of a watch. Resolves when the watch ends for any reason. */
  watch(path: string, onEvent: (event: unknown) => void): Promise<void>;
  readonly close: () => void;
}

/** The API server's URL and the client's PEM credentials. */
interface ApiAccess {
  readonly server: string;
  readonly authority: string;
  readonly certificate: string;
  readonly privateKey: string;
}

const callMs = 10_000;

export function apiClient({ server, authority, certificate, privateKey }: ApiAccess): ApiClient {
  const agent = new Agent({ keepAlive: true, maxSockets: 4 });
  const watches = new Agent({ keepAlive: false });
  const access: RequestOptions = { ca: authority, cert: certificate, key: privateKey };
  return {
    send: ({ method, path, body, contentType = "application/json" }) =>
      new Promise((resolve, reject) => {
        const text = body === undefined ? "" : JSON.stringify(body);
        const headers = {
          "content-type": contentType,
          accept: "application/json",
          // Node.js does not set Content-Length for a DELETE body by itself.
          "content-length": Buffer.byteLength(text),
        };
        const options = { ...access, agent, method, headers, timeout: callMs };
        const sent = request(`${server}${path}`, options, (response) => {
          let received = "";
          response.setEncoding("utf8").on("data", (part: string) => (received += part));
          response.on("error", reject);
          response.on("end", () => {
            resolve({ code: response.statusCode ?? 0, body: jsonOf(received) });
          });
        });
        sent.on("timeout", () => sent.destroy(new Error("request timed out")));
        sent.on("error", reject);
        sent.end(text);
      }),
    watch: (path, onEvent) =>
      new Promise((resolve) => {
        const sent = request(`${server}${path}`, { ...access, agent: watches }, (response) => {
          let rest = "";
          response.setEncoding("utf8").on("data", (part: string) => {
            const lines = `${rest}${part}`.split("\n");
            rest = lines.pop() ?? "";
            for (const line of lines) onEvent(jsonOf(line));
          });
          response.on("error", () => undefined);
          response.on("close", resolve);
        });
        sent.on("error", () => {
          resolve();
        });
        sent.end();
      }),
    close: () => {
      agent.destroy();
      watches.destroy();
    },
  };
}

function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return { message: text };
  }
}

interface KindEvent {
  readonly type: string;
  readonly object: KubernetesObject;
}

const retryMs = 100;

/** Lists and watches a collection, reconnecting after errors. Returns a stop function. */
export function watchKind(
  { api, clock }: { readonly api: ApiClient; readonly clock: SimulatedClock },
  path: string,
  onEvent: (event: KindEvent) => void,
): () => void {
  let isStopped = false;
  const present = new Map<string, KubernetesObject>();
  const emit = (event: KindEvent): void => {
    const id = event.object.metadata.uid ?? "";
    if (event.type === "DELETED") present.delete(id);
    else present.set(id, event.object);
    if (!isStopped) onEvent(event);
  };
  const follow = async (): Promise<void> => {
    while (!isStopped) {
      try {
        const { items, version } = await list(api, path);
        const uids = new Set(items.map(({ metadata }) => metadata.uid));
        const gone = [...present.values()].filter(({ metadata }) => !uids.has(metadata.uid));
        for (const object of gone) emit({ type: "DELETED", object });
        for (const object of items) emit({ type: "ADDED", object });
        await api.watch(`${path}?watch=true&resourceVersion=${version}`, (line) => {
          const event = eventIn(line);
          if (event !== undefined) emit(event);
        });
      } catch {
        // The API server is unavailable. Retry.
      }
      await new Promise<void>((resolve) => clock.after(retryMs, resolve));
    }
  };
  void follow();
  return () => {
    isStopped = true;
  };
}

async function list(api: Pick<ApiClient, "send">, path: string) {
  const { code, body } = await api.send({ method: "GET", path });
  if (code !== 200 || !isJsonObject(body)) throw new Error(`${path}: ${String(code)}`);
  const { items, metadata } = body as {
    readonly items: readonly KubernetesObject[];
    readonly metadata: { readonly resourceVersion: string };
  };
  return { items, version: metadata.resourceVersion };
}

/** Ignores errors and bookmarks. */
function eventIn(line: unknown): KindEvent | undefined {
  if (!isJsonObject(line) || line.type === "ERROR" || line.type === "BOOKMARK") return undefined;
  return isJsonObject(line.object) ? (line as unknown as KindEvent) : undefined;
}
