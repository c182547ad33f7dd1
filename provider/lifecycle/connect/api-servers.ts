import { lookup } from "node:dns/promises";
import { isIPv6 } from "node:net";
import {
  forNodeServer,
  hasProxy,
  parseKubeconfig,
  pinsAuthority,
  usesPlugin,
} from "../../adapters/kubernetes/kubeconfig";
import { type KubernetesApiOptions, lazyClient } from "../../adapters/kubernetes/lazy-client";
import {
  type NodeFailoverClient,
  type Server,
  withNodeFailover,
} from "../../adapters/kubernetes/node-failover";
import { fieldsOf, textIn } from "../../model/fields";
import type { EndpointName } from "../../model/path-names";
import { discoverControlPlane } from "../../observe/discovered-members";
import type { Clock, TalosApi } from "../../ports";
import { requestLimiter } from "../../ports/requests";
import { unreachableAfter } from "../../ports/waiting";
import { isServerFailure } from "../../adapters/kubernetes/failover";
import type { KubernetesEndpoint } from "../../ports/endpoints";

/** Maximum concurrent requests for the whole cluster. */
export const maxConcurrentRequests = 32;

/** The default of `cluster.controlPlane.localAPIServerPort`. */
const defaultPort = "6443";
const lookupTimeout = { ms: 1_500, message: "request timed out" };

/** What a connection has learned about its cluster so far. */
export interface KnownCluster {
  /** The hosts of the talosconfig's endpoints. */
  readonly talosEndpoints: readonly string[];
  uid?: string;
  /** The addresses of the control-plane nodes that observations have shown. */
  controlPlane?: readonly string[];
}

interface ClientSources {
  readonly talos: Pick<TalosApi, "members">;
  readonly known: KnownCluster;
  readonly apiOptions: KubernetesApiOptions;
  /** Reloads the kubeconfig, for use with this server. */
  readonly renew?: (server: Server) => Promise<string | undefined>;
}

/** A client for the kubeconfig's server, which takes the same credentials to a control-plane node if that one fails. */
export function openKubernetesClient(
  kubeconfig: string,
  sources: ClientSources,
): NodeFailoverClient {
  const { known, apiOptions, renew } = sources;
  return withNodeFailover({
    clock: apiOptions.clock,
    mayPrompt: usesPlugin(kubeconfig),
    open: (server) => {
      const options = { ...apiOptions, renew: renew && (() => renew(server)) };
      // Requests that hang on the failed server must not hold up those to its replacement.
      if (server !== undefined) options.limiter = requestLimiter(maxConcurrentRequests);
      return lazyClient(forNodeServer(kubeconfig, server), options);
    },
    findServers: async () => {
      if (!pinsAuthority(kubeconfig)) return [];
      const addresses = known.controlPlane ?? (await discoverAddresses(sources));
      return listApiServers(parseKubeconfig(kubeconfig).server, known.talosEndpoints, addresses, {
        hasProxy: hasProxy(kubeconfig),
      });
    },
    probe: async ({ get }) => {
      const { metadata } = fieldsOf(await get("/api/v1/namespaces/kube-system"));
      const uid = textIn(fieldsOf(metadata)["uid"]);
      if (uid === undefined || uid !== (known.uid ?? uid))
        throw new Error("the API server belongs to another cluster");
    },
  });
}

async function discoverAddresses({ talos, known, apiOptions }: ClientSources): Promise<string[]> {
  const members: TalosApi["members"] = (node) =>
    unreachableAfter(apiOptions.clock, lookupTimeout, talos.members(node));
  const discovered = await discoverControlPlane({ members }, known.talosEndpoints);
  return discovered.flatMap(({ addresses }) => addresses);
}

/** The URLs at which control-plane nodes may serve the API, other than the endpoint itself. */
export function listApiServers(
  endpoint: string,
  talosEndpoints: readonly string[],
  addresses: readonly string[],
  route = { hasProxy: false },
): string[] {
  if (!URL.canParse(endpoint)) return [];
  const url = new URL(endpoint);
  const isNode = addresses.includes(hostOf(url));
  const remote = talosEndpoints.filter((host) => !/^(?:localhost|127\.[\d.]+|::1)$/.test(host));
  // Behind a tunnel, the nodes' addresses belong to another network than this machine's. A proxy-url leads there.
  if (remote.length === 0 && !isNode && !route.hasProxy) return [];
  const port = isNode ? url.port || "443" : defaultPort;
  return [...new Set([...remote, ...addresses])]
    .map((host) => `https://${isIPv6(host) ? `[${host}]` : host}:${port}`)
    .filter((server) => URL.canParse(server) && new URL(server).host !== url.host);
}

/** Opens the API server of one control-plane node, if it is the kubeconfig's server or one that the failover may use. */
export function nodeClientOf(
  { connect }: Pick<NodeFailoverClient, "connect">,
  kubeconfig: string,
  known: KnownCluster,
): KubernetesApiOptions["nodeClient"] {
  return (address) => {
    const { server: endpoint } = parseKubeconfig(kubeconfig);
    const isOfNode = (url: string): boolean =>
      URL.canParse(url) && hostOf(new URL(url)) === address;
    if (isOfNode(endpoint)) return connect(undefined);
    const route = { hasProxy: hasProxy(kubeconfig) };
    const server = listApiServers(
      endpoint,
      known.talosEndpoints,
      known.controlPlane ?? [],
      route,
    ).find(isOfNode);
    return server !== undefined && pinsAuthority(kubeconfig) ? connect(server) : undefined;
  };
}

/** The kubeconfig's own server. It has worked so far unless the client has left it. */
export function endpointOf(
  name: EndpointName,
  { connect, server }: NodeFailoverClient,
  kubeconfig: string,
): KubernetesEndpoint {
  return {
    name,
    host: serverHost(kubeconfig),
    workedAtStart: server() === undefined,
    responds: async () => {
      try {
        const { get } = await connect(undefined);
        await get("/api/v1/namespaces/kube-system");
        return true;
      } catch (error) {
        return !isServerFailure(error);
      }
    },
  };
}

/** Host and port, without the credentials that a URL may have. */
export function serverHost(kubeconfig: string): string {
  const { server } = parseKubeconfig(kubeconfig);
  return URL.canParse(server) ? new URL(server).host : "the server of the kubeconfig";
}

/** The IP addresses of the kubeconfig's server. Empty if its name does not resolve on this machine. */
export async function resolveEndpoint(kubeconfig: string, clock: Clock): Promise<string[]> {
  try {
    const host = hostOf(new URL(parseKubeconfig(kubeconfig).server));
    const found = await unreachableAfter(clock, lookupTimeout, lookup(host, { all: true }));
    return found.map(({ address }) => address);
  } catch {
    return [];
  }
}

function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[|\]$/g, "");
}
