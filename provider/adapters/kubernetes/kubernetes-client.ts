import { proxyFor } from "../system/proxies";
import { renewable, type RequestLimiter } from "../../ports/requests";
import { type Authenticate, authentication } from "./authentication";
import { exchange, HttpFailure, type HttpRequest } from "./http-exchange";
import { parseKubeconfig } from "./kubeconfig";

export interface KubernetesClientOptions {
  /** Server URL in place of the kubeconfig's own. */
  readonly server: string | undefined;
  /** Longest time of one request, in milliseconds. */
  readonly callTimeoutMs: number;
  /** Every request waits here for its turn; its time begins after that. */
  readonly limiter: RequestLimiter;
  /**
   * Reads the kubeconfig again, for a run that outlives it; undefined where it leads nowhere. By default the first
   * one is all there is.
   */
  readonly renew?: (() => Promise<string | undefined>) | undefined;
  /** Of the environment, where HTTPS_PROXY and NO_PROXY are looked for; none by default. */
  readonly variables?: Readonly<Record<string, string>>;
}

export interface KubernetesWrite {
  readonly method: "DELETE" | "PATCH" | "POST" | "PUT";
  readonly path: string;
  readonly contentType:
    "application/json" | "application/strategic-merge-patch+json" | "application/apply-patch+yaml";
  readonly body: object;
}

/**
 * Requests to one API server. All reject with HttpFailure for a refusal, and with what Node tells of a broken
 * connection.
 */
export interface KubernetesClient {
  /** GET of a path with its query; gives the JSON. */
  readonly get: (path: string, accept?: string) => Promise<unknown>;
  readonly getText: (path: string) => Promise<string>;
  /** A question with a body, which changes nothing and may be sent again: by default a POST of JSON. Gives the JSON. */
  readonly ask: (
    question: Pick<KubernetesWrite, "path" | "body"> & Partial<KubernetesWrite>,
  ) => Promise<unknown>;
  /**
   * Sends a change once, on a connection of its own: what becomes of it must never be in doubt because of an older
   * one. Gives the body as text.
   */
  readonly write: (write: KubernetesWrite) => Promise<string>;
}

/** Opens nothing yet. Throws PortError where the kubeconfig cannot be used; its words are never quoted. */
export function kubernetesClient(
  kubeconfig: string,
  options: KubernetesClientOptions,
): KubernetesClient {
  const { callTimeoutMs: timeoutMs, limiter, renew } = options;
  const onServer = renewable(wayTo(kubeconfig, options), {
    isRefused,
    renew:
      renew &&
      (async () => {
        const renewed = await renew();
        return renewed === undefined ? undefined : wayTo(renewed, options);
      }),
  });
  const send = ({ path, connection, ...request }: Sending): Promise<string> =>
    onServer(({ server, authenticate }) =>
      limiter(async () =>
        exchange({
          ...request,
          url: server + path,
          authentication: await authenticate(connection),
          timeoutMs,
        }),
      ),
    );
  const read = (path: string, accept: string): Promise<string> =>
    send({ method: "GET", path, headers: { accept }, body: "", connection: "kept" });
  return {
    get: async (path, accept = "application/json") => jsonOf(await read(path, accept)),
    getText: (path) => read(path, "text/plain"),
    ask: async ({ path, body, method = "POST", contentType = "application/json" }) =>
      jsonOf(
        await send({
          method,
          path,
          headers: { "content-type": contentType },
          body: JSON.stringify(body),
          connection: "kept",
        }),
      ),
    write: ({ method, path, contentType, body }) =>
      send({
        method,
        path,
        headers: { "content-type": contentType },
        body: JSON.stringify(body),
        connection: "single",
      }),
  };
}

const jsonOf = (text: string): unknown => JSON.parse(text);

interface Sending extends Pick<HttpRequest, "method" | "headers" | "body"> {
  readonly path: string;
  readonly connection: "kept" | "single";
}

interface Way {
  readonly server: string;
  readonly authenticate: Authenticate;
}

function wayTo(kubeconfig: string, options: KubernetesClientOptions): Way {
  const access = parseKubeconfig(kubeconfig);
  const server = (options.server ?? access.server).replace(/\/$/, "");
  const proxy = proxyTo(server, options);
  return { server, authenticate: authentication(kubeconfig, { ...access, proxy }) };
}

/** What a role may not do is 403, and no new credential of the same role would change that. */
function isRefused(error: unknown): boolean {
  if (error instanceof HttpFailure) return error.code === 401;
  return error instanceof Error && /certificate|ssl alert/i.test(error.message);
}

function proxyTo(
  server: string,
  { variables }: Pick<KubernetesClientOptions, "variables">,
): string | undefined {
  if (!URL.canParse(server)) return undefined;
  const { hostname, port, protocol } = new URL(server);
  if (protocol !== "https:") return undefined;
  const host = hostname.replace(/^\[|\]$/g, "");
  return proxyFor({ host, port: Number(port || 443) }, variables)?.href;
}

/** A list as Kubernetes answers it. */
interface List<Item> {
  /** Go may write an empty list as null. */
  readonly items?: readonly Item[] | null;
  readonly metadata?: { readonly continue?: string };
}

export interface ListOptions {
  /** Such as `spec.nodeName=worker-1`. */
  readonly fieldSelector?: string;
  readonly accept?: string;
}

/** Objects in one page, as kubectl asks for them. */
const pageSize = 500;

/** All objects of a list, page by page. The path has no query. */
export async function listAll<Item>(
  { get }: Pick<KubernetesClient, "get">,
  path: string,
  { fieldSelector, accept }: ListOptions = {},
): Promise<Item[]> {
  const items: Item[] = [];
  let next: string | undefined;
  do {
    const query = new URLSearchParams({ limit: String(pageSize) });
    if (fieldSelector !== undefined) query.set("fieldSelector", fieldSelector);
    if (next !== undefined) query.set("continue", next);
    const page = (await get(`${path}?${query.toString()}`, accept)) as List<Item>;
    // Not spread: a server that knows no pages gives more than fit into one call.
    for (const item of page.items ?? []) items.push(item);
    next = page.metadata?.continue;
  } while (next !== undefined && next !== "");
  return items;
}
