import type { Message } from "../errors/message";
import { type Fields, fieldsOf, textIn } from "../model/fields";
import { singleLine } from "../model/text";
import { type KubernetesApi, isPortError } from "../ports";
import { isActive, type PodFacts } from "../workloads/pod";

/** Volumes that are still attached to a drained node, except those of pods that stay on it. Throws PortError. */
export async function attachedVolumes(
  kubernetes: Pick<KubernetesApi, "objects" | "listPods">,
  node: string,
): Promise<readonly string[]> {
  const list = async (apiVersion: string, kind: string) =>
    (await kubernetes.objects({ apiVersion, kind })) ?? [];
  const attached = (await list("storage.k8s.io/v1", "VolumeAttachment")).filter(
    (one) => specOf(one)["nodeName"] === node && fieldsOf(one["status"])["attached"] === true,
  );
  if (attached.length === 0) return [];
  const claims = new Set((await kubernetes.listPods({ node })).flatMap(claimsInUseBy));
  if (claims.size === 0) return attached.map(describeAttachment);
  // If PersistentVolumes cannot be listed, all volumes are waited for.
  const volumes = (await list("v1", "PersistentVolume").catch(unlessForbidden)) ?? [];
  const inUse = volumes
    .filter((volume) => claims.has(claimKey(fieldsOf(specOf(volume)["claimRef"]))))
    .map((volume) => fieldsOf(volume["metadata"])["name"]);
  return attached.filter((one) => !inUse.includes(volumeOf(one))).map(describeAttachment);
}

/** The volumes of these pods that their driver fails to detach from a node, with its error. Throws PortError. */
export async function undetachableVolumes(
  kubernetes: StorageReads,
  pods: readonly PodFacts[],
): Promise<readonly string[]> {
  const claims = new Set(pods.flatMap(claimsInUseBy));
  if (claims.size === 0) return [];
  const all = await kubernetes.objects({
    apiVersion: "storage.k8s.io/v1",
    kind: "VolumeAttachment",
  });
  const found: string[] = [];
  for (const attachment of (all ?? []).filter((one) => detachError(one) !== undefined)) {
    const selection = { apiVersion: "v1", kind: "PersistentVolume", name: volumeOf(attachment) };
    const [volume = {}] = (await kubernetes.objects(selection)) ?? [];
    if (claims.has(claimKey(fieldsOf(specOf(volume)["claimRef"]))))
      found.push(describeAttachment(attachment));
  }
  return found;
}

function volumeOf(attachment: Fields): string {
  return String(fieldsOf(specOf(attachment)["source"])["persistentVolumeName"]);
}

function detachError({ status }: Fields): string | undefined {
  const message = textIn(fieldsOf(fieldsOf(status)["detachError"])["message"]);
  return message && singleLine(message);
}

function describeAttachment(attachment: Fields): string {
  const error = detachError(attachment);
  return volumeOf(attachment) + (error === undefined ? "" : ` (detachError: ${error})`);
}

/** Missing permission to read storage resources does not fail a run. */
export function unlessForbidden(error: unknown): undefined {
  if (isPortError(error, "not-permitted")) return undefined;
  throw error;
}

function claimsInUseBy(pod: PodFacts): readonly string[] {
  const { namespace, mountedClaims = [] } = pod;
  return isActive(pod) ? mountedClaims.map((name) => claimKey({ namespace, name })) : [];
}

function claimKey({ namespace, name }: Fields): string {
  return `${String(namespace)}/${String(name)}`;
}

function specOf(object: Fields): Fields {
  return fieldsOf(object["spec"]);
}

/** Why a node should not go down now, or which storage is unavailable while it is down. */
export interface StorageRisk {
  /** It comes from a status that is refreshed only now and then, so it may be over already. */
  readonly mayLag?: boolean;
  /**
   * `last-copy`: other replicas are being rebuilt, so waiting helps. `only-copy`: there is only one by design.
   * `unclear`: the storage system's status is unknown.
   */
  readonly kind: "last-copy" | "only-copy" | "unclear";
  /** One clause without a full stop. */
  readonly reason: string;
  /** The claim as `namespace/name`, or else the volume. Absent if the risk is not that of one volume. */
  readonly volume?: string;
  /** The nodes whose replicas or monitors are down, as far as that is known. */
  readonly downOn?: readonly string[];
  /** The nodes whose cordon keeps Longhorn from using their replicas of the volume. */
  readonly cordoned?: readonly string[];
  /** A command that shows details. */
  readonly command: Message;
  /**
   * How the storage operator affects the drain: it blocks it, or first moves the replica. Undefined if it does neither.
   */
  readonly drain?: "blocked" | "moves-copy" | undefined;
  /** The most conservative value of Longhorn's node-drain-policy under which a blocked drain would succeed. */
  readonly policy?: string | undefined;
  /** Where that setting is, and the value that it has now. */
  readonly setting?: { readonly namespace: string; readonly current: string };
}

export type StorageReads = Pick<KubernetesApi, "objects">;

/** A node that is about to go down, and the nodes that are already down. */
export interface NodeOutage {
  readonly node: string;
  readonly down: readonly string[];
  /** Wall-clock time, in milliseconds since 1970. */
  readonly now: number;
}
