import type { OpenCluster } from "../../provider/lifecycle/dependencies";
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

/** A cluster that is only backed up. */
export interface ClusterToBackUp extends Pick<
  OpenCluster,
  "name" | "talosAuthority" | "talos" | "kubernetes" | "leases" | "journals" | "close"
> {
  readonly subject: () => Promise<BackupSubject>;
}

export interface WayToBackUp extends Pick<Request, "talosconfig" | "context" | "kubeconfig"> {
  /**
   * Default: the context of the talosconfig. For service accounts Talos always calls it `default` (v1.13.0
   * crd_controller.go).
   */
  readonly clusterName: string | undefined;
}

const connectTimeoutMs = 6_000;

const requestsAtOnce = 8;

/**
 * Opens a cluster with the role os:etcd:backup. Sends nothing yet. Throws TALOSCONFIG_UNUSABLE and
 * KUBECONFIG_UNREADABLE.
 */
export async function openForBackup(
  request: WayToBackUp,
  ports: { readonly files: Files; readonly clock: Clock },
): Promise<ClusterToBackUp> {
  const { access } = await readTalosconfig(request, ports);
  const kubeconfig = await readKubeconfig(request, ports.files);
  if (kubeconfig === undefined) {
    const reason = "you gave none, and Talos provides none to the role os:etcd:backup";
    throw new UpgradeError("KUBECONFIG_UNREADABLE", { values: { reason, cause: "none" } });
  }
  const { variables } = readEnvironment();
  const calling = { clock: ports.clock, variables, limiter: requestLimiter(requestsAtOnce) };
  const talos = talosApi(access, { ...calling, connectTimeoutMs });
  const kubernetes = kubernetesApi(kubeconfig, calling);
  return {
    name: request.clusterName ?? access.context,
    talosAuthority: authorityOf(access),
    talos,
    kubernetes,
    leases: kubernetesLeases(kubeconfig, calling),
    journals: kubernetesJournals(kubeconfig, calling),
    subject: () => observeForBackup({ talos, kubernetes, clock: ports.clock }),
    close: () => {
      talos.close();
    },
  };
}

/** A cluster's Talos API, which answers even if Kubernetes is lost. */
export interface OpenTalos {
  /** Context of the talosconfig. */
  readonly name: string;
  /** SHA-256 of the authority of its Talos API. */
  readonly talosAuthority: string;
  /** Names or addresses in the talosconfig. */
  readonly endpoints: readonly string[];
  readonly talos: TalosApi;
  /** The file of the talosconfig, if talosctl can use it as it is. */
  readonly talosconfigPath: string | undefined;
}

/** Sends nothing yet. Throws TALOSCONFIG_UNUSABLE. */
export async function openTalos(
  request: Pick<Request, "talosconfig" | "context">,
  ports: { readonly files: Pick<Files, "readText">; readonly clock: Clock },
): Promise<OpenTalos> {
  const { access, usablePath } = await readTalosconfig(request, ports);
  const { variables } = readEnvironment();
  return {
    name: access.context,
    talosAuthority: authorityOf(access),
    talosconfigPath: usablePath,
    endpoints: access.endpoints.map(({ host }) => host),
    talos: talosApi(access, { clock: ports.clock, connectTimeoutMs, variables }),
  };
}
