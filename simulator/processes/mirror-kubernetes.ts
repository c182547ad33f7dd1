import { groupVersionOf } from "../kubernetes-api/api-resources";
import { type LeaseSetting, nodeLeaseObjects } from "../kubernetes-api/kubelet-leases";
import { mergePatch } from "../kubernetes-api/patches";
import type { SimulatedClock } from "../cluster/clocks";
import { internalsOf } from "../cluster/internals";
import type { KubernetesObject } from "../cluster/object-store";
import type { SimulatedCluster } from "../cluster/types";
import { type ApiClient, watchKind } from "./api-client";
import {
  type SyncedObject,
  changeableOf,
  changeReal,
  collectionOf,
  createReal,
  keyOf,
  mergePatchOf,
  mirroredResources,
  type ObjectKey,
  pullChange,
  pullCreation,
  pullRemoval,
  PushRefused,
  removeReal,
  textOf,
} from "./mirror-objects";

/** The simulated cluster and the real API server to synchronize. */
interface MirrorSetting {
  readonly sim: SimulatedCluster;
  readonly api: ApiClient;
  /** Real time. */
  readonly clock: SimulatedClock;
}

/** Synchronizes objects against their last synchronized state. */
interface ObjectSync {
  /** Writes a simulated object to the API server. Rejects with PushRefused, or with an error that can be retried. */
  readonly push: (key: ObjectKey) => Promise<void>;
  /** Applies an API server event to the simulated cluster, retrying until it succeeds. */
  readonly applyEvent: (type: string, real: KubernetesObject) => void;
  readonly stop: () => void;
}

const retryMs = 100;

export function createObjectSync(setting: MirrorSetting): ObjectSync {
  const { sim, clock } = setting;
  const agreed = new Map<string, SyncedObject>();
  /** UIDs of deleted objects. Late watch events for them are ignored. */
  const gone = new Set<string>();
  /** Events that arrived while their object was being written. */
  const deferred = new Map<string, () => void>();
  let writing: string | undefined;
  let isStopped = false;

  const applyChange = (type: string, real: KubernetesObject): void => {
    const id = textOf(keyOf(real));
    const again = (): void => {
      applyChange(type, real);
    };
    if (isStopped || gone.has(real.metadata.uid ?? "") || isServerManaged(real)) return;
    if (writing === id) {
      deferred.set(id, again);
      return;
    }
    try {
      const next = afterEvent(setting, agreed.get(id), { type, real });
      if (next === undefined) agreed.delete(id);
      else agreed.set(id, next);
    } catch {
      // The simulated cluster has no quorum, or there is a conflict.
      clock.after(retryMs, again);
    }
  };

  return {
    push: async (key) => {
      const id = textOf(key);
      writing = id;
      try {
        const known = agreed.get(id);
        const object = internalsOf(sim).store.get(key.kind, key.namespace, key.name);
        const next = await afterWrite(setting, known, { key, object });
        if (next === undefined) agreed.delete(id);
        else agreed.set(id, next);
        if (known !== undefined && !isSame(known, object)) gone.add(known.real.metadata.uid ?? "");
      } finally {
        writing = undefined;
        const waiting = deferred.get(id);
        deferred.delete(id);
        waiting?.();
      }
    },
    applyEvent: applyChange,
    stop: () => {
      isStopped = true;
    },
  };
}

/** Objects that the API server creates itself, and the kubelets' leases. */
function isServerManaged({ metadata }: KubernetesObject): boolean {
  const [first] = (metadata.managedFields ?? []) as readonly { readonly manager: string }[];
  return first?.manager === "kube-apiserver" || metadata.namespace === "kube-node-lease";
}

/** @throws ClusterError if the simulated cluster cannot apply the event now. */
function afterEvent(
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

async function afterWrite(
  { sim, api }: MirrorSetting,
  known: SyncedObject | undefined,
  { key, object }: { readonly key: ObjectKey; readonly object: KubernetesObject | undefined },
): Promise<SyncedObject | undefined> {
  if (known !== undefined && isSame(known, object))
    return afterResponse(sim, known, await changeReal(api, object, known));
  if (known !== undefined) await removeReal(api, key);
  if (object !== undefined) return createReal(api, object);
  return undefined;
}

/** An object can be replaced under the same name, such as a mirror pod whose manifest changed. */
function isSame(
  known: SyncedObject,
  object: KubernetesObject | undefined,
): object is KubernetesObject {
  return known.simulated.metadata.uid === object?.metadata.uid;
}

/** The response also contains concurrent changes by others, which are applied here. @throws ClusterError */
function afterResponse(
  sim: SimulatedCluster,
  known: SyncedObject,
  written: SyncedObject,
): SyncedObject {
  const ours = mergePatchOf(changeableOf(known.simulated), changeableOf(written.simulated)) ?? {};
  const expected = mergePatch(known.real, ours) as KubernetesObject;
  return pullChange(sim, { simulated: written.simulated, real: expected }, written.real);
}

export interface Mirror {
  /** Simulated objects that the API server rejected, with the reason. */
  readonly refusals: readonly string[];
  readonly stop: () => void;
}

/** Synchronizes a real API server with the simulated cluster. Returns once all initial objects are written. */
export async function mirrorKubernetes(setting: MirrorSetting): Promise<Mirror> {
  const { sim, clock } = setting;
  const { store } = internalsOf(sim);
  const sides = createObjectSync(setting);
  const refusals: string[] = [];
  const writes = writeQueue({
    clock,
    write: sides.push,
    onRefusal: (text) => refusals.push(text),
  });
  for (const kind of ["Namespace", ...mirroredResources.map((resource) => resource.kind)])
    for (const object of store.peekAll(kind)) writes.add(keyOf(object));
  const stopListening = store.watch(({ object }) => {
    writes.add(keyOf(object));
  });
  await writes.idle();
  const stops = mirroredResources.map((resource) => {
    const { kind } = resource;
    const apiVersion = groupVersionOf(resource);
    return watchKind(setting, collectionOf(kind) ?? "", ({ type, object }) => {
      // List items omit both fields.
      sides.applyEvent(type, { ...object, kind, apiVersion });
    });
  });
  return {
    refusals,
    stop: () => {
      for (const stop of [stopListening, writes.stop, sides.stop, ...stops]) stop();
    },
  };
}

interface Writing {
  readonly clock: SimulatedClock;
  readonly write: (key: ObjectKey) => Promise<void>;
  readonly onRefusal: (text: string) => void;
}

/** Writes the latest state of queued objects one at a time, retrying until each is written or rejected. */
function writeQueue({ clock, write, onRefusal }: Writing) {
  const waiting = new Map<string, ObjectKey>();
  let isStopped = false;
  let working: Promise<void> | undefined;
  const work = async (): Promise<void> => {
    for (let next = [...waiting][0]; next !== undefined && !isStopped; next = [...waiting][0]) {
      const [id, key] = next;
      waiting.delete(id);
      try {
        await write(key);
      } catch (error) {
        if (error instanceof PushRefused) {
          onRefusal(`${id}: ${error.message}`);
          continue;
        }
        waiting.set(id, key);
        await new Promise<void>((resolve) => clock.after(retryMs, resolve));
      }
    }
  };
  return {
    add: (key: ObjectKey): void => {
      if (isStopped || collectionOf(key.kind) === undefined) return;
      waiting.set(textOf(key), key);
      working ??= work().finally(() => {
        working = undefined;
      });
    },
    idle: async (): Promise<void> => {
      while (working !== undefined) await working;
    },
    stop: (): void => {
      isStopped = true;
    },
  };
}

/** Renews the kubelets' leases every real second, but at most 20 per second. Returns a stop function. */
export function renewLeases(
  setting: LeaseSetting,
  api: ApiClient,
  clock: SimulatedClock,
): () => void {
  let isStopped = false;
  const renew = async (): Promise<void> => {
    for (const lease of nodeLeaseObjects(setting)) {
      const { name, namespace } = lease.metadata;
      const { resourceVersion: _version, ...metadata } = lease.metadata;
      await api.send({
        method: "PATCH",
        path: `${collectionOf("Lease", namespace) ?? ""}/${name}?fieldManager=kubelet&force=true`,
        contentType: "application/apply-patch+yaml",
        body: { ...lease, metadata },
      });
    }
  };
  const again = (): void => {
    if (isStopped) return;
    void renew()
      .catch(() => undefined)
      .then(() => clock.after(Math.max(1_000, setting.sim.nodes.size * 50), again));
  };
  again();
  return () => {
    isStopped = true;
  };
}
