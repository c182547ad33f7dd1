import { type Fields, fieldsOf } from "../model/fields";
import { claimsOf } from "../model/kubernetes-objects";
import { type KubernetesApi, PortError } from "../ports";

/**
 * Names of volumes that are still attached to a drained node, without those of pods that go down with it.
 * Throws PortError.
 */
export async function attachedVolumes(
  kubernetes: Pick<KubernetesApi, "objects">,
  node: string,
): Promise<readonly string[]> {
  const list = async (apiVersion: string, kind: string, of: { readonly node?: string } = {}) =>
    (await kubernetes.objects({ apiVersion, kind, namespace: undefined, ...of })) ?? [];
  const attached = (await list("storage.k8s.io/v1", "VolumeAttachment"))
    .filter(
      (one) => specOf(one)["nodeName"] === node && fieldsOf(one["status"])["attached"] === true,
    )
    .map((one) => String(fieldsOf(specOf(one)["source"])["persistentVolumeName"]));
  if (attached.length === 0) return [];
  const claims = new Set((await list("v1", "Pod", { node })).flatMap(claimsKeptBy));
  if (claims.size === 0) return attached;
  // Where their owners cannot be read, all are waited for.
  const volumes = (await list("v1", "PersistentVolume").catch(unlessForbidden)) ?? [];
  const kept = volumes
    .filter((volume) => claims.has(claimKey(fieldsOf(specOf(volume)["claimRef"]))))
    .map((volume) => fieldsOf(volume["metadata"])["name"]);
  return attached.filter((name) => !kept.includes(name));
}

/** A kubeconfig that may not read the storage does not end a run. */
export function unlessForbidden(error: unknown): undefined {
  if (error instanceof PortError && error.kind === "not-permitted") return undefined;
  throw error;
}

/** None of a pod that has ended or is about to. */
function claimsKeptBy(pod: Fields): readonly string[] {
  const { name, namespace, deletionTimestamp } = fieldsOf(pod["metadata"]);
  const { phase } = fieldsOf(pod["status"]);
  if (deletionTimestamp !== undefined || phase === "Succeeded" || phase === "Failed") return [];
  const volumes = (specOf(pod)["volumes"] ?? []) as Parameters<typeof claimsOf>[1];
  return claimsOf(String(name), volumes).map((claim) => claimKey({ namespace, name: claim }));
}

function claimKey({ namespace, name }: Fields): string {
  return `${String(namespace)}/${String(name)}`;
}

function specOf(object: Fields): Fields {
  return fieldsOf(object["spec"]);
}

/** Why a node should not go down now, or what pauses with it. */
export interface StorageRisk {
  /**
   * `last-copy`: others are being rebuilt, so waiting helps. `only-copy`: there is one by design. `unclear`:
   * the storage does not tell.
   */
  readonly kind: "last-copy" | "only-copy" | "unclear";
  /** One clause without full stop. */
  readonly reason: string;
  /** What to type to see more. */
  readonly command: string;
  /**
   * What its operator does with the drain: it never ends, or only when the copy is elsewhere. By default the
   * node may go.
   */
  readonly drain?: "blocked" | "moves-copy" | undefined;
  /** The most careful value of Longhorn's node-drain-policy under which a blocked drain would succeed. */
  readonly policy?: string | undefined;
}

export type StorageReads = Pick<KubernetesApi, "objects">;

/** A node that is to go down, while others are away already. */
export interface Leaving {
  readonly node: string;
  readonly away: readonly string[];
  /** The time of day, in milliseconds since 1970. */
  readonly now: number;
}
