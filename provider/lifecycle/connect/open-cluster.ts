import { backupStores } from "../../backup/stores/open-stores";
import { UpgradeError, withValues, hasCode } from "../../errors/upgrade-error";
import { withFailover } from "../../adapters/kubernetes/failover";
import {
  KubeconfigError,
  forNodeServer,
  pinsAuthority,
} from "../../adapters/kubernetes/kubeconfig";
import { kubernetesApi, type KubernetesApiOptions } from "../../adapters/kubernetes/kubernetes-api";
import { kubernetesInspection } from "../../adapters/kubernetes/kubernetes-inspection";
import { kubernetesJournals } from "../../adapters/kubernetes/kubernetes-journals";
import { kubernetesLeases } from "../../adapters/kubernetes/kubernetes-leases";
import type { LazyClient } from "../../adapters/kubernetes/lazy-client";
import { cordonAnnotation } from "../../model/node";
import type { Request } from "../../model/request";
import { assertSameCluster } from "../../observe/identity";
import {
  readMembers,
  startKubernetesReads,
  contactError,
  type ClusterReads,
} from "../../observe/read-cluster";
import { observe, type ObserveOptions } from "../../observe/observe";
import {
  type Clock,
  type Files,
  type KubernetesApi,
  PortError,
  type TalosApi,
  isPortError,
} from "../../ports";
import { unusedProxy } from "../../adapters/system/proxies";
import { requestLimiter } from "../../ports/requests";
import { readEnvironment } from "../../adapters/system/environment";
import { authorityOf } from "../../adapters/talos/credentials";
import { lazyTalosClient } from "../../adapters/talos/lazy-client";
import { talosApi, talosInspection } from "../../adapters/talos/talos-api";
import { type TalosAccess, wrongPortRemedy } from "../../adapters/talos/talosconfig";
import type { OpenCluster } from "./dependencies";
import { endpointForTalosctl } from "./endpoint-for-talosctl";
import { explainUnreachable } from "./explain-unreachable";
import { readKubeconfig, readTalosconfig } from "./read-access";
import type { Server } from "../../adapters/kubernetes/node-failover";
import {
  endpointOf,
  type KnownCluster,
  maxConcurrentRequests,
  nodeClientOf,
  openKubernetesClient,
  resolveEndpoint,
  serverHost,
} from "./api-servers";
import type { KubernetesEndpoint } from "../../ports/endpoints";
import { retryingReads } from "../../adapters/talos/retry-reads";
import { onlyWorkersRemedy, surveyEndpoints } from "./worker-endpoints";
import { OnlyWorkersError } from "../../adapters/talos/port-error";

/** How long prefetched responses stay valid: about the time that listing many nodes takes. */
const freshMs = 2_000;

interface OpeningPorts {
  readonly files: Files;
  readonly clock: Clock;
  /** Reports that the kubeconfig from Talos is used in place of the user's. */
  readonly warn?: ((line: string) => void) | undefined;
}

const fallbackWarning =
  "The Kubernetes API is unreachable through your kubeconfig. Continuing with the admin kubeconfig from Talos.";

/** Without a response in this time, the cluster counts as unreachable, so that a preview ends within 15 seconds. */
const connectionTimeoutMs = 9_000;

/**
 * Connects to the Talos and Kubernetes APIs of the requested cluster. Throws TALOSCONFIG_UNUSABLE, KUBECONFIG_UNREADABLE,
 * CLUSTER_WITHOUT_KUBERNETES, and CLUSTER_UNREACHABLE within 9 seconds.
 */
export async function openCluster(request: Request, ports: OpeningPorts): Promise<OpenCluster> {
  const { clock, files } = ports;
  const { access, text } = await readTalosconfig(request, ports);
  const given = await readKubeconfig(request, files);
  // All requests to the cluster share one connection and one concurrency limit.
  const { variables } = readEnvironment();
  const apiOptions = { clock, variables, limiter: requestLimiter(maxConcurrentRequests) };
  const connection = {
    ...apiOptions,
    connectTimeoutMs: 6_000,
    renew: async () => (await readTalosconfig(request, ports)).access,
  };
  const shared = { ...connection, client: lazyTalosClient(access, connection) };
  const talos = retryingReads(talosApi(access, shared), clock);
  const { close } = shared.client;
  const talosEndpoints = access.endpoints.map(({ host }) => host);
  // Once Talos has responded: the address at which Kubernetes is expected.
  let kubernetesHost: string | undefined;
  const onTalos = (host: string): void => {
    kubernetesHost = host;
  };
  try {
    // Load gRPC first, so that it does not count against the connection timeout.
    const endpointRoles = surveyEndpoints(await shared.client.client(), access.endpoints, clock);
    const readAgain = () => readKubeconfig(request, files);
    const connecting = connect(talos, given, {
      apiOptions,
      onTalos,
      warn: ports.warn,
      readAgain,
      talosEndpoints,
    });
    const deadline = clock.sleep(connectionTimeoutMs).then(() => {
      throw timeoutError(access, kubernetesHost);
    });
    const { inspection, kubeconfigInUse, takeSnapshot, ...clients } = await Promise.race([
      connecting,
      deadline,
    ]);
    return {
      name: access.context,
      talosAuthority: authorityOf(access),
      talos,
      talosEndpoints: endpointRoles,
      ...clients,
      inspection: {
        talos: retryingReads(talosInspection(access, shared), clock),
        kubernetes: inspection,
      },
      readAccess: async () => ({
        kubeconfig: kubeconfigInUse(),
        talosconfig: (await readTalosconfig(request, ports).catch(() => ({ text }))).text,
        context: access.context,
      }),
      observe: (onCandidates, focus) => takeSnapshot(request, { onCandidates, focus }),
      close,
    };
  } catch (error) {
    const failure = withRemedy(toUnreachable(error), access, variables);
    if (rejectsInheritedKubeconfig(failure, request)) {
      close();
      const opened = await openCluster({ ...request, kubeconfig: undefined }, ports);
      return { ...opened, isKubeconfigRejected: true };
    }
    const cluster = {
      request,
      identity: { uid: request.storedClusterUid, talosAuthority: authorityOf(access) },
      endpoints: talosEndpoints,
    };
    // A diagnosis needs the Talos API.
    const [diagnosis, isLockedOut] =
      kubernetesHost !== undefined
        ? await Promise.all([
            explainUnreachable(
              failure,
              { talos, clock, backupStores: backupStores({ files, clock }) },
              cluster,
            ),
            given !== undefined && isLockedOutByCordon(failure, talos, apiOptions),
          ])
        : [];
    close();
    if (isLockedOut !== true) throw diagnosis ?? failure;
    ports.warn?.(fallbackWarning);
    return openCluster({ ...request, kubeconfig: undefined }, ports);
  }
}

/** Names the API that is still awaited, and its address. */
function timeoutError(
  { endpoints }: TalosAccess,
  kubernetesHost: string | undefined,
): UpgradeError {
  const hosts = kubernetesHost ?? endpoints.map(({ text }) => text).join(", ");
  const message = `no response from ${hosts} within ${connectionTimeoutMs / 1000} s`;
  const api = kubernetesHost === undefined ? "Talos API" : "Kubernetes API";
  return contactError(api, new PortError({ kind: "unreachable", message }));
}

/** Node.js names the address of a refused connection, but not that of a timeout. */
function withHost(error: unknown, host: string): unknown {
  if (!isPortError(error, "unreachable") || error.message.includes(host)) return error;
  return new PortError(
    { kind: error.kind, message: `${error.message} (${host})` },
    { cause: error },
  );
}

/** A kubeconfig that the user has set is not replaced: it may limit the run's permissions on purpose. */
function rejectsInheritedKubeconfig(failure: unknown, { kubeconfig }: Request): boolean {
  if (kubeconfig?.kind !== "content" || kubeconfig.source?.kind !== "stack") return false;
  return hasCode(failure, "ACCESS_REJECTED") && failure.values["api"] === "Kubernetes API";
}

/** A run that was killed may have left the proxy of the user's kubeconfig without a node. Only a run uncordons it. */
async function isLockedOutByCordon(
  failure: unknown,
  talos: TalosApi,
  apiOptions: KubernetesApiOptions,
): Promise<boolean> {
  if (!hasCode(failure, "CLUSTER_UNREACHABLE")) return false;
  const nodes = await talos
    .kubeconfig()
    .then((own) => kubernetesApi(own, { ...apiOptions, callTimeoutMs: 2_000 }).nodes())
    .catch(() => []);
  return nodes.some(({ annotations }) => cordonAnnotation in annotations);
}

interface ConnectOptions extends Pick<OpeningPorts, "warn"> {
  readonly apiOptions: KubernetesApiOptions;
  readonly talosEndpoints: readonly string[];
  readonly onTalos: (kubernetesHost: string) => void;
  readonly readAgain: () => Promise<string | undefined>;
}

/** Checks that both APIs are reachable, and meanwhile prefetches what every observation starts with. */
async function connect(
  talos: TalosApi,
  givenKubeconfig: string | undefined,
  options: ConnectOptions,
) {
  const { apiOptions, onTalos, talosEndpoints } = options;
  const { clock } = apiOptions;
  const requestedAt = clock.now();
  const members = readMembers(talos);
  const ownKubeconfig = await kubeconfigFromTalos(talos);
  const known: KnownCluster = { talosEndpoints };
  const kubeconfig = givenKubeconfig ?? ownKubeconfig;
  const host = serverHost(kubeconfig);
  onTalos(host);
  const { client, preferred, standby, nodeClient, kubeconfigInUse } = openClients(
    { talos, known, givenKubeconfig, ownKubeconfig },
    options,
  );
  let lacksFallback = false;
  let hasFallback = false;
  const shared = { ...apiOptions, client, nodeClient };
  const inUse = kubernetesApi(kubeconfig, shared);
  const throughTalos = standby && {
    clusterUid: () =>
      readUid(standby, apiOptions).then(
        (uid) => {
          hasFallback = true;
          return uid;
        },
        (error: unknown) => {
          lacksFallback = true;
          throw error;
        },
      ),
  };
  const clusterUid = inUse.clusterUid();
  let prefetched: ClusterReads | undefined = {
    members,
    ...startKubernetesReads(inUse, clusterUid),
  };
  known.uid = await clusterUid.catch((error: unknown) => {
    throw toUnreachable(withHost(error, host), "Kubernetes API");
  });
  const server = preferred.server();
  const endpointAddresses = async (): Promise<string[]> => {
    const resolving = [kubeconfig, ownKubeconfig].map((each) => resolveEndpoint(each, clock));
    return (await Promise.all(resolving)).flat();
  };
  let isSameCluster = false;
  return {
    kubernetes: inUse,
    nodeServer: preferred.replacement,
    endpointAddresses,
    endpoints: (): readonly KubernetesEndpoint[] => {
      const own = endpointOf("cluster", standby ?? preferred, ownKubeconfig);
      if (standby === undefined) return [own];
      // Only a request through the kubeconfig from Talos shows that this machine reaches its server.
      const workedAtStart = own.workedAtStart && hasFallback;
      return [{ ...own, workedAtStart }, endpointOf("kubeconfig", preferred, kubeconfig)];
    },
    kubeconfigInUse,
    lacksFallback: () => lacksFallback,
    leases: kubernetesLeases(kubeconfig, shared),
    journals: kubernetesJournals(kubeconfig, shared),
    inspection: kubernetesInspection(kubeconfig, shared),
    endpointForTalosctl:
      givenKubeconfig === undefined && server === undefined
        ? undefined
        : () =>
            endpointForTalosctl(
              { given: forNodeServer(kubeconfig, server), own: ownKubeconfig },
              apiOptions,
            ),
    takeSnapshot: async (request: Request, given: ObserveOptions) => {
      // The prefetched responses are used once, and only while they are fresh.
      const reads = clock.now() - requestedAt <= freshMs ? prefetched : undefined;
      prefetched = undefined;
      const snapshot = await observe({ talos, kubernetes: inUse, clock }, request, {
        ...given,
        reads,
      });
      if (!isSameCluster) {
        await assertSameCluster({ snapshot, talos, inUse, throughTalos }).catch(
          (error: unknown) => {
            throw toUnreachable(error);
          },
        );
      }
      isSameCluster = true;
      const controlPlane = snapshot.nodes.filter(({ role }) => role === "controlplane");
      // A node that is down for this observation may be the only one left later.
      const addresses = controlPlane.map(({ address }) => address);
      known.controlPlane = [...new Set([...addresses, ...(known.controlPlane ?? [])])];
      return snapshot;
    },
  };
}

interface Credentials {
  readonly talos: TalosApi;
  readonly known: KnownCluster;
  readonly givenKubeconfig: string | undefined;
  readonly ownKubeconfig: string;
}

/** The user's credentials are tried on every API server before the admin kubeconfig from Talos is. */
function openClients(
  { talos, known, givenKubeconfig, ownKubeconfig }: Credentials,
  { apiOptions, readAgain, warn }: ConnectOptions,
) {
  let kubeconfig = givenKubeconfig ?? ownKubeconfig;
  const renew = async (server: Server): Promise<string | undefined> => {
    if (known.uid === undefined) return undefined;
    const read = (await readAgain()) ?? (await talos.kubeconfig());
    if (server !== undefined && !pinsAuthority(read)) return undefined;
    const renewed = forNodeServer(read, server);
    await requireSameCluster(kubernetesApi(renewed, apiOptions), known.uid);
    kubeconfig = read;
    return renewed;
  };
  const sources = { talos, known, apiOptions };
  const preferred = openKubernetesClient(kubeconfig, { ...sources, renew });
  const standby =
    givenKubeconfig === undefined ? undefined : openKubernetesClient(ownKubeconfig, sources);
  let isOnStandby = false;
  const failover =
    standby &&
    withFailover({
      preferred,
      standby,
      clock: apiOptions.clock,
      // Until the user's kubeconfig has shown which cluster is meant, no other is used.
      probe: async (client) =>
        known.uid === undefined || (await readUid(client, apiOptions)) === known.uid,
      onSwitch: (client) => {
        isOnStandby = client === standby;
        if (isOnStandby) warn?.(fallbackWarning);
      },
    });
  const kubeconfigInUse = (): string =>
    isOnStandby
      ? forNodeServer(ownKubeconfig, standby?.server())
      : forNodeServer(kubeconfig, preferred.server());
  return {
    client: failover ?? preferred,
    preferred,
    standby,
    nodeClient: nodeClientOf(preferred, kubeconfig, known),
    kubeconfigInUse,
  };
}

function readUid(client: LazyClient, apiOptions: KubernetesApiOptions): Promise<string> {
  return kubernetesApi("", { ...apiOptions, client }).clusterUid();
}

/** Talos 1.14 can run without Kubernetes (internal/app/machined/internal/server/v1alpha1/v1alpha1_server.go, Kubeconfig). */
async function kubeconfigFromTalos(talos: TalosApi): Promise<string> {
  try {
    return await talos.kubeconfig();
  } catch (error) {
    if (error instanceof PortError && error.message.includes("API server CA config is not set"))
      throw new UpgradeError("CLUSTER_WITHOUT_KUBERNETES", { cause: error });
    throw error;
  }
}

/** A kubeconfig that is read again may now point to another cluster. */
async function requireSameCluster(kubernetes: KubernetesApi, clusterUid: string): Promise<void> {
  const actualUid = await kubernetes.clusterUid();
  if (actualUid === clusterUid) return;
  const difference = `kube-system had the UID ${clusterUid}, and has ${actualUid} through the kubeconfig that was read again`;
  throw new UpgradeError("CLUSTER_MISMATCH", { values: { difference } });
}

function toUnreachable(error: unknown, api = "Talos or Kubernetes API"): unknown {
  if (error instanceof KubeconfigError) {
    const values = { reason: error.reason };
    return new UpgradeError("KUBECONFIG_UNREADABLE", { values, cause: error });
  }
  return error instanceof PortError ? contactError(api, error) : error;
}

/** Adds advice about a proxy or port if one may be the cause. The proxy's password is omitted. */
function withRemedy(
  error: unknown,
  { proxy = "direct", endpoints }: Pick<TalosAccess, "proxy" | "endpoints">,
  variables: Readonly<Record<string, string>>,
): unknown {
  if (!hasCode(error, "CLUSTER_UNREACHABLE")) return error;
  if (error.cause instanceof OnlyWorkersError)
    return withValues(error, { remedy: onlyWorkersRemedy });
  const remedy =
    error.values["api"] === "Kubernetes API" && URL.canParse(proxy)
      ? `The proxy-url of the talosconfig (${new URL(proxy).protocol}//${new URL(proxy).host}) applies only to Talos. Set proxy-url in the kubeconfig too, or HTTPS_PROXY for both.`
      : (unusedProxy(variables) ??
        (error.values["api"] === "Kubernetes API" ? undefined : wrongPortRemedy(endpoints)));
  return remedy === undefined ? error : withValues(error, { remedy });
}
