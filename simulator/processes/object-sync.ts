import type { SimulatedClock } from "../cluster/clocks";
import { internalsOf } from "../cluster/internals";
import type { KubernetesObject } from "../cluster/object-store";
import type { SimulatedCluster } from "../cluster/types";
import { mergePatch } from "../kubernetes-api/patches";
import type { ApiClient } from "./api-client";
import {
  type SyncedObject,
  changeableOf,
  changeReal,
  createReal,
  keyOf,
  mergePatchOf,
  type ObjectKey,
  pullChange,
  pullCreation,
  pullRemoval,
  removeReal,
  textOf,
} from "./mirror-objects";

/** The simulated cluster and the real API server to synchronize. */
export interface MirrorSetting {
  readonly sim: SimulatedCluster;
  readonly api: ApiClient;
  /** Real time. */
  readonly clock: SimulatedClock;
}

export const retryMs = 100;

/** Synchronizes single objects in both directions, by comparing each side with the last synchronized state. */
export class ObjectSync {
  private readonly synced = new Map<string, SyncedObject>();
  /** UIDs of deleted objects. Late watch events for them are ignored. */
  private readonly deletedUids = new Set<string>();
  /** The object that is being written, and the last event that arrived for it meanwhile. */
  private writing: { readonly id: string; deferred?: () => void } | undefined;
  private isStopped = false;

  constructor(private readonly setting: MirrorSetting) {}

  /** Writes a simulated object to the API server. Rejects with PushRefused, or with an error that can be retried. */
  async push(key: ObjectKey): Promise<void> {
    const id = textOf(key);
    this.writing = { id };
    try {
      const known = this.synced.get(id);
      const object = internalsOf(this.setting.sim).store.get(key.kind, key.namespace, key.name);
      this.remember(id, await writeObject(this.setting, known, { key, object }));
      if (known !== undefined && !hasSameUid(known, object))
        this.deletedUids.add(known.real.metadata.uid ?? "");
    } finally {
      const { deferred } = this.writing;
      this.writing = undefined;
      deferred?.();
    }
  }

  /** Applies an API server event to the simulated cluster, retrying until it succeeds. */
  applyEvent(type: string, real: KubernetesObject): void {
    const isDeleted = this.deletedUids.has(real.metadata.uid ?? "");
    if (this.isStopped || isDeleted || isServerManaged(real)) return;
    const id = textOf(keyOf(real));
    const retry = (): void => this.applyEvent(type, real);
    if (this.writing?.id === id) {
      this.writing.deferred = retry;
      return;
    }
    try {
      this.remember(id, pullEvent(this.setting, this.synced.get(id), { type, real }));
    } catch {
      // The simulated cluster has no quorum, or there is a conflict.
      this.setting.clock.after(retryMs, retry);
    }
  }

  stop(): void {
    this.isStopped = true;
  }

  private remember(id: string, state: SyncedObject | undefined): void {
    if (state === undefined) this.synced.delete(id);
    else this.synced.set(id, state);
  }
}

/** Objects that the API server creates itself, and the kubelets' leases. */
function isServerManaged({ metadata }: KubernetesObject): boolean {
  const [first] = (metadata.managedFields ?? []) as readonly { readonly manager: string }[];
  return first?.manager === "kube-apiserver" || metadata.namespace === "kube-node-lease";
}

/** Returns the new synchronized state. @throws ClusterError if the simulated cluster cannot apply the event now. */
function pullEvent(
  { sim }: MirrorSetting,
  known: SyncedObject | undefined,
  { type, real }: { readonly type: string; readonly real: KubernetesObject },
): SyncedObject | undefined {
  const { kind, metadata } = real;
  if (type === "DELETED") {
    if (known?.real.metadata.uid !== metadata.uid) return known;
    pullRemoval(sim, real);
    return undefined;
  }
  if (known !== undefined)
    return versionOf(real) > versionOf(known.real) ? pullChange(sim, known, real) : known;
  const { store } = internalsOf(sim);
  // If the simulated cluster has created the same object, its pending push overwrites this one.
  if (store.peek(kind, metadata.namespace, metadata.name) !== undefined) return undefined;
  return pullCreation(sim, real);
}

function versionOf({ metadata }: KubernetesObject): number {
  return Number(metadata.resourceVersion ?? "0");
}

/** Returns the new synchronized state. */
async function writeObject(
  { sim, api }: MirrorSetting,
  known: SyncedObject | undefined,
  { key, object }: { readonly key: ObjectKey; readonly object: KubernetesObject | undefined },
): Promise<SyncedObject | undefined> {
  if (known !== undefined && hasSameUid(known, object))
    return pullResponse(sim, known, await changeReal(api, object, known));
  if (known !== undefined) await removeReal(api, key);
  if (object !== undefined) return createReal(api, object);
  return undefined;
}

/** An object can be replaced under the same name, such as a mirror pod whose manifest changed. */
function hasSameUid(
  known: SyncedObject,
  object: KubernetesObject | undefined,
): object is KubernetesObject {
  return known.simulated.metadata.uid === object?.metadata.uid;
}

/** The response also contains concurrent changes by others, which are applied here. @throws ClusterError */
function pullResponse(
  sim: SimulatedCluster,
  known: SyncedObject,
  written: SyncedObject,
): SyncedObject {
  const ours = mergePatchOf(changeableOf(known.simulated), changeableOf(written.simulated)) ?? {};
  const expected = mergePatch(known.real, ours) as KubernetesObject;
  return pullChange(sim, { simulated: written.simulated, real: expected }, written.real);
}
