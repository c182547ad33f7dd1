import { parseKubeconfig } from "../../adapters/kubernetes/kubeconfig";
import { kubernetesApi, type KubernetesApiOptions } from "../../adapters/kubernetes/kubernetes-api";
import { PortError, type Talosctl, unlessPortError } from "../../ports";
import type { OpenCluster } from "./dependencies";

const defaultHttpsPort = "443";

/**
 * Finds the `--endpoint` for `talosctl upgrade-k8s`, which uses the kubeconfig from Talos instead of ours
 * (Talos v1.13.0 pkg/cluster/kubernetes.go). The server of the user's kubeconfig is tried first, since the one in Talos'
 * kubeconfig may be reachable only from the nodes. Returns undefined if only the latter is reachable. Throws PortError
 * if neither is.
 */
export async function endpointForTalosctl(
  { given, own }: { readonly given: string; readonly own: string },
  apiOptions: KubernetesApiOptions,
): Promise<string | undefined> {
  const endpoint = endpointOf(parseKubeconfig(given).server);
  const failures: string[] = [];
  for (const candidate of endpoint === undefined ? [undefined] : [endpoint, undefined]) {
    const server = candidate === undefined ? undefined : `https://${candidate}`;
    try {
      await kubernetesApi(own, { ...apiOptions, server }).clusterUid();
      return candidate;
    } catch (error) {
      if (!(error instanceof PortError)) throw error;
      failures.push(`${candidate ?? hostOf(parseKubeconfig(own).server)}: ${error.message}`);
    }
  }
  throw new PortError({ kind: "unreachable", message: failures.join("; ") });
}

/** Wraps talosctl to use the endpoint that preflight checks tested. If none works, talosctl reports the error. */
export function withKubernetesEndpoint(
  talosctl: Talosctl,
  { endpointForTalosctl: find }: Pick<OpenCluster, "endpointForTalosctl">,
): Talosctl {
  if (find === undefined) return talosctl;
  return {
    ...talosctl,
    upgradeKubernetes: async (command, options) => {
      const endpoint = await unlessPortError(find());
      const endpointOption = endpoint === undefined ? {} : { endpoint };
      return talosctl.upgradeKubernetes({ ...command, ...endpointOption }, options);
    },
  };
}

/** Host and port for `--endpoint`; undefined for a server URL with a path, which the flag cannot express. */
function endpointOf(server: string): string | undefined {
  if (!URL.canParse(server)) return undefined;
  const { protocol, hostname, port, pathname } = new URL(server);
  if (protocol !== "https:" || pathname !== "/") return undefined;
  return `${hostname}:${port === "" ? defaultHttpsPort : port}`;
}

function hostOf(server: string): string {
  return URL.canParse(server) ? new URL(server).host : "the endpoint that Talos names";
}
