import { UpgradeError } from "../../errors/upgrade-error";
import { KubeconfigError } from "../../adapters/kubernetes/kubeconfig";
import { kubernetesApi, type KubernetesApiOptions } from "../../adapters/kubernetes/kubernetes-api";
import { kubernetesInspection } from "../../adapters/kubernetes/kubernetes-inspection";
import { kubernetesJournals } from "../../adapters/kubernetes/kubernetes-journals";
import { kubernetesLeases } from "../../adapters/kubernetes/kubernetes-leases";
import { lazyClient } from "../../adapters/kubernetes/lazy-client";
import type { Request } from "../../model/request";
import { assertSameCluster } from "../../observe/identity";
import {
  askMembers,
  askWholeKubernetes,
  contactError,
  type WholeCluster,
} from "../../observe/read-cluster";
import { observe } from "../../observe/observe";
import { type Clock, type Files, type KubernetesApi, PortError, type TalosApi } from "../../ports";
import type { KubernetesInspection } from "../../ports/inspection";
import type { Journals, Leases } from "../../ports/leases";
import { unusedProxy } from "../../adapters/system/proxies";
import { requestLimiter } from "../../ports/requests";
import { readEnvironment } from "../../adapters/system/environment";
import { authorityOf } from "../../adapters/talos/credentials";
import { lazyTalosClient } from "../../adapters/talos/lazy-client";
import { talosApi, talosInspection } from "../../adapters/talos/talos-api";
import { type TalosAccess, wrongPortRemedy } from "../../adapters/talos/talosconfig";
import type { OpenCluster } from "../dependencies";
import { endpointForTalosctl } from "./endpoint-for-talosctl";
import { explainSilence } from "./explain-unreachable";
import { readKubeconfig, readTalosconfig } from "./read-access";

/** Requests in flight for the whole cluster. */
const requestsAtOnce = 32;

/**
 * How long what was asked at the opening may be used, in milliseconds: as long as a list of many nodes takes to
 * come.
 */
const freshMs = 2_000;

interface OpeningPorts {
  readonly files: Files;
  readonly clock: Clock;
}

/**
 * After so many milliseconds without an answer, a cluster counts as unreachable. So a preview tells it within 15
 * seconds.
 */
const firstContactMs = 9_000;

/**
 * Connects to the cluster of the request, both sides of it. Throws TALOSCONFIG_UNUSABLE, KUBECONFIG_UNREADABLE,
 * CLUSTER_WITHOUT_KUBERNETES, and CLUSTER_UNREACHABLE within 9 seconds.
 */
export async function openCluster(request: Request, ports: OpeningPorts): Promise<OpenCluster> {
  const { clock, files } = ports;
  const { access, text } = await readTalosconfig(request, ports);
  const given = await readKubeconfig(request, files);
  // One connection and one bound for all that is asked of the cluster.
  const { variables } = readEnvironment();
  const calling = { clock, variables, limiter: requestLimiter(requestsAtOnce) };
  const connection = {
    ...calling,
    connectTimeoutMs: 6_000,
    renew: async () => (await readTalosconfig(request, ports)).access,
  };
  const shared = { ...connection, client: lazyTalosClient(access, connection) };
  const talos = talosApi(access, shared);
  const close = (): void => {
    shared.client.close();
  };
  let doesTalosAnswer = false;
  const onTalos = (): void => {
    doesTalosAnswer = true;
  };
  try {
    // That it takes time to load gRPC is no silence of the cluster.
    await shared.client.client();
    const sides = await withinFirstContact(
      clock,
      connect(talos, given, {
        calling,
        onTalos,
        readAgain: () => readKubeconfig(request, files),
      }),
    );
    const inspection = {
      talos: talosInspection(access, shared),
      kubernetes: sides.inspection,
    };
    return {
      name: access.context,
      talosAuthority: authorityOf(access),
      talos,
      kubernetes: sides.inUse,
      leases: sides.leases,
      journals: sides.journals,
      inspection,
      endpointForTalosctl: sides.endpointForTalosctl,
      readAccess: async () => ({
        kubeconfig: sides.kubeconfig(),
        talosconfig: (await readTalosconfig(request, ports).catch(() => ({ text }))).text,
        context: access.context,
      }),
      observe: observation(talos, sides, { request, clock }),
      close,
    };
  } catch (error) {
    const told = withRemedy(toUnreachable(error), access, variables);
    const place = { directory: request.backupDirectory, clusterName: access.context };
    // Where Talos itself was silent, there is nothing more to ask.
    const lost = doesTalosAnswer
      ? await explainSilence(told, { talos, clock, files }, place)
      : undefined;
    close();
    throw lost ?? told;
  }
}

interface KubernetesSides {
  readonly inUse: KubernetesApi;
  /** That of the side in use, as it was read last. */
  readonly kubeconfig: () => string;
  /** Through the side in use. */
  readonly leases: Leases;
  readonly journals: Journals;
  /** Of the side in use. */
  readonly inspection: KubernetesInspection;
  /** Undefined where no other kubeconfig than Talos' own is in use. */
  readonly throughTalos: KubernetesApi | undefined;
  readonly endpointForTalosctl: OpenCluster["endpointForTalosctl"];
  /** What the first observation need not ask again. */
  readonly ahead: { readonly whole: WholeCluster; readonly askedAt: number };
}

/** Proves that both APIs answer at all, and asks meanwhile what every observation begins with. */
async function connect(
  talos: TalosApi,
  givenKubeconfig: string | undefined,
  {
    calling,
    onTalos,
    readAgain,
  }: {
    readonly calling: KubernetesApiOptions;
    readonly onTalos: () => void;
    readonly readAgain: () => Promise<string | undefined>;
  },
): Promise<KubernetesSides> {
  const askedAt = calling.clock.now();
  const members = askMembers(talos);
  const ownKubeconfig = await kubeconfigFromTalos(talos);
  onTalos();
  let kubeconfig = givenKubeconfig ?? ownKubeconfig;
  const proven: { uid?: string } = {};
  const renew = async (): Promise<string | undefined> => {
    if (proven.uid === undefined) return undefined;
    const read = (await readAgain()) ?? (await talos.kubeconfig());
    await requireSameCluster(kubernetesApi(read, calling), proven.uid);
    kubeconfig = read;
    return read;
  };
  const shared = { ...calling, client: lazyClient(kubeconfig, { ...calling, renew }) };
  const inUse = kubernetesApi(kubeconfig, shared);
  const throughTalos =
    givenKubeconfig === undefined ? undefined : kubernetesApi(ownKubeconfig, calling);
  const clusterUid = inUse.clusterUid();
  const whole = { members, ...askWholeKubernetes(inUse, clusterUid) };
  proven.uid = await clusterUid.catch((error: unknown) => {
    throw toUnreachable(error, "Kubernetes API");
  });
  return {
    inUse,
    kubeconfig: () => kubeconfig,
    leases: kubernetesLeases(kubeconfig, shared),
    journals: kubernetesJournals(kubeconfig, shared),
    inspection: kubernetesInspection(kubeconfig, shared),
    throughTalos,
    endpointForTalosctl:
      givenKubeconfig === undefined
        ? undefined
        : () => endpointForTalosctl({ given: givenKubeconfig, own: ownKubeconfig }, calling),
    ahead: { whole, askedAt },
  };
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

/** A file that is read again may lead elsewhere by now. */
async function requireSameCluster(kubernetes: KubernetesApi, clusterUid: string): Promise<void> {
  const leadsTo = await kubernetes.clusterUid();
  if (leadsTo === clusterUid) return;
  const difference = `kube-system had the UID ${clusterUid}, and has ${leadsTo} through the kubeconfig that was read again`;
  throw new UpgradeError("CLUSTER_MISMATCH", { values: { difference } });
}

function observation(
  talos: TalosApi,
  { inUse, throughTalos, ahead }: KubernetesSides,
  { request, clock }: { readonly request: Request; readonly clock: Clock },
): OpenCluster["observe"] {
  let isProven = false;
  const takeAhead = wholeAhead(ahead, clock);
  return async (onCandidates) => {
    const options = { onCandidates, whole: takeAhead() };
    const snapshot = await observe({ talos, kubernetes: inUse, clock }, request, options);
    if (!isProven) {
      await assertSameCluster({ snapshot, talos, inUse, throughTalos }).catch((error: unknown) => {
        throw toUnreachable(error);
      });
    }
    isProven = true;
    return snapshot;
  };
}

/** Gives what was asked at the opening once, and only while it is fresh. */
function wholeAhead(
  { whole, askedAt }: KubernetesSides["ahead"],
  clock: Clock,
): () => WholeCluster | undefined {
  let isTaken = false;
  return () => {
    const isFresh = !isTaken && clock.now() - askedAt <= freshMs;
    isTaken = true;
    return isFresh ? whole : undefined;
  };
}

async function withinFirstContact<T>(clock: Clock, contact: Promise<T>): Promise<T> {
  // The loser of the race must not become an unhandled rejection.
  contact.catch(() => undefined);
  const silence = clock.sleep(firstContactMs).then(() => {
    const seconds = String(firstContactMs / 1000);
    throw new PortError({ kind: "unreachable", message: `no answer within ${seconds} s` });
  });
  silence.catch(() => undefined);
  return Promise.race([contact, silence]);
}

function toUnreachable(error: unknown, api = "Talos or Kubernetes API"): unknown {
  if (error instanceof KubeconfigError) {
    const values = { reason: error.reason };
    return new UpgradeError("KUBECONFIG_UNREADABLE", { values, cause: error });
  }
  return error instanceof PortError ? contactError(api, error) : error;
}

/** Adds what to do about a proxy or a port, where one may be the reason. The proxy's password is left out. */
function withRemedy(
  error: unknown,
  { proxy = "direct", endpoints }: Pick<TalosAccess, "proxy" | "endpoints">,
  variables: Readonly<Record<string, string>>,
): unknown {
  if (!(error instanceof UpgradeError) || error.code !== "CLUSTER_UNREACHABLE") return error;
  const remedy =
    error.values["api"] === "Kubernetes API" && URL.canParse(proxy)
      ? `The proxy-url of the talosconfig (${new URL(proxy).protocol}//${new URL(proxy).host}) leads to Talos alone. Set proxy-url in the kubeconfig too, or HTTPS_PROXY for both.`
      : (unusedProxy(variables) ??
        (error.values["api"] === "Kubernetes API" ? undefined : wrongPortRemedy(endpoints)));
  if (remedy === undefined) return error;
  const values = { ...error.values, remedy };
  return new UpgradeError(error.code, { values, cause: error.cause });
}
