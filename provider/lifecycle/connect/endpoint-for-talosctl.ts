import { parseKubeconfig } from "../../adapters/kubernetes/kubeconfig";
import { kubernetesApi, type KubernetesApiOptions } from "../../adapters/kubernetes/kubernetes-api";
import { PortError, type Talosctl } from "../../ports";
import type { OpenCluster } from "../dependencies";

/** What a port of the API server is where an address names none. */
const webPort = "443";

/**
 * Finds the `--endpoint` for `talosctl upgrade-k8s`, which takes the kubeconfig that Talos hands out, not ours
 * (v1.13.0 pkg/cluster/kubernetes.go). The server of the given kubeconfig is tried first, since the one that Talos
 * names may be known to the nodes alone. Undefined where only the latter answers. Throws PortError where neither
 * does.
 */
export async function endpointForTalosctl(
  { given, own }: { readonly given: string; readonly own: string },
  calling: KubernetesApiOptions,
): Promise<string | undefined> {
  const endpoint = endpointOf(parseKubeconfig(given).server);
  const failures: string[] = [];
  for (const candidate of endpoint === undefined ? [undefined] : [endpoint, undefined]) {
    const server = candidate === undefined ? undefined : `https://${candidate}`;
    try {
      await kubernetesApi(own, { ...calling, server }).clusterUid();
      return candidate;
    } catch (error) {
      if (!(error instanceof PortError)) throw error;
      failures.push(`${candidate ?? hostOf(parseKubeconfig(own).server)}: ${error.message}`);
    }
  }
  throw new PortError({ kind: "unreachable", message: failures.join("; ") });
}

/** The same talosctl, which takes the way that was rehearsed. Where there is none, its own words tell why. */
export function goingByEndpoint(
  talosctl: Talosctl,
  { endpointForTalosctl: find }: Pick<OpenCluster, "endpointForTalosctl">,
): Talosctl {
  if (find === undefined) return talosctl;
  return {
    ...talosctl,
    upgradeKubernetes: async (command, options) => {
      const endpoint = await find().catch((error: unknown) => {
        if (error instanceof PortError) return undefined;
        throw error;
      });
      const way = endpoint === undefined ? {} : { endpoint };
      return talosctl.upgradeKubernetes({ ...command, ...way }, options);
    },
  };
}

/** Host and port as `--endpoint` takes them; undefined for a server below a path, which it cannot name. */
function endpointOf(server: string): string | undefined {
  if (!URL.canParse(server)) return undefined;
  const { protocol, hostname, port, pathname } = new URL(server);
  if (protocol !== "https:" || pathname !== "/") return undefined;
  return `${hostname}:${port === "" ? webPort : port}`;
}

function hostOf(server: string): string {
  return URL.canParse(server) ? new URL(server).host : "the endpoint that Talos names";
}
