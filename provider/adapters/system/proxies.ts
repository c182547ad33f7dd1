import { once } from "node:events";
import { type IncomingMessage, request as requestPlain } from "node:http";
import { Agent, type AgentOptions, request as requestSecure } from "node:https";
import { BlockList, isIP, isIPv6, type Socket } from "node:net";
import { connect as secure, type ConnectionOptions } from "node:tls";
import { Readable } from "node:stream";
import type { ReadableStream } from "node:stream/web";
import { messageOf } from "../../errors/message-of";
import { rememberSecrets } from "../../errors/redact";
import { withTimeout } from "../../ports/waiting";
import { codeOf } from "../../ports/file-error";
import { getOrCreate } from "../../model/memoize";
import { proxyName } from "../../errors/proxy-name";

/** Timeout for connecting to a server through its proxy. */
const defaultTimeoutMs = 10_000;

class ProxyError extends Error {
  override readonly name = "ProxyError";
}

/**
 * Connects through an `http://`, `https://`, `socks5://` or `socks5h://` proxy. As with talosctl, the proxy resolves
 * host names. Errors never contain the proxy's password.
 */
export async function connectThrough(
  proxy: URL,
  server: ProxiedServer,
  timeoutMs = defaultTimeoutMs,
): Promise<Socket> {
  const name = proxyName(proxy);
  const isSocks = /^socks5?h?:$/.test(proxy.protocol);
  if (!isSocks && !/^https?:$/.test(proxy.protocol)) {
    throw new ProxyError(`${name} has an unsupported scheme: use http://, https:// or socks5://`);
  }
  try {
    return await (isSocks ? bySocks : byConnect)(proxy, server, timeoutMs);
  } catch (error) {
    const reason = reasons[codeOf(error)] ?? `failed: ${messageOf(error)}`;
    throw new ProxyError(`${name} ${reason}`, { cause: error });
  }
}

const reasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: "refused the connection",
  ECONNRESET: "closed the connection: check that its URL has the right scheme",
  ENOTFOUND: "cannot be resolved in DNS",
};

async function bySocks(proxy: URL, server: ProxiedServer, timeout: number): Promise<Socket> {
  const { SocksClient } = await import("socks");
  const { socket } = await SocksClient.createConnection({
    proxy: {
      host: hostOf(proxy),
      port: Number(proxy.port || 1080),
      type: 5,
      ...(proxy.username !== "" && {
        userId: decodeURIComponent(proxy.username),
        password: decodeURIComponent(proxy.password),
      }),
    },
    command: "connect",
    destination: server,
    timeout,
  });
  return socket;
}

async function byConnect(proxy: URL, { host, port }: ProxiedServer, timeout: number) {
  const address = `${isIPv6(host) ? `[${host}]` : host}:${String(port)}`;
  const credential = [proxy.username, proxy.password].map(decodeURIComponent).join(":");
  const request = (proxy.protocol === "https:" ? requestSecure : requestPlain)({
    host: hostOf(proxy),
    port: proxy.port || undefined,
    method: "CONNECT",
    path: address,
    agent: false,
    headers: {
      host: address,
      ...(credential === ":"
        ? {}
        : { "proxy-authorization": `Basic ${Buffer.from(credential).toString("base64")}` }),
    },
  });
  request.on("response", (response) =>
    request.destroy(new Error(`it returned HTTP ${String(response.statusCode)}`)),
  );
  // The request may still fail after the timeout.
  request.on("error", () => undefined);
  request.end();
  const connected = withTimeout(timeout, once(request, "connect"));
  connected.catch(() => request.destroy());
  const [response, socket] = (await connected) as [{ statusCode: number }, Socket];
  if (response.statusCode === 200) return socket;
  socket.destroy();
  throw new Error(`it returned HTTP ${String(response.statusCode)}`);
}

/** An HTTPS agent that selects a proxy as talosctl does. */
export function proxyAgent(variables: Parameters<typeof proxyFor>[1]): Agent {
  return tunnelAgent({ keepAlive: true, maxSockets: 50 }, (server) => proxyFor(server, variables));
}

/** An HTTPS agent that connects through the proxy that `proxyTo` returns, or directly if it returns none. */
export function tunnelAgent(
  agentOptions: AgentOptions,
  proxyTo: (server: ProxiedServer) => URL | undefined,
): Agent {
  const agent = new Agent(agentOptions);
  const connectDirectly = agent.createConnection.bind(agent);
  agent.createConnection = (options, done) => {
    const server = { host: options.host ?? "localhost", port: Number(options.port ?? 443) };
    const proxy = proxyTo(server);
    if (proxy === undefined) return connectDirectly(options, done);
    connectThrough(proxy, server)
      .then((socket) => startTls(socket, options as ConnectionOptions))
      .then(
        (socket) => done?.(null, socket),
        (error: unknown) => done?.(error as Error, undefined as never),
      );
    return undefined;
  };
  return agent;
}

/**
 * Resolves after the handshake. Node.js fails a request whose socket already has unread data, such as the server's
 * part of the handshake (Node.js 26.15, onSocketNT in lib/internal/http/client.js).
 */
async function startTls(socket: Socket, options: ConnectionOptions): Promise<Socket> {
  try {
    const secured = secure({ ...options, socket });
    // The handshake may still fail after the timeout.
    secured.on("error", () => undefined);
    await withTimeout(defaultTimeoutMs, once(secured, "secureConnect"));
    return secured;
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

interface FetchOptions {
  readonly method?: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly signal?: AbortSignal;
  readonly redirect?: "manual";
}

type ProxyVariables = Readonly<Record<string, string | undefined>>;

const agents = new WeakMap<ProxyVariables, Agent>();

/** `fetch` through the proxy that talosctl would use. Node's fetch ignores proxy variables unless started with a flag. */
export async function fetchThrough(
  url: URL,
  init: FetchOptions,
  variables: ProxyVariables = {},
  redirects = 5,
): Promise<Response> {
  if (proxyForUrl(url, variables) === undefined) return fetch(url, init);
  const response = await requestThrough(url, init, variables);
  const status = response.statusCode ?? 0;
  const { location } = response.headers;
  if (init.redirect !== "manual" && location !== undefined && redirects > 0) {
    response.resume();
    return fetchThrough(new URL(location, url), init, variables, redirects - 1);
  }
  const isEmpty = init.method === "HEAD" || [204, 205, 304].includes(status);
  if (isEmpty) response.resume();
  return new Response(isEmpty ? null : (Readable.toWeb(response) as ReadableStream), {
    status,
    headers: Object.entries(response.headersDistinct).flatMap(([name, values = []]) =>
      values.map((value): [string, string] => [name, value]),
    ),
  });
}

/** Sends one request, through the proxy that talosctl would use if there is one. Does not follow redirects. */
export async function requestThrough(
  url: URL,
  { body, headers, method = "GET", signal }: Omit<FetchOptions, "redirect">,
  variables: ProxyVariables = {},
): Promise<IncomingMessage> {
  const agent = proxyForUrl(url, variables) && getOrCreate(agents, variables, proxyAgent);
  const send = url.protocol === "http:" ? requestPlain : requestSecure;
  try {
    const request = send(url, { agent, method, headers, ...(signal && { signal }) });
    // An aborted request emits its error only once the proxy has responded, after the wait below has ended.
    request.on("error", () => undefined);
    request.end(body);
    const [response] = (await once(request, "response", { signal })) as [IncomingMessage];
    return response;
  } catch (error) {
    // Node wraps the abort reason.
    throw signal?.aborted === true ? signal.reason : error;
  }
}

/** Like `proxyFor`. Only HTTPS uses a proxy. */
export function proxyForUrl(url: URL, variables?: ProxyVariables): URL | undefined {
  const server = { host: hostOf(url), port: Number(url.port || 443) };
  return url.protocol === "https:" ? proxyFor(server, variables) : undefined;
}

function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[|\]$/g, "");
}

/** A TLS server. An IPv6 address has no brackets. */
interface ProxiedServer {
  readonly host: string;
  readonly port: number;
}

/**
 * The proxy that talosctl and kubectl use for a server, according to HTTPS_PROXY and NO_PROXY (golang.org/x/net
 * http/httpproxy/proxy.go). Undefined for a direct connection, which loopback always is. May contain a password.
 */
export function proxyFor(server: ProxiedServer, variables: ProxyVariables = {}): URL | undefined {
  const proxy = valueOf(variables, "HTTPS_PROXY");
  if (proxy === "" || bypassesProxy(server, valueOf(variables, "NO_PROXY"))) return undefined;
  const address = /^[a-z0-9]+:\/\//i.test(proxy) ? proxy : `http://${proxy}`;
  // talosctl quotes an invalid proxy URL verbatim.
  rememberSecrets(address);
  return URL.canParse(address) ? new URL(address) : undefined;
}

/** Explains why a proxy set in the environment is ignored, as a hint for an unreachable server. */
export function unusedProxy(variables: ProxyVariables): string | undefined {
  const proxy = valueOf(variables, "HTTPS_PROXY");
  if (proxy !== "" && proxyFor({ host: "api", port: 443 }, { HTTPS_PROXY: proxy }) === undefined) {
    return "HTTPS_PROXY is not a valid proxy URL: use http://host:port or socks5://host:port.";
  }
  return proxy === "" && valueOf(variables, "ALL_PROXY") !== ""
    ? "ALL_PROXY is set, but talosctl, kubectl and this package only use HTTPS_PROXY. If the cluster is only reachable through the proxy, set HTTPS_PROXY."
    : undefined;
}

function valueOf(variables: ProxyVariables, name: string): string {
  return (variables[name] ?? "") || (variables[name.toLowerCase()] ?? "");
}

function bypassesProxy(server: ProxiedServer, exceptions: string): boolean {
  const host = server.host.toLowerCase().replace(/\.$/, "");
  if (host === "localhost" || isInNetwork(host, "127.0.0.0/8") || host === "::1") return true;
  return exceptions
    .split(",")
    .map((entry) => entry.trim().toLowerCase())
    .some((entry) => entry !== "" && matchesEntry({ host, port: server.port }, entry));
}

/**
 * Matches a NO_PROXY entry: `*`, an IP address, a CIDR, or a domain with its subdomains. `.domain` and `*.domain`
 * match subdomains only. Entries other than CIDRs may have a port.
 */
function matchesEntry({ host, port }: ProxiedServer, entry: string): boolean {
  if (entry === "*" || isInNetwork(host, entry)) return true;
  const [, name = entry, only] =
    /^\[?([^\]]*?)\]?:(\d+)$/.exec(isIP(entry) === 6 ? "" : entry) ?? [];
  if (only !== undefined && Number(only) !== port) return false;
  const domain = name.replace(/^\*\./, ".");
  if (domain.startsWith(".")) return host.endsWith(domain);
  return host === domain || (isIP(host) === 0 && host.endsWith(`.${domain}`));
}

function isInNetwork(host: string, network: string): boolean {
  const [, address = "", bits = ""] = /^([0-9a-f.:]+)\/(\d+)$/.exec(network) ?? [];
  const family = isIP(host);
  if (family === 0 || isIP(address) !== family) return false;
  const type = family === 4 ? "ipv4" : "ipv6";
  if (Number(bits) > (family === 4 ? 32 : 128)) return false;
  const list = new BlockList();
  list.addSubnet(address, Number(bits), type);
  return list.check(host, type);
}
