import { Agent, request, type RequestOptions } from "node:https";
import type { SimulatedClock } from "../cluster/clocks";
import { isJsonObject } from "../cluster/json";
import type { KubernetesObject } from "../cluster/object-store";

export interface ApiAnswer {
  readonly code: number;
  readonly body: unknown;
}

interface ApiQuestion {
  readonly method: "DELETE" | "GET" | "PATCH" | "POST";
  readonly path: string;
  readonly body?: object;
  /** Default `application/json`. */
  readonly contentType?: string;
}

/** An API server as its own components ask it. */
export interface ApiClient {
  /** Rejects where it does not answer. */
  send(question: ApiQuestion): Promise<ApiAnswer>;
  /** Gives each line of a watch; resolves when the watch has ended, however it did. */
  watch(path: string, onEvent: (event: unknown) => void): Promise<void>;
  readonly close: () => void;
}

/** Who asks the API server, as texts in PEM, and where it is. */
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
          // Node says the length of a DELETE's body only when it is told to.
          "content-length": Buffer.byteLength(text),
        };
        const options = { ...access, agent, method, headers, timeout: callMs };
        const sent = request(`${server}${path}`, options, (response) => {
          let told = "";
          response.setEncoding("utf8").on("data", (part: string) => (told += part));
          response.on("error", reject);
          response.on("end", () => {
            resolve({ code: response.statusCode ?? 0, body: jsonOf(told) });
          });
        });
        sent.on("timeout", () => sent.destroy(new Error("no answer in time")));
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

/** Tells every object of a collection and each change, also after a break. Gives the way to stop. */
export function watchKind(
  { api, clock }: { readonly api: ApiClient; readonly clock: SimulatedClock },
  path: string,
  onEvent: (event: KindEvent) => void,
): () => void {
  let isOver = false;
  const present = new Map<string, KubernetesObject>();
  const tell = (event: KindEvent): void => {
    const id = event.object.metadata.uid ?? "";
    if (event.type === "DELETED") present.delete(id);
    else present.set(id, event.object);
    if (!isOver) onEvent(event);
  };
  const follow = async (): Promise<void> => {
    while (!isOver) {
      try {
        const { items, version } = await list(api, path);
        const uids = new Set(items.map(({ metadata }) => metadata.uid));
        const gone = [...present.values()].filter(({ metadata }) => !uids.has(metadata.uid));
        for (const object of gone) tell({ type: "DELETED", object });
        for (const object of items) tell({ type: "ADDED", object });
        await api.watch(`${path}?watch=true&resourceVersion=${version}`, (line) => {
          const event = eventIn(line);
          if (event !== undefined) tell(event);
        });
      } catch {
        // The API server is away: it is asked again.
      }
      await new Promise<void>((resolve) => clock.after(retryMs, resolve));
    }
  };
  void follow();
  return () => {
    isOver = true;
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

/** An error ends the watch and is no event of an object. */
function eventIn(line: unknown): KindEvent | undefined {
  if (!isJsonObject(line) || line.type === "ERROR" || line.type === "BOOKMARK") return undefined;
  return isJsonObject(line.object) ? (line as unknown as KindEvent) : undefined;
}
