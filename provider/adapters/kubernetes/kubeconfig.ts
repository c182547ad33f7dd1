import type { AgentOptions } from "node:https";
import { isAbsolute } from "node:path";
import { type Fields, isFields, listOf, textIn } from "../../model/fields";
import { resolvePath } from "../../model/home-directory";
import {
  type FromYaml,
  fromYaml,
  maxFileLength,
  rejectCircular,
  yamlValue,
} from "../../model/parse-yaml";
import { PortError } from "../../ports";

/** The server and credentials of one kubeconfig context. Secret. */
export interface KubeconfigAccess {
  readonly server: string;
  /** Inline credentials. Undefined if they must be fetched or use a less common mechanism. */
  readonly plain: PlainCredentials | undefined;
  /** Path of a file that contains the token. The token may be rotated. */
  readonly tokenFile?: string;
}

export interface PlainCredentials {
  /** Certificates, and what to check of the server's. */
  readonly tls: Pick<AgentOptions, "ca" | "cert" | "key" | "rejectUnauthorized" | "servername">;
  readonly token: string | undefined;
}

/** The kubeconfig itself is unusable. The message never quotes it, because it is secret. */
export class KubeconfigError extends PortError {
  /** A clause about the kubeconfig. */
  declare readonly reason: string;

  constructor(reason: string, options?: ErrorOptions) {
    super({ kind: "other", message: `the kubeconfig cannot be used: ${reason}` }, options);
    this.reason = reason;
  }
}

/**
 * Reads the current context of a kubeconfig (Kubernetes: client-go tools/clientcmd/api/v1/types.go). Throws
 * KubeconfigError.
 */
export function parseKubeconfig(text: string): KubeconfigAccess {
  const { cluster, user } = readCurrentContext(text);
  return {
    server: textIn(cluster.server) ?? "",
    plain: plainCredentials(cluster, user),
    ...optionalField("tokenFile", textIn(user.tokenFile)),
  };
}

/** The client certificate of the current context: inline (PEM), as a file, or neither. Throws KubeconfigError. */
export function findClientCertificate(text: string): Record<"pem" | "path", string | undefined> {
  const { user } = readCurrentContext(text);
  return {
    pem: decoded(user["client-certificate-data"]),
    path: textIn(user["client-certificate"]),
  };
}

/** Whether the credentials go only to a server with a certificate of the kubeconfig's own CA. Throws KubeconfigError. */
export function pinsAuthority(text: string): boolean {
  const { cluster } = readCurrentContext(text);
  if (cluster["insecure-skip-tls-verify"]) return false;
  return Boolean(cluster["certificate-authority-data"] ?? cluster["certificate-authority"]);
}

/** Throws KubeconfigError. */
export function usesPlugin(text: string): boolean {
  return isFields(readCurrentContext(text).user.exec);
}

/**
 * The kubeconfig for a node's API server; unchanged without one. A certificate may lack the address at which its node
 * is reached, but always has the name `kubernetes` (Talos: controllers/secrets/kubernetes_cert_sans.go). Secret.
 */
export function forNodeServer(text: string, server: string | undefined): string {
  if (server === undefined) return text;
  const { config, cluster } = readCurrentContext(text);
  Object.assign(cluster, { server, "tls-server-name": "kubernetes" });
  // JSON is YAML, too.
  return JSON.stringify(config);
}

/** The name of the current context. Throws KubeconfigError. */
export function currentContextOf(text: string): string {
  return textIn(readCurrentContext(text).config["current-context"]) ?? "";
}

export function hasProxy(text: string): boolean {
  return Boolean(readCurrentContext(text).cluster["proxy-url"]);
}

/** For the Kubernetes client, whose YAML parser ignores merge keys. Throws KubeconfigError. Secret. */
export function asJson(text: string): string {
  return JSON.stringify(readCurrentContext(text).config);
}

/** What a credential plugin gets as `spec.cluster.config` (Kubernetes: client-go/tools/clientcmd/client_config.go). */
export function execConfigOf(text: string): unknown {
  const { extensions } = readCurrentContext(text).cluster;
  return entryOf(extensions, "client.authentication.k8s.io/exec", "extension");
}

/** Resolves merge keys, as kubectl does. The result's problem does not quote the input. */
function readYaml(text: string): FromYaml<unknown> {
  return fromYaml(text, maxFileLength, (yaml) => rejectCircular(yamlValue(yaml, { merge: true })));
}

function readCurrentContext(text: string): Record<"config" | "cluster" | "user", Fields> {
  const read = readYaml(text);
  if (read.kind === "problem") throw new KubeconfigError(`it ${read.problem}`);
  const config = read.value;
  if (!isFields(config)) throw new KubeconfigError("it is not a kubeconfig");
  const context = entryOf(config.contexts, config["current-context"], "context");
  const cluster = entryOf(config.clusters, context?.cluster, "cluster");
  if (cluster === undefined) throw new KubeconfigError("its current context has no cluster");
  const user = entryOf(config.users, context?.user, "user");
  if (user === undefined) throw new KubeconfigError("its current context has no user");
  return { config, cluster, user };
}

const plainOfCluster = [
  "server",
  "certificate-authority-data",
  "insecure-skip-tls-verify",
  "tls-server-name",
  "disable-compression",
  "extensions",
];
const plainOfUser = ["client-certificate-data", "client-key-data", "token", "extensions"];

function plainCredentials(cluster: Fields, user: Fields): PlainCredentials | undefined {
  const isPlain =
    Object.keys(cluster).every((name) => plainOfCluster.includes(name)) &&
    Object.keys(user).every((name) => plainOfUser.includes(name)) &&
    textIn(cluster.server)?.startsWith("https://") === true;
  if (!isPlain) return undefined;
  return {
    tls: {
      ...optionalField("ca", decoded(cluster["certificate-authority-data"])),
      ...optionalField("cert", decoded(user["client-certificate-data"])),
      ...optionalField("key", decoded(user["client-key-data"])),
      ...optionalField("servername", textIn(cluster["tls-server-name"])),
      ...(cluster["insecure-skip-tls-verify"] === true ? { rejectUnauthorized: false } : {}),
    },
    token: textIn(user.token),
  };
}

function optionalField<Name extends string>(
  name: Name,
  value: string | undefined,
): Partial<Record<Name, string>> {
  return value === undefined ? {} : ({ [name]: value } as Record<Name, string>);
}

/** The named entry of a list of `{ name, <kind>: … }`. */
function entryOf(list: unknown, name: unknown, kind: string): Fields | undefined {
  if (!Array.isArray(list) || typeof name !== "string") return undefined;
  const entry = list.filter(isFields).find((each) => each.name === name)?.[kind];
  return isFields(entry) ? entry : undefined;
}

function decoded(value: unknown): string | undefined {
  const base64 = textIn(value);
  return base64 === undefined ? undefined : Buffer.from(base64, "base64").toString("utf8");
}

type CompletedKubeconfig =
  | { readonly kind: "kubeconfig"; readonly text: string }
  /** `context` is a context to select, if that would solve the problem. Neither field is secret. */
  | { readonly kind: "problem"; readonly reason: string; readonly context?: string };

/**
 * Selects the only context if none is selected, and adds `https://` to a server without a scheme, as kubectl does
 * for a cluster with certificates (client-go rest/url_utils.go). Hooks also receive the result. Input that needs
 * neither change, or is not a kubeconfig, is returned unchanged. Secret.
 */
export function completeKubeconfig(text: string): CompletedKubeconfig {
  const read = readYaml(text);
  if (read.kind === "problem" || !isFields(read.value)) return { kind: "kubeconfig", text };
  const config = read.value;
  const names = listOf(config.contexts).flatMap(({ name }) => textIn(name) ?? []);
  const [first] = names;
  if (first === undefined) return { kind: "kubeconfig", text };
  const current = textIn(config["current-context"]);
  const selected = current ?? (names.length === 1 ? first : undefined);
  if (selected === undefined || !names.includes(selected)) {
    const what =
      current === undefined ? "no context is selected" : "its current context does not exist";
    return { kind: "problem", reason: `${what}; it has ${names.join(", ")}`, context: first };
  }
  const context = entryOf(config.contexts, selected, "context");
  const cluster: Record<string, unknown> | undefined = entryOf(
    config.clusters,
    context?.cluster,
    "cluster",
  );
  if (cluster === undefined)
    return { kind: "problem", reason: "its current context has no cluster" };
  const given = textIn(cluster.server) ?? "";
  const server = given.includes("://") ? given : `https://${given}`;
  if (!URL.canParse(server) || !/^https?:/i.test(server))
    return {
      kind: "problem",
      reason: "its server is not a URL such as https://10.0.0.1:6443",
    };
  if (server === given && selected === current) return { kind: "kubeconfig", text };
  cluster.server = server;
  // JSON is YAML, too.
  return { kind: "kubeconfig", text: JSON.stringify({ ...config, "current-context": selected }) };
}

/** A kubeconfig field that contains a file path. */
interface Reference {
  readonly holder: Record<string, unknown>;
  readonly key: string;
}

/**
 * Resolves relative paths against the kubeconfig's directory, as kubectl does (Kubernetes: client-go
 * tools/clientcmd/loader.go, ResolveLocalPaths). Input without relative paths, or that is not a kubeconfig, is
 * returned unchanged. Secret.
 */
export function resolveRelativePaths(kubeconfig: string, directory: string): string {
  const read = readYaml(kubeconfig);
  if (read.kind === "problem" || !isFields(read.value)) return kubeconfig;
  const references = referencesIn(read.value).filter(isRelative);
  if (references.length === 0) return kubeconfig;
  for (const { holder, key } of references)
    holder[key] = resolvePath(directory, String(holder[key]));
  // JSON is YAML, too.
  return JSON.stringify(read.value);
}

function referencesIn({ clusters, users }: Fields): Reference[] {
  const files = ["client-certificate", "client-key", "tokenFile"];
  return [
    ...entriesOf(clusters, "cluster").map((holder) => ({ holder, key: "certificate-authority" })),
    ...entriesOf(users, "user").flatMap((holder) => [
      ...files.map((key) => ({ holder, key })),
      ...(isFields(holder.exec) ? [{ holder: holder.exec, key: "command" }] : []),
    ]),
  ];
}

/** A command without a slash is resolved through PATH. */
function isRelative({ holder, key }: Reference): boolean {
  const name = holder[key];
  if (typeof name !== "string" || name === "" || isAbsolute(name)) return false;
  return key !== "command" || /[/\\]/.test(name);
}

function entriesOf(list: unknown, kind: string): Fields[] {
  const entries: unknown[] = Array.isArray(list) ? list : [];
  return entries.map((entry) => (isFields(entry) ? entry[kind] : undefined)).filter(isFields);
}

/** A pod's credentials (Kubernetes documentation, "Accessing the Kubernetes API from a Pod"). Secret. */
interface PodCredentials {
  /** KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT. */
  readonly host: string;
  readonly port: string;
  /** The service account token. */
  readonly token: string;
  /** PEM. */
  readonly certificateAuthority: string;
}

export const serviceAccountDirectory = "/var/run/secrets/kubernetes.io/serviceaccount";

/** A kubeconfig for the cluster that this process runs in. Secret. */
export function inClusterKubeconfig({
  host,
  port,
  token,
  certificateAuthority,
}: PodCredentials): string {
  const name = "in-cluster";
  const server = `https://${host.includes(":") ? `[${host}]` : host}:${port}`;
  const ca = Buffer.from(certificateAuthority).toString("base64");
  // JSON is YAML, too.
  return JSON.stringify({
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name, cluster: { server, "certificate-authority-data": ca } }],
    users: [{ name, user: { token: token.trim() } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    "current-context": name,
  });
}
