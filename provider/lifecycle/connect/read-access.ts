import { dirname, join } from "node:path";
import type { ValuesOf } from "../../errors/catalogue";
import { messageOf } from "../../errors/message-of";
import { rememberSecrets } from "../../errors/redact";
import { UpgradeError } from "../../errors/upgrade-error";
import {
  completeKubeconfig,
  inClusterKubeconfig,
  serviceAccountDirectory,
  resolveRelativePaths,
} from "../../adapters/kubernetes/kubeconfig";
import type { Credential, Request } from "../../model/request";
import { type Clock, type Files, timeOfDay } from "../../ports";
import type { OwnPod } from "../../ports/inspection";
import {
  parseTalosconfig,
  type TalosAccess,
  withCurrentContext,
} from "../../adapters/talos/talosconfig";
import { credentialKind, decodeCredential } from "./credential-text";
import { fieldsOf, parseJson } from "../../model/fields";

/** A valid talosconfig: its text, which is secret, and its parsed content. */
export interface ReadTalosconfig {
  readonly text: string;
  readonly access: TalosAccess;
}

interface ReadingPorts {
  readonly files: Pick<Files, "readText">;
  readonly clock: Pick<Clock, "now">;
}

/** Reads and validates the talosconfig. Throws TALOSCONFIG_UNUSABLE with all problems. */
export async function readTalosconfig(
  request: Pick<Request, "talosconfig" | "context">,
  { files, clock }: ReadingPorts,
): Promise<ReadTalosconfig> {
  const { talosconfig } = request;
  const unusable = (values: ValuesOf<"TALOSCONFIG_UNUSABLE">, cause?: unknown): UpgradeError =>
    new UpgradeError("TALOSCONFIG_UNUSABLE", {
      values: { ...values, ...pathOf(talosconfig) },
      cause,
    });
  const decoded = await readCredential(talosconfig, files).catch((error: unknown) => {
    throw unusable({ problems: messageOf(error), cause: "file" }, error);
  });
  const parsed = parseTalosconfig(decoded, { context: request.context, now: timeOfDay(clock) });
  if (parsed.kind === "problems") {
    const kind = credentialKind(decoded) ?? "talosconfig";
    throw kind === "talosconfig"
      ? unusable({ problems: parsed.problems.join("; "), ...parsed.advice })
      : unusable({ problems: `it is a ${kind}, not a talosconfig`, cause: "other-file" });
  }
  const { access } = parsed;
  const text =
    request.context === undefined ? withCurrentContext(decoded, access.context) : decoded;
  return { text, access };
}

/** The text of the user's kubeconfig; undefined if none is set. Throws KUBECONFIG_UNREADABLE. */
export async function readKubeconfig(
  request: Pick<Request, "kubeconfig">,
  files: Pick<Files, "readText">,
): Promise<string | undefined> {
  const { kubeconfig } = request;
  if (kubeconfig === undefined) return undefined;
  const unusable = (values: ValuesOf<"KUBECONFIG_UNREADABLE">, cause?: unknown): UpgradeError =>
    new UpgradeError("KUBECONFIG_UNREADABLE", {
      values: { ...values, ...pathOf(kubeconfig) },
      cause,
    });
  const decoded = await readCredential(kubeconfig, files).catch((error: unknown) => {
    throw unusable({ reason: messageOf(error), cause: "file" }, error);
  });
  const kind = credentialKind(decoded) ?? "kubeconfig";
  if (kind !== "kubeconfig")
    throw unusable({ reason: `it is a ${kind}, not a kubeconfig`, cause: "other-file" });
  const completed = completeKubeconfig(decoded);
  if (completed.kind === "problem") {
    const { reason, context } = completed;
    throw unusable(context === undefined ? { reason } : { reason, context, cause: "context" });
  }
  const { text } = completed;
  return kubeconfig.kind === "path" ? resolveRelativePaths(text, dirname(kubeconfig.path)) : text;
}

/** The decoded text, which is not validated. Throws if it cannot be read. */
export async function readCredential(
  credential: Credential,
  files: Pick<Files, "readText">,
): Promise<string> {
  const stored =
    credential.kind === "content" ? credential.content : await readFile(credential.path, files);
  const decoded = decodeCredential(stored);
  rememberSecrets(decoded);
  return decoded;
}

async function readFile(path: string, files: Pick<Files, "readText">): Promise<string> {
  const text = await files.readText(path);
  if (text === undefined) throw new Error(`there is no file ${path}`);
  return text;
}

function pathOf(credential: Credential): { readonly path?: string } {
  return credential.kind === "path" ? { path: credential.path } : {};
}

/**
 * The pod that this process runs in; undefined outside a pod. The UID comes from the service account token, so no
 * request or permission is needed. Without a token, the name is guessed from the hostname. Never throws.
 */
export async function readOwnPod({
  files,
  variables,
  directory = serviceAccountDirectory,
}: PodEnvironment): Promise<OwnPod | undefined> {
  const read = (name: string): Promise<string | undefined> =>
    files.readText(join(directory, name)).catch(() => undefined);
  const fromToken = podOfToken((await read("token")) ?? "");
  if (fromToken !== undefined) return fromToken;
  const name = variables["POD_NAME"] ?? variables["HOSTNAME"] ?? "";
  if ((variables["KUBERNETES_SERVICE_HOST"] ?? "") === "" || name === "") return undefined;
  const namespace = variables["POD_NAMESPACE"] ?? (await read("namespace"))?.trim();
  return { namespace, name, uid: undefined };
}

/** The pod that a token is bound to (Kubernetes: pkg/serviceaccount/claims.go). */
function podOfToken(token: string): OwnPod | undefined {
  const payload = Buffer.from(token.split(".")[1] ?? "", "base64url").toString("utf8");
  const { namespace, pod } = fieldsOf(fieldsOf(parseJson(payload))["kubernetes.io"]);
  const claims = [namespace, fieldsOf(pod)["name"], fieldsOf(pod)["uid"]];
  if (!claims.every((value) => typeof value === "string" && /^[a-z0-9.-]+$/.test(value)))
    return undefined;
  const [inNamespace, name = "", uid] = claims as string[];
  return { namespace: inNamespace, name, uid };
}

/** Where the credentials of a pod come from. */
interface PodEnvironment {
  readonly files: Pick<Files, "readText">;
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** Default: the standard service account mount path. */
  readonly directory?: string;
}

/** The in-cluster kubeconfig of this pod. Throws KUBECONFIG_UNREADABLE outside a cluster. */
export async function readInCluster({
  files,
  variables,
  directory = serviceAccountDirectory,
}: PodEnvironment): Promise<string> {
  const variable = (name: string): string => {
    const value = variables[name];
    if (value === undefined || value === "") throw unreadable(`${name} is not set`);
    return value;
  };
  const file = (name: string): Promise<string> =>
    readFile(join(directory, name), files).catch((error: unknown) => {
      throw unreadable(messageOf(error), error);
    });
  return inClusterKubeconfig({
    host: variable("KUBERNETES_SERVICE_HOST"),
    port: variable("KUBERNETES_SERVICE_PORT"),
    token: await file("token"),
    certificateAuthority: await file("ca.crt"),
  });
}

function unreadable(what: string, cause?: unknown): UpgradeError {
  const reason = `inCluster is for a pod with a service account, and ${what}`;
  return new UpgradeError("KUBECONFIG_UNREADABLE", { values: { reason, cause: "no-pod" }, cause });
}
