// Runs the `exec` plugin of a kubeconfig as kubectl does (Kubernetes: client-go plugin/pkg/client/auth/exec/exec.go).
// @kubernetes/client-node would run one without an expiry for every request, and sets no KUBERNETES_EXEC_INFO.
import type { Cluster, User } from "@kubernetes/client-node";
import { type Fields, fieldsOf, listOf, textIn } from "../../model/fields";
import { ResponseTimeoutError } from "../../ports/waiting";
import { readEnvironment } from "../system/environment";
import { runChild } from "../system/run-child";

/** What a plugin has returned. Secret. */
export interface PluginCredential extends Pick<User, "token" | "certData" | "keyData"> {
  /** Milliseconds since 1970. Infinite if the plugin states none: the credential then holds until it is rejected. */
  readonly expiresAt: number;
}

/** `execConfig` is the extension of the cluster that is meant for plugins. It may be secret. */
type PluginCluster = Partial<Cluster> & { readonly execConfig: unknown };

/** Rejects with the plugin's stderr, with the `code` of a failed start, with a timeout, or with a SyntaxError for its output. */
export async function runCredentialPlugin(
  exec: Fields,
  cluster: PluginCluster,
  deadlineMs: number,
): Promise<PluginCredential> {
  const own = listOf(exec["env"]).map(({ name, value }) => [String(name), String(value)] as const);
  const environment = {
    ...readEnvironment().variables,
    ...Object.fromEntries(own),
    KUBERNETES_EXEC_INFO: JSON.stringify(execInfo(exec, cluster)),
  };
  const args = Array.isArray(exec["args"]) ? exec["args"].map(String) : [];
  const { exitCode, notStarted, timedOut, stdout, stderr } = await runChild(
    { path: textIn(exec["command"]) ?? "", arguments: args, environment },
    { deadlineMs, hasSecretOutput: true },
  );
  if (notStarted !== undefined) throw Object.assign(new Error(notStarted), { code: notStarted });
  if (timedOut) throw new ResponseTimeoutError(deadlineMs);
  if (exitCode !== 0) throw new Error(stderr);
  const status = fieldsOf(fieldsOf(JSON.parse(stdout))["status"]);
  const [token, certificate, key] = ["token", "clientCertificateData", "clientKeyData"].map(
    (name) => textIn(status[name]),
  );
  if (!token && !certificate) throw new Error("it returned neither a token nor a certificate");
  return {
    ...(token && { token }),
    ...(certificate && key && { certData: btoa(certificate), keyData: btoa(key) }),
    expiresAt: Date.parse(textIn(status["expirationTimestamp"]) ?? "") || Infinity,
  };
}

function execInfo({ apiVersion, provideClusterInfo }: Fields, cluster: PluginCluster): object {
  const info = {
    server: cluster.server,
    "tls-server-name": cluster.tlsServerName,
    "insecure-skip-tls-verify": cluster.skipTLSVerify || undefined,
    "certificate-authority-data": cluster.caData,
    config: cluster.execConfig,
  };
  const spec = { interactive: false, ...(provideClusterInfo === true && { cluster: info }) };
  return { apiVersion, kind: "ExecCredential", spec };
}
