import { groupVersionOf } from "../kubernetes-api/api-resources";
import { type LeaseSetting, nodeLeaseObjects } from "../kubernetes-api/kubelet-leases";
import { mergePatch } from "../kubernetes-api/patches";
import type { SimulatedClock } from "../cluster/clocks";
import { internalsOf } from "../cluster/internals";
import type { KubernetesObject } from "../cluster/object-store";
import type { SimulatedCluster } from "../cluster/types";
import { type ApiClient, watchKind } from "./api-client";
import {
  type Agreed,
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

/** The two sides of a mirror, and the time in which they are kept in step. */
interface MirrorSetting {
  readonly sim: SimulatedCluster;
  readonly api: ApiClient;
  /** Real time. */
  readonly clock: SimulatedClock;
}

/** What both sides of a mirror last agreed on, object by object. */
interface Agreement {
  /** Brings an object of the API server to what the world holds. Rejects with PushRefused, or to be tried again. */
  readonly push: (key: ObjectKey) => Promise<void>;
  /** Tells the world an event of the API server, now or as soon as it can take it. */
  readonly hear: (type: string, real: KubernetesObject) => void;
  readonly stop: () => void;
}

const retryMs = 100;

export function agreement(setting: MirrorSetting): Agreement {
  const { sim, clock } = setting;
  const agreed = new Map<string, Agreed>();
  /** Uids of what the world has taken away; late news of them are none. */
  const gone = new Set<string>();
  /** What was told of an object while it was being written. */
  const told = new Map<string, () => void>();
  let writing: string | undefined;
  let isOver = false;

  const hear = (type: string, real: KubernetesObject): void => {
    const id = textOf(keyOf(real));
    const again = (): void => {
      hear(type, real);
    };
    if (isOver || gone.has(real.metadata.uid ?? "") || isItsOwn(real)) return;
    if (writing === id) {
      told.set(id, again);
      return;
    }
    try {
      const next = afterEvent(setting, agreed.get(id), { type, real });
      if (next === undefined) agreed.delete(id);
      else agreed.set(id, next);
    } catch {
      // The world cannot take it now: it has no quorum, or a conflict.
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
        const waiting = told.get(id);
        told.delete(id);
        waiting?.();
      }
    },
    hear,
    stop: () => {
      isOver = true;
    },
  };
}

/** What the API server makes for itself, and what kubelets write by themselves. */
function isItsOwn({ metadata }: KubernetesObject): boolean {
  const [first] = (metadata.managedFields ?? []) as readonly { readonly manager: string }[];
  return first?.manager === "kube-apiserver" || metadata.namespace === "kube-node-lease";
}

/** Throws WorldError where the world cannot take it now. */
function afterEvent(
  { sim }: MirrorSetting,
  known: Agreed | undefined,
  { type, real }: { readonly type: string; readonly real: KubernetesObject },
): Agreed | undefined {
  const { kind, metadata } = real;
  if (type === "DELETED") {
    if (known?.real.metadata.uid !== metadata.uid) return known;
    pullRemoval(sim, real);
    return undefined;
  }
  if (known !== undefined)
    return versionOf(real) > versionOf(known.real) ? pullChange(sim, known, real) : known;
  const { store } = internalsOf(sim);
  // What the world has made too is written soon, over what is there.
  if (store.peek(kind, metadata.namespace, metadata.name) !== undefined) return undefined;
  return pullCreation(sim, real);
}

function versionOf({ metadata }: KubernetesObject): number {
  return Number(metadata.resourceVersion ?? "0");
}

async function afterWrite(
  { sim, api }: MirrorSetting,
  known: Agreed | undefined,
  { key, object }: { readonly key: ObjectKey; readonly object: KubernetesObject | undefined },
): Promise<Agreed | undefined> {
  if (known !== undefined && isSame(known, object))
    return afterAnswer(sim, known, await changeReal(api, object, known));
  if (known !== undefined) await removeReal(api, key);
  if (object !== undefined) return createReal(api, object);
  return undefined;
}

/** An object of the same name may be another one: a mirror pod whose manifest has changed. */
function isSame(known: Agreed, object: KubernetesObject | undefined): object is KubernetesObject {
  return known.sim.metadata.uid === object?.metadata.uid;
}

/** The answer also has what others changed meanwhile, of which the world hears here. @throws WorldError */
function afterAnswer(sim: SimulatedCluster, known: Agreed, written: Agreed): Agreed {
  const ours = mergePatchOf(changeableOf(known.sim), changeableOf(written.sim)) ?? {};
  const expected = mergePatch(known.real, ours) as KubernetesObject;
  return pullChange(sim, { sim: written.sim, real: expected }, written.real);
}

export interface Mirror {
  /** What the API server refused of what the world holds. */
  readonly refusals: readonly string[];
  readonly stop: () => void;
}

/** Keeps a real API server and the world in step. Returns when all that the world holds is there. */
export async function mirrorKubernetes(setting: MirrorSetting): Promise<Mirror> {
  const { sim, clock } = setting;
  const { store } = internalsOf(sim);
  const sides = agreement(setting);
  const refusals: string[] = [];
  const writes = writeInTurn({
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
      // Lists leave both out of their items.
      sides.hear(type, { ...object, kind, apiVersion });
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

/** Writes object after object, each as it is when its turn comes, and again until it is written or refused. */
function writeInTurn({ clock, write, onRefusal }: Writing) {
  const waiting = new Map<string, ObjectKey>();
  let isOver = false;
  let working: Promise<void> | undefined;
  const work = async (): Promise<void> => {
    for (let next = [...waiting][0]; next !== undefined && !isOver; next = [...waiting][0]) {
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
      if (isOver || collectionOf(key.kind) === undefined) return;
      waiting.set(textOf(key), key);
      working ??= work().finally(() => {
        working = undefined;
      });
    },
    idle: async (): Promise<void> => {
      while (working !== undefined) await working;
    },
    stop: (): void => {
      isOver = true;
    },
  };
}

const interval = 1_000;

/** Writes the leases of the kubelets, each second of real time. Gives the way to stop. */
export function renewLeases(
  setting: LeaseSetting,
  api: ApiClient,
  clock: SimulatedClock,
): () => void {
  let isOver = false;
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
    if (isOver) return;
    void renew()
      .catch(() => undefined)
      .then(() => clock.after(interval, again));
  };
  again();
  return () => {
    isOver = true;
  };
}
