import { resolve } from "node:path";
import { currentContextOf, KubeconfigError } from "../../adapters/kubernetes/kubeconfig";
import { authorityOf } from "../../adapters/talos/credentials";
import type { ClusterFiles } from "../../errors/cluster-files";
import { UpgradeError } from "../../errors/upgrade-error";
import type { Request } from "../../model/request";
import type { Clock, Files } from "../../ports";
import { readKubeconfig, readTalosconfig } from "./read-access";

interface ReadingPorts {
  readonly files: Pick<Files, "readText">;
  readonly clock: Pick<Clock, "now">;
}

const fingerprintLength = 6;

/** What printed commands need to reach the request's cluster. Undefined if its talosconfig is unusable. */
export async function readClusterFiles(
  request: Pick<Request, "talosconfig" | "context" | "kubeconfig">,
  ports: ReadingPorts,
): Promise<ClusterFiles | undefined> {
  const read = await readTalosconfig(request, ports).catch(unlessUnusable);
  if (read === undefined) return undefined;
  const { talosconfig, kubeconfig } = request;
  const { context } = read.access;
  const kubernetesContext = await readKubeconfig(request, ports.files)
    .then((text) => text && currentContextOf(text))
    .catch(unlessUnusable);
  // The fingerprint of its CA distinguishes the cluster from others of the same name.
  const fingerprint = authorityOf(read.access).slice(0, fingerprintLength);
  return {
    ...(talosconfig.kind === "path" && {
      talosconfig: { path: resolve(talosconfig.path), context },
    }),
    ...(kubeconfig?.kind === "path" &&
      kubernetesContext !== undefined && {
        kubeconfig: { path: resolve(kubeconfig.path), context: kubernetesContext },
      }),
    fileName: `${context.replace(/[^\w.-]+/g, "-").slice(0, 40)}-${fingerprint}`,
  };
}

/** Connecting to the cluster reports the problem. */
function unlessUnusable(error: unknown): undefined {
  if (!(error instanceof UpgradeError || error instanceof KubeconfigError)) throw error;
}
