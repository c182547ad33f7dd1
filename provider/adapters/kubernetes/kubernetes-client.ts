import { proxyForUrl } from "../system/proxies";
import { renewable, type RequestLimiter, unlimited } from "../../ports/requests";
import { type Authentication, authentication } from "./authentication";
import { exchange, HttpFailure, type HttpRequest } from "./http-exchange";
import { parseKubeconfig } from "./kubeconfig";

export interface KubernetesClientOptions {
  /** Overrides the kubeconfig's server URL, for example with a tunnel. */
  readonly server?: string | undefined;
  /** Timeout of one request, 10000 by default. */
  readonly callTimeoutMs?: number;
  /** Limits concurrency. A request's timeout starts when it leaves the queue. Unlimited by default. */
  readonly limiter?: RequestLimiter;
  /** Reloads the kubeconfig, for a run that outlives its credentials. Returns undefined if it is unusable. */
  readonly renew?: (() => Promise<string | undefined>) | undefined;
  /** Environment variables, for HTTPS_PROXY and NO_PROXY. Empty by default. */
  readonly variables?: Readonly<Record<string, string>>;
}

export interface KubernetesWrite {
  readonly method: "DELETE" | "PATCH" | "POST" | "PUT";
  readonly path: string;
  readonly contentType:
    "application/json" | "application/strategic-merge-patch+json" | "application/apply-patch+yaml";
  readonly body: object;
  /** The user to impersonate. */
  readonly user?: string | undefined;
}

export interface WatchEvent {
  readonly type: "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK" | "ERROR";
  readonly object: object;
}

export interface WatchRequest {
  /** With a query. */
  readonly path: string;
  /** When the server is to end the watch. */
  readonly seconds: number;
  /** An error that it throws ends the watch. */
  readonly onEvent: (event: WatchEvent) => void;
  readonly signal: AbortSignal;
}

type ReadLimits = Partial<Pick<HttpRequest, "timeoutMs" | "maxBytes">>;

/** Requests to one API server. They reject with HttpFailure for an error status, or with Node's connection error. */
export interface KubernetesClient {
  /** `path` includes the query. Returns the parsed JSON. */
  readonly get: (path: string, accept?: string) => Promise<unknown>;
  readonly getText: (path: string, limits?: ReadLimits) => Promise<string>;
  /** A request with a body but no side effects, so it can be retried. A JSON POST by default. Returns parsed JSON. */
  readonly query: (
    request: Pick<KubernetesWrite, "path" | "body"> & Partial<KubernetesWrite>,
  ) => Promise<unknown>;
  /**
   * Sends a write once, on a new connection, so that a stale connection cannot leave its outcome in doubt. Returns the
   * response body.
   */
  readonly write: (write: KubernetesWrite) => Promise<string>;
  /** Resolves when the server ends the watch. Times out if that is overdue by the timeout of a request. */
  readonly watch: (request: WatchRequest) => Promise<void>;
}

/** Does not connect yet. Throws PortError if the kubeconfig is unusable, without quoting it. */
export function kubernetesClient(
  kubeconfig: string,
  options: KubernetesClientOptions,
): KubernetesClient {
  const { callTimeoutMs: timeoutMs = 10_000, limiter = unlimited, renew } = options;
  const onServer = renewable(serverAccess(kubeconfig, options), {
    isRefused,
    renew:
      renew &&
      (async () => {
        const renewed = await renew();
        return renewed === undefined ? undefined : serverAccess(renewed, options);
      }),
  });
  const send = ({ path, connection, ...request }: OutgoingRequest): Promise<string> =>
    onServer(({ server, authenticate }) =>
      limiter(async () => {
        const attempt = (used: Authentication): Promise<string> =>
          exchange({ timeoutMs, ...request, url: server + path, authentication: used });
        const first = await authenticate(connection);
        try {
          return await attempt(first);
        } catch (error) {
          if (first.discard === undefined || !isRefused(error)) throw error;
          first.discard();
          return attempt(await authenticate(connection));
        }
      }),
    );
  const read = (path: string, accept: string, limits?: ReadLimits): Promise<string> =>
    send({ method: "GET", path, headers: { accept }, body: "", connection: "kept", ...limits });
  const sendBody = (
    { contentType, body, user, ...request }: KubernetesWrite,
    connection: OutgoingRequest["connection"],
  ): Promise<string> =>
    send({
      ...request,
      headers: { "content-type": contentType, ...(user && { "Impersonate-User": user }) },
      body: JSON.stringify(body),
      connection,
    });
  return {
    get: async (path, accept = "application/json") => jsonOf(await read(path, accept)),
    getText: (path, limits) => read(path, "text/plain, */*", limits),
    query: async (request) =>
      jsonOf(
        await sendBody({ method: "POST", contentType: "application/json", ...request }, "kept"),
      ),
    write: (request) => sendBody(request, "single"),
    watch: async ({ path, seconds, onEvent, signal }) => {
      await send({
        ...{ method: "GET", headers: {}, body: "", connection: "kept", signal },
        path: `${path}&timeoutSeconds=${seconds}`,
        timeoutMs: seconds * 1_000 + timeoutMs,
        onLine: (line) => onEvent(jsonOf(line) as WatchEvent),
      });
    },
  };
}

const jsonOf = (text: string): unknown => JSON.parse(text);

interface OutgoingRequest extends Omit<HttpRequest, "url" | "authentication" | "timeoutMs"> {
  readonly timeoutMs?: number;
  readonly path: string;
  readonly connection: "kept" | "single";
}

function serverAccess(kubeconfig: string, options: KubernetesClientOptions) {
  const access = parseKubeconfig(kubeconfig);
  const server = (options.server ?? access.server).replace(/\/$/, "");
  const proxy = URL.canParse(server)
    ? proxyForUrl(new URL(server), options.variables)?.href
    : undefined;
  return { server, authenticate: authentication(kubeconfig, { ...access, proxy }) };
}

/** 403 is excluded: new credentials for the same role would be denied too. */
function isRefused(error: unknown): boolean {
  if (error instanceof HttpFailure) return error.code === 401;
  return error instanceof Error && /certificate|ssl alert/i.test(error.message);
}

interface List<Item> {
  /** Go may serialize an empty list as null. */
  readonly items?: readonly Item[] | null;
  readonly metadata?: { readonly continue?: string; readonly resourceVersion?: string };
}

export interface ListOptions<Item, Result> {
  /** Such as `spec.nodeName=worker-1`. */
  readonly fieldSelector?: string;
  readonly accept?: string;
  /** Objects per request. The default is the same as kubectl's. */
  readonly limit?: number | undefined;
  /** Applied as each page arrives, so that only one page of full objects is in memory. */
  readonly convert?: (item: Item) => Result;
  /** Its resource version is that of the whole list. */
  readonly onFirstPage?: (page: List<Item>) => void;
}

/** Lists all objects, following pagination. `path` must have no query. */
export async function listAll<Item, Result = Item>(
  { get }: Pick<KubernetesClient, "get">,
  path: string,
  { fieldSelector, accept, convert, onFirstPage, limit = 500 }: ListOptions<Item, Result> = {},
): Promise<Result[]> {
  const items: Result[] = [];
  let next: string | undefined;
  do {
    const query = new URLSearchParams({ limit: String(limit) });
    if (fieldSelector !== undefined) query.set("fieldSelector", fieldSelector);
    if (next !== undefined) query.set("continue", next);
    const page = (await get(`${path}?${query.toString()}`, accept)) as List<Item>;
    if (next === undefined) onFirstPage?.(page);
    // No spread: a server that ignores `limit` can return more items than a call accepts as arguments.
    for (const item of page.items ?? [])
      items.push(convert ? convert(item) : (item as unknown as Result));
    next = page.metadata?.continue;
  } while (next !== undefined && next !== "");
  return items;
}

/** The field selector for one object. */
export function nameSelector(name: string): string {
  return `metadata.name=${name.replace(/[\\,=]/g, "\\$&")}`;
}
