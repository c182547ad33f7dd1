import { fieldsOf, textIn } from "../model/fields";
import type { Request } from "../model/request";
import { groupBy } from "../model/text";
import type { StorageReads } from "./attached-volumes";
import { readUncheckedStorage } from "./unchecked-storage";

type Settings = Pick<Request, "addOns" | "storage" | "workersParallel">;

/** How storage limits the workers that go together. */
export interface WaveStorage {
  readonly needsOneAtATime: boolean;
  readonly volumes: VolumesByNode;
}

/** The names of the Longhorn volumes that have a replica on each node. */
type VolumesByNode = ReadonlyMap<string, readonly string[]>;

/** Throws PortError. */
export async function readWaveStorage(
  kubernetes: StorageReads,
  request: Settings,
): Promise<WaveStorage> {
  if (request.storage === "off") return { needsOneAtATime: false, volumes: new Map() };
  const [isSerial, volumes] = await Promise.all([
    needsOneAtATime(kubernetes, request),
    readLonghornVolumes(kubernetes),
  ]);
  return { needsOneAtATime: isSerial, volumes };
}

/**
 * Any two nodes may have all replicas of a volume that cannot be checked. A user who sets `workers.parallel` is trusted to
 * know an unknown driver, and storage that cannot be listed.
 */
export async function needsOneAtATime(
  kubernetes: StorageReads,
  request: Settings,
): Promise<boolean> {
  if (request.storage === "off") return false;
  // With `wait`, a failed read counts as unchecked storage.
  const unchecked = await readUncheckedStorage(kubernetes, { ...request, storage: "wait" });
  return unchecked.some(({ addOn }) => addOn !== undefined || request.workersParallel.isDefault);
}

/** Throws PortError. */
export async function readLonghornVolumes(kubernetes: StorageReads): Promise<VolumesByNode> {
  const replicas = await kubernetes.objects({ apiVersion: "longhorn.io/v1beta2", kind: "Replica" });
  const specs = (replicas ?? []).map(({ spec }) => fieldsOf(spec));
  const byNode = groupBy(specs, ({ nodeID }) => textIn(nodeID) ?? "");
  return new Map(
    [...byNode].map(([node, own]) => [node, own.map(({ volumeName }) => String(volumeName))]),
  );
}

/** A volume with replicas on the node and on one of the others. Together, they could leave it with a single one. */
export function findSharedVolume(
  volumes: VolumesByNode,
  node: string,
  others: readonly string[],
): string | undefined {
  const theirs = new Set(others.flatMap((other) => volumes.get(other) ?? []));
  return volumes.get(node)?.find((volume) => theirs.has(volume));
}
