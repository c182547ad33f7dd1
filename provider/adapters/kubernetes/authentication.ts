import { createPrivateKey, X509Certificate } from "node:crypto";
import type { Agent as HttpAgent } from "node:http";
import { Agent, type AgentOptions, type RequestOptions } from "node:https";
import { isIP } from "node:net";
import { checkServerIdentity, createSecureContext, type SecureContext } from "node:tls";
import type { KubeConfig, User } from "@kubernetes/client-node";
import { messageOf } from "../../errors/message-of";
import { redact, rememberSecrets } from "../../errors/redact";
import { executableOf } from "../../model/text";
import { withTimeout } from "../../ports/waiting";
import { codeOf, FileError } from "../../ports/file-error";
import { fileLimits, readUpTo } from "../../ports/file-limits";
import { tunnelAgent } from "../system/proxies";
import {
  asJson,
  execConfigOf,
  KubeconfigError,
  type KubeconfigAccess,
  type PlainCredentials,
} from "./kubeconfig";
import { type PluginCredential, runCredentialPlugin } from "./credential-plugin";
import { systemClock } from "../system/clock";
import { fieldsOf } from "../../model/fields";
import { timeOfDay } from "../../ports";

/** The credentials of a request. Secret. */
export interface Authentication {
  readonly agent: HttpAgent;
  readonly headers: Readonly<Record<string, string>>;
  /** Present if they are from a plugin. Call it when the server has rejected them, so that the plugin runs again. */
  readonly discard?: () => void;
}

/** Called for every request, because credentials can expire. `kept` connections are reused, `single` ones are not. */
export type Authenticate = (connection: "kept" | "single") => Promise<Authentication>;

/**
 * Keep-alive timeout. Long enough for the reads of one poll, and short enough that a later request does not reuse a
 * connection to an API server that has since gone down.
 */
const idleMs = 1_000;

/** Timeout for a credential plugin, which may prompt the user to log in. */
const defaultPluginTimeoutMs = 120_000;

/** `proxy` comes from the environment. The kubeconfig's `proxy-url` takes precedence. */
type ProxiedAccess = KubeconfigAccess & { readonly proxy?: string | undefined };

/** Uses inline credentials directly. All other kinds go through @kubernetes/client-node, which is slow to load. */
export function authentication(
  kubeconfig: string,
  access: ProxiedAccess,
  pluginTimeoutMs = defaultPluginTimeoutMs,
): Authenticate {
  const { plain, proxy } = access;
  const authenticate =
    plain !== undefined
      ? plainAuthentication(plain, proxy)
      : singleFlight(fetchedAuthentication(kubeconfig, access, pluginTimeoutMs));
  return async (connection) => {
    const found = await authenticate(connection);
    // A server or proxy may echo the headers.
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

/** Parses certificates and key once, because a poll opens dozens of connections. Throws KubeconfigError. */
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
function agentFor(given: AgentOptions, proxy: string | undefined): Agent {
  const options = { ...given, ...identityOptions(given.servername) };
  if (proxy === undefined) return new Agent(options);
  if (!URL.canParse(proxy)) throw new KubeconfigError("its proxy-url is not a URL");
  const url = new URL(proxy);
  return tunnelAgent(options, () => url);
}

/** Node.js refuses to send an IP address as the server name (RFC 6066). kubectl only verifies the certificate against it. */
function identityOptions(name: string | undefined): AgentOptions {
  if (name === undefined || isIP(name) === 0) return {};
  return { servername: "", checkServerIdentity: (_host, peer) => checkServerIdentity(name, peer) };
}

function secureContextOf(tls: PlainCredentials["tls"]): SecureContext {
  // Node would ignore an invalid CA and then report the server as untrusted.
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
    return [`${field} is not a base64-encoded PEM ${kind}`];
  }
}

/** Concurrent callers share one fetch, because a credential plugin may take seconds or prompt the user. */
function singleFlight<T>(fetch: () => Promise<T>): () => Promise<T> {
  let inFlight: Promise<T> | undefined;
  return () => {
    inFlight ??= fetch().finally(() => {
      inFlight = undefined;
    });
    return inFlight;
  };
}

/**
 * Reuses a plugin's credential until it expires or is discarded, and reads files again for every request. Rejects with
 * KubeconfigError. Does not contact the cluster.
 */
function fetchedAuthentication(
  kubeconfig: string,
  { tokenFile, proxy }: ProxiedAccess,
  timeoutMs: number,
): () => Promise<Authentication> {
  let loaded: Promise<LoadedKubeconfig> | undefined;
  let credential: PluginCredential | undefined;
  const fetch = async ({
    config,
    user,
    proxyUrl = proxy,
  }: LoadedKubeconfig): Promise<Authentication> => {
    if (!user?.exec) return fetchAuthentication(config, proxyUrl);
    if (credential === undefined || credential.expiresAt <= timeOfDay(systemClock))
      credential = await runCredentialPlugin(
        fieldsOf(user.exec),
        { ...config.getCurrentCluster(), execConfig: execConfigOf(kubeconfig) },
        timeoutMs,
      );
    const used = credential;
    config.users = [{ ...user, ...used, exec: undefined }];
    const discard = (): void => {
      if (credential === used) credential = undefined;
    };
    return { ...(await fetchAuthentication(config, proxyUrl)), discard };
  };
  return async () => {
    const current = await (loaded ??= loadKubeconfig(kubeconfig));
    try {
      const fetched = await withTimeout(timeoutMs, fetch(current));
      if (tokenFile === undefined) return fetched;
      // The client ignores tokenFile, which takes precedence over an inline token (Kubernetes: client-go
      // tools/clientcmd/api/types.go).
      const bytes = await withTimeout(timeoutMs, readUpTo(tokenFile, fileLimits.default));
      const token = bytes.toString().trim();
      return { ...fetched, headers: { ...fetched.headers, Authorization: `Bearer ${token}` } };
    } catch (error) {
      if (error instanceof KubeconfigError) throw error;
      const reason = explainAuthFailure(current.user, error);
      throw new KubeconfigError(reason, { cause: error });
    }
  };
}

interface LoadedKubeconfig {
  readonly config: KubeConfig;
  readonly user: User | null;
  /** The `proxy-url` of an HTTPS server. It is removed from `config`, so that the client does not use its own agent. */
  readonly proxyUrl?: string | undefined;
}

async function loadKubeconfig(kubeconfig: string): Promise<LoadedKubeconfig> {
  const client = await import("@kubernetes/client-node");
  const config = new client.KubeConfig();
  const json = asJson(kubeconfig);
  try {
    config.loadFromString(json);
  } catch (error) {
    // An error of its parser quotes the text.
    const isOfParser = fieldsOf(error).mark !== undefined;
    const reason = isOfParser ? "the Kubernetes client cannot parse it" : reasonOf(error);
    throw new KubeconfigError(reason, { cause: error });
  }
  const { server = "", proxyUrl = "" } = config.getCurrentCluster() ?? {};
  const user = config.getCurrentUser();
  if (server.startsWith("http:") || !proxyUrl) return { config, user };
  config.clusters = config.clusters.map((cluster) => ({ ...cluster, proxyUrl: "" }));
  return { config, user, proxyUrl };
}

async function fetchAuthentication(
  config: KubeConfig,
  proxy: string | undefined,
): Promise<Authentication> {
  await refuseLargeFiles(config);
  const options: RequestOptions = {};
  await config.applyToHTTPSOptions(options);
  const { agent, auth, ca, cert, key, servername, rejectUnauthorized } = options;
  const headers = {
    ...(auth && { Authorization: `Basic ${Buffer.from(auth).toString("base64")}` }),
    ...(options.headers as Authentication["headers"] | undefined),
  };
  if (config.getCurrentCluster()?.server.startsWith("http:"))
    return { agent: agent as HttpAgent, headers };
  // The client caches its agent, which would keep a certificate that has been renewed.
  return { agent: agentFor({ ca, cert, key, servername, rejectUnauthorized }, proxy), headers };
}

/** The client reads these files without a size limit. It reports their other problems itself. */
async function refuseLargeFiles(config: KubeConfig): Promise<void> {
  const { certFile, keyFile } = config.getCurrentUser() ?? {};
  for (const path of [config.getCurrentCluster()?.caFile, certFile, keyFile]) {
    if (!path) continue;
    await readUpTo(path, fileLimits.default).catch((error: unknown) => {
      if (codeOf(error) === "EFBIG") throw new FileError("read", path, error);
    });
  }
}

/** The client cannot refresh an OIDC token, and its own error is not helpful. */
function explainAuthFailure(user: User | null, error: unknown): string {
  const plugin = user?.exec as { readonly command?: string } | undefined;
  if (plugin?.command !== undefined) return pluginProblem(plugin.command, error);
  const provider = user?.authProvider as { readonly name?: string } | undefined;
  return provider?.name === "oidc"
    ? `its OIDC token cannot be refreshed here (${reasonOf(error)}): run kubectl get nodes with this kubeconfig to refresh the token in the file`
    : reasonOf(error);
}

/** The message of a failed plugin is its stderr. */
function pluginProblem(command: string, error: unknown): string {
  const name = `its credential plugin ${executableOf([command])}`;
  const code = codeOf(error);
  if (code === "ENOENT") return `${name} is not installed here`;
  const detail = code || reasonOf(error);
  return `${name} failed${detail === "" ? "" : `: ${detail}`}`;
}

/** A plugin may print pages of output. */
const maxReasonLength = 500;

function reasonOf(error: unknown): string {
  // A parse error would quote the credential.
  if (error instanceof SyntaxError) return "it returned a credential that is not valid JSON";
  const text = messageOf(error);
  // Redact first: a truncated secret would not be recognized.
  return redact(text.trim()).slice(-maxReasonLength);
}
