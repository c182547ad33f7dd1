import type { OpenCluster } from "../../provider/lifecycle/connect/dependencies";
import type { Request } from "../../provider/model/request";
import type { Clock, Files, TalosApi } from "../../provider/ports";
import { readKubeconfig, readTalosconfig } from "../../provider/lifecycle/connect/read-access";
import { UpgradeError } from "../../provider/errors/upgrade-error";
import { readEnvironment } from "../../provider/adapters/system/environment";
import { requestLimiter } from "../../provider/ports/requests";
import { talosApi } from "../../provider/adapters/talos/talos-api";
import { kubernetesApi } from "../../provider/adapters/kubernetes/kubernetes-api";
import { authorityOf } from "../../provider/adapters/talos/credentials";
import { kubernetesJournals } from "../../provider/adapters/kubernetes/kubernetes-journals";
import { kubernetesLeases } from "../../provider/adapters/kubernetes/kubernetes-leases";
import { observeForBackup } from "../../provider/observe/observe-for-backup";
import type { BackupSubject } from "../../provider/backup/subject";
import { type LazyTalosClient, lazyTalosClient } from "../../provider/adapters/talos/lazy-client";
import { restoreReads } from "../../provider/adapters/talos/restore-reads";
import type { RestoreReads } from "../../provider/ports/restore";
import { retryingReads } from "../../provider/adapters/talos/retry-reads";

/** The clients that a backup needs. */
export interface ClusterToBackUp extends Pick<
  OpenCluster,
  | "name"
  | "talosAuthority"
  | "talos"
  | "talosEndpoints"
  | "kubernetes"
  | "leases"
  | "journals"
  | "close"
> {
  readonly subject: () => Promise<BackupSubject>;
}

export interface BackupAccess extends Pick<Request, "talosconfig" | "context" | "kubeconfig"> {
  /**
   * Defaults to the talosconfig context, which Talos always names `default` for service accounts (v1.13.0
   * crd_controller.go).
   */
  readonly clusterName: string | undefined;
}

const connectTimeoutMs = 6_000;

const maxConcurrentRequests = 8;

/**
 * Creates clients that need only the os:etcd:backup role. Sends no requests. Throws TALOSCONFIG_UNUSABLE and
 * KUBECONFIG_UNREADABLE.
 */
export async function openForBackup(
  request: BackupAccess,
  ports: { readonly files: Files; readonly clock: Clock },
): Promise<ClusterToBackUp> {
  const { access } = await readTalosconfig(request, ports);
  const kubeconfig = await readKubeconfig(request, ports.files);
  if (kubeconfig === undefined) {
    const reason = "none was provided, and Talos does not issue one to the os:etcd:backup role";
    throw new UpgradeError("KUBECONFIG_UNREADABLE", { values: { reason, cause: "none" } });
  }
  const { variables } = readEnvironment();
  const clientOptions = {
    clock: ports.clock,
    variables,
    limiter: requestLimiter(maxConcurrentRequests),
  };
  const talos = retryingReads(
    talosApi(access, { ...clientOptions, connectTimeoutMs }),
    ports.clock,
  );
  const kubernetes = kubernetesApi(kubeconfig, clientOptions);
  return {
    name: request.clusterName ?? access.context,
    talosAuthority: authorityOf(access),
    talos,
    kubernetes,
    leases: kubernetesLeases(kubeconfig, clientOptions),
    journals: kubernetesJournals(kubeconfig, clientOptions),
    subject: () => observeForBackup({ talos, kubernetes, clock: ports.clock }),
    close: () => {
      talos.close();
    },
  };
}

/** A client for the Talos API, which works even when Kubernetes is down. */
export interface OpenTalos {
  /** Context of the talosconfig. */
  readonly name: string;
  /** SHA-256 of the Talos API's CA certificate. */
  readonly talosAuthority: string;
  /** Host names or addresses from the talosconfig. */
  readonly endpoints: readonly string[];
  readonly talos: TalosApi & RestoreReads;
  readonly client: LazyTalosClient;
}

/** Sends no requests. Throws TALOSCONFIG_UNUSABLE. */
export async function openTalos(
  request: Pick<Request, "talosconfig" | "context">,
  ports: { readonly files: Pick<Files, "readText">; readonly clock: Clock },
): Promise<OpenTalos> {
  const { access } = await readTalosconfig(request, ports);
  const { variables } = readEnvironment();
  const options = { clock: ports.clock, connectTimeoutMs, variables };
  const client = lazyTalosClient(access, options);
  return {
    name: access.context,
    talosAuthority: authorityOf(access),
    endpoints: access.endpoints.map(({ host }) => host),
    talos: { ...talosApi(access, { ...options, client }), ...restoreReads(client.client) },
    client,
  };
}
