import { type Fields, fieldsOf, listOf, textIn } from "../model/fields";
import { isSelected, metadataOf } from "../model/kubernetes-objects";
import { nameOf } from "../model/text";
import { volumeHost } from "../model/volume-hosts";
import { type KubernetesApi, type ObjectSelection, unlessPortError } from "../ports";
import { listingOnce } from "../ports/requests";
import type { PersistentVolumeFacts } from "../ports/scheduling";
import type { PodFacts } from "../workloads/pod";

/** For each pod that serves volumes, such as an NFS server, the pods that mount them. All by UID. */
export type VolumeClients = ReadonlyMap<string, ReadonlySet<string>>;

type List = (selection: Omit<ObjectSelection, "apiVersion">) => Promise<readonly Fields[]>;

/** Lists objects of the core API. A missing permission gives an empty list. */
export function permittedListing(kubernetes: Pick<KubernetesApi, "objects">): List {
  return async (selection) => {
    const listing = kubernetes.objects({ apiVersion: "v1", ...selection });
    return (await unlessPortError(listing, "not-permitted")) ?? [];
  };
}

/**
 * Finds the servers and clients among the pods of one node. `volumes`, by claim, saves the requests for them. Throws
 * PortError, but not for a missing permission.
 */
export async function readVolumeClients(
  kubernetes: Pick<KubernetesApi, "objects">,
  pods: readonly PodFacts[],
  volumes?: ReadonlyMap<string, PersistentVolumeFacts>,
): Promise<VolumeClients> {
  const list = permittedListing(listingOnce(kubernetes));
  const mounts = (await Promise.all(pods.map((pod) => readMounts(list, pod, volumes)))).flat();
  const clients = new Map<string, ReadonlySet<string>>();
  if (mounts.length === 0) return clients;
  for (const server of pods) {
    const all = await list({ kind: "Service", namespace: server.namespace });
    const services = all.filter((service) => selects(service, server));
    const own = mounts
      .filter(({ host }) => services.some((service) => hasAddress(service, host)))
      // Pods that serve each other must not wait for each other.
      .filter(({ uid }) => !waitsFor(clients, uid, server.uid));
    if (own.length > 0) clients.set(server.uid, new Set(own.map(({ uid }) => uid)));
  }
  return clients;
}

/** Whether the pod must stay for one of `remaining`. A terminating client counts, since it has yet to unmount. */
export function hasClients(
  { uid }: PodFacts,
  remaining: readonly PodFacts[],
  clients: VolumeClients | undefined,
): boolean {
  const own = clients?.get(uid);
  return own !== undefined && remaining.some((pod) => own.has(pod.uid));
}

function waitsFor(clients: VolumeClients, uid: string, other: string): boolean {
  if (uid === other) return true;
  return [...(clients.get(uid) ?? [])].some((client) => waitsFor(clients, client, other));
}

async function readMounts(
  list: List,
  { uid, namespace, mountedClaims = [], volumeHosts = [] }: PodFacts,
  volumes: ReadonlyMap<string, PersistentVolumeFacts> | undefined,
): Promise<readonly { readonly uid: string; readonly host: string }[]> {
  const hosts = [...volumeHosts];
  for (const name of mountedClaims) {
    const claim = { namespace, name };
    const host = volumes
      ? volumes.get(nameOf(claim))?.host
      : volumeHost(await readVolumeSpec(list, claim));
    if (host !== undefined) hosts.push(host);
  }
  return hosts.map((host) => ({ uid, host }));
}

/** The `spec` of the PersistentVolume that is bound to the claim. */
export async function readVolumeSpec(
  list: List,
  claimName: Pick<PodFacts, "namespace" | "name">,
): Promise<Fields | undefined> {
  const [claim] = await list({ kind: "PersistentVolumeClaim", ...claimName });
  const volumeName = textIn(fieldsOf(claim?.["spec"])["volumeName"]);
  if (volumeName === undefined) return undefined;
  const [volume] = await list({ kind: "PersistentVolume", name: volumeName });
  return volume && fieldsOf(volume["spec"]);
}

function selects({ spec }: Fields, { labels }: PodFacts): boolean {
  const matchLabels = fieldsOf(fieldsOf(spec)["selector"]) as Record<string, string>;
  return Object.keys(matchLabels).length > 0 && isSelected({ matchLabels }, labels);
}

function hasAddress(service: Fields, host: string): boolean {
  const name = `${metadataOf(service, "name")}.${metadataOf(service, "namespace")}`;
  // Behind a headless Service, the pod's own name comes first.
  if (host === name || `.${host}.`.includes(`.${name}.svc.`)) return true;
  const { clusterIP, clusterIPs, externalIPs } = fieldsOf(service["spec"]);
  const { ingress } = fieldsOf(fieldsOf(service["status"])["loadBalancer"]);
  const balanced = listOf(ingress).flatMap(({ ip, hostname }) => [ip, hostname]);
  return [clusterIP, clusterIPs, externalIPs, balanced].flat().includes(host);
}
