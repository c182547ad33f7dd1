import { createPrivateKey, X509Certificate } from "node:crypto";
import type { Agent as HttpAgent } from "node:http";
import { Agent, type AgentOptions } from "node:https";
import { createSecureContext, type SecureContext } from "node:tls";
import type { KubeConfig, User } from "@kubernetes/client-node";
import { redact, rememberSecrets } from "../../errors/redact";
import { programIn } from "../../model/text";
import { answerWithin } from "../../ports/waiting";
import { codeOf, FileError } from "../../ports/file-error";
import { fileLimits, readUpTo } from "../../ports/file-limits";
import { tunnelAgent } from "../system/proxies";
import { KubeconfigError, type KubeconfigAccess, type PlainCredentials } from "./kubeconfig";

/** What a request carries to be let in. Secret. */
export interface Authentication {
  readonly agent: HttpAgent;
  readonly headers: Readonly<Record<string, string>>;
}

/** Asked anew for each request: credentials may run out. `kept` connections serve further requests, others only one. */
export type Authenticate = (connection: "kept" | "single") => Promise<Authentication>;

/**
 * How long a connection waits for its next request, in milliseconds. Long enough for the reads of one look; short
 * enough that a later request does not meet the connection to an API server that has gone meanwhile.
 */
const idleMs = 1_000;

/** After this time a credential plugin counts as hanging, in milliseconds. It may ask a human to log in. */
const pluginMs = 120_000;

/**
 * What leads to an API server, and the proxy to it that the environment names; one that the kubeconfig names comes
 * before it.
 */
type ProxiedAccess = KubeconfigAccess & { readonly proxy?: string | undefined };

/**
 * Credentials in the kubeconfig itself are used as they are; all others go through the full Kubernetes client, which
 * is heavy.
 */
export function authentication(
  kubeconfig: string,
  access: ProxiedAccess,
  hangingAfterMs = pluginMs,
): Authenticate {
  const { plain, proxy } = access;
  const authenticate =
    plain !== undefined
      ? plainAuthentication(plain, proxy)
      : sharedWhileUnderWay(fetchedAuthentication(kubeconfig, access, hangingAfterMs));
  return async (connection) => {
    const found = await authenticate(connection);
    // A server, or a proxy before it, may repeat what it was sent.
    rememberSecrets(JSON.stringify(found.headers));
    return found;
  };
}

function plainAuthentication(
  { tls, token }: PlainCredentials,
  proxy: string | undefined,
): Authenticate {
  const headers: Record<string, string> =
    token === undefined ? {} : { authorization: `Bearer ${token}` };
  let agents: Agents | undefined;
  return async (connection) => {
    agents ??= agentsFor(tls, proxy);
    return Promise.resolve({ agent: agents[connection], headers });
  };
}

type Agents = Readonly<Record<"kept" | "single", HttpAgent>>;

/** Certificates and key are read once: a look opens dozens of connections at the same time. Throws KubeconfigError. */
function agentsFor(tls: PlainCredentials["tls"], proxy: string | undefined): Agents {
  const shared = { ...tls, secureContext: secureContextOf(tls) };
  return {
    kept: agentFor({ ...shared, keepAlive: true, timeout: idleMs }, proxy),
    single: agentFor(shared, proxy),
  };
}

/**
 * The proxy agents of the Kubernetes client differ from kubectl: for `socks5://` they resolve the server's name on this
 * machine, and they send IPv6 addresses without brackets. Throws KubeconfigError.
 */
function agentFor(options: AgentOptions, proxy: string | undefined): Agent {
  if (proxy === undefined) return new Agent(options);
  if (!URL.canParse(proxy)) throw new KubeconfigError("its proxy-url is not a URL");
  const url = new URL(proxy);
  return tunnelAgent(options, () => url);
}

function secureContextOf(tls: PlainCredentials["tls"]): SecureContext {
  // An authority that is no certificate would be passed over, and the server be called a stranger.
  const problems = [
    ...problemOf("certificate-authority-data", "certificate", tls.ca),
    ...problemOf("client-certificate-data", "certificate", tls.cert),
    ...problemOf("client-key-data", "private key", tls.key),
  ];
  if (problems.length > 0) throw new KubeconfigError(problems.join("; "));
  try {
    return createSecureContext(tls);
  } catch (error) {
    throw new KubeconfigError(reasonOf(error), { cause: error });
  }
}

function problemOf(field: string, kind: "certificate" | "private key", pem: unknown): string[] {
  if (typeof pem !== "string") return [];
  try {
    if (kind === "certificate") new X509Certificate(pem);
    else createPrivateKey(pem);
    return [];
  } catch {
    return [`${field} is not the base64 of a PEM ${kind}`];
  }
}

/** Shares one fetch among all that wait for it: a credential plugin may take seconds, or ask a person. */
function sharedWhileUnderWay<T>(fetch: () => Promise<T>): () => Promise<T> {
  let underWay: Promise<T> | undefined;
  return () => {
    underWay ??= fetch().finally(() => {
      underWay = undefined;
    });
    return underWay;
  };
}

/**
 * One client for all requests, since it keeps what a credential plugin told until that runs out. Rejects with
 * KubeconfigError: nothing here asks the cluster.
 */
function fetchedAuthentication(
  kubeconfig: string,
  { tokenFile, proxy }: ProxiedAccess,
  longestMs: number,
): () => Promise<Authentication> {
  let loaded: Promise<LoadedKubeconfig> | undefined;
  return async () => {
    const { config, proxyUrl = proxy } = await (loaded ??= loadKubeconfig(kubeconfig));
    try {
      const fetched = await answerWithin(longestMs, fetchAuthentication(config, proxyUrl));
      if (tokenFile === undefined) return fetched;
      // The client passes over this field; it counts before a token in the kubeconfig (Kubernetes: client-go
      // tools/clientcmd/api/types.go).
      const bytes = await answerWithin(longestMs, readUpTo(tokenFile, fileLimits.default));
      const token = bytes.toString().trim();
      return { ...fetched, headers: { ...fetched.headers, Authorization: `Bearer ${token}` } };
    } catch (error) {
      if (error instanceof KubeconfigError) throw error;
      const reason = whyNone(config.getCurrentUser(), error);
      throw new KubeconfigError(reason, { cause: error });
    }
  };
}

interface LoadedKubeconfig {
  readonly config: KubeConfig;
  /** The `proxy-url` of an HTTPS server. It is removed from `config`, so that the client does not use its own agent. */
  readonly proxyUrl?: string | undefined;
}

async function loadKubeconfig(kubeconfig: string): Promise<LoadedKubeconfig> {
  const client = await import("@kubernetes/client-node");
  const config = new client.KubeConfig();
  try {
    config.loadFromString(kubeconfig);
  } catch (error) {
    // Its parser knows another YAML than ours, and quotes the lines around what it does not know.
    const { mark } = error as { readonly mark?: { readonly line: number } };
    const reason = mark
      ? `the Kubernetes client cannot read its line ${mark.line + 1}`
      : reasonOf(error);
    throw new KubeconfigError(reason, { cause: error });
  }
  const { server = "", proxyUrl = "" } = config.getCurrentCluster() ?? {};
  if (server.startsWith("http:") || !proxyUrl) return { config };
  config.clusters = config.clusters.map((cluster) => ({ ...cluster, proxyUrl: "" }));
  return { config, proxyUrl };
}

async function fetchAuthentication(
  config: KubeConfig,
  proxy: string | undefined,
): Promise<Authentication> {
  const { HttpMethod, RequestContext } = await import("@kubernetes/client-node");
  const request = new RequestContext("https://kubernetes", HttpMethod.GET);
  await refuseLargeFiles(config);
  await config.applySecurityAuthentication(request);
  const agent = request.getAgent();
  if (agent === undefined) throw new Error("it does not say how to reach the API server");
  const isProxied = proxy !== undefined && agent instanceof Agent;
  return {
    agent: isProxied ? agentFor(agent.options, proxy) : agent,
    headers: request.getHeaders(),
  };
}

/** The client reads these files whole, whatever their size. It reports their other problems itself. */
async function refuseLargeFiles(config: KubeConfig): Promise<void> {
  const { certFile, keyFile } = config.getCurrentUser() ?? {};
  for (const path of [config.getCurrentCluster()?.caFile, certFile, keyFile]) {
    if (!path) continue;
    await readUpTo(path, fileLimits.default).catch((error: unknown) => {
      if (codeOf(error) === "EFBIG") throw new FileError("read", path, error);
    });
  }
}

/** The client cannot renew an OpenID token, and says so in words of its own code. */
function whyNone(user: User | null, error: unknown): string {
  const plugin = user?.exec as { readonly command?: string } | undefined;
  if (plugin?.command !== undefined) return pluginProblem(plugin.command, error);
  const provider = user?.authProvider as { readonly name?: string } | undefined;
  return provider?.name === "oidc"
    ? `its OpenID token cannot be renewed here (${reasonOf(error)}): type kubectl get nodes with this kubeconfig, which renews it in the file`
    : reasonOf(error);
}

/** The client gives the error output of a plugin that failed as the error. */
function pluginProblem(command: string, error: unknown): string {
  const name = `its credential plugin ${programIn([command])}`;
  // Node quotes the whole command that it cannot start.
  const code = error instanceof Error && "syscall" in error ? codeOf(error) : "";
  if (code === "ENOENT") return `${name} is not installed here`;
  const words = code || reasonOf(error);
  return `${name} failed${words === "" ? "" : `: ${words}`}`;
}

/** Of what is told of a failure: a plugin may write pages. */
const longestReason = 500;

function reasonOf(error: unknown): string {
  // What cannot be read is a credential, and would be quoted.
  if (error instanceof SyntaxError) return "it gave a credential that is no JSON";
  const text = error instanceof Error ? error.message : String(error);
  // Half a secret would not be known for one.
  return redact(text.trim()).slice(-longestReason);
}
