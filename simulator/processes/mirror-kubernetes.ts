import type { SimulatedClock } from "../cluster/clocks";
import { internalsOf } from "../cluster/internals";
import { groupVersionOf } from "../kubernetes-api/api-resources";
import { watchKind } from "./api-client";
import {
  collectionOf,
  keyOf,
  mirroredResources,
  type ObjectKey,
  PushRefused,
  textOf,
} from "./mirror-objects";
import { type MirrorSetting, ObjectSync, retryMs } from "./object-sync";

export interface Mirror {
  /** Simulated objects that the API server rejected, with the reason. */
  readonly refusals: readonly string[];
  readonly stop: () => void;
}

/** Synchronizes a real API server with the simulated cluster. Returns once all initial objects are written. */
export async function mirrorKubernetes(setting: MirrorSetting): Promise<Mirror> {
  const { sim, clock } = setting;
  const { store } = internalsOf(sim);
  const sync = new ObjectSync(setting);
  const writes = new WriteQueue(sync, clock);
  for (const kind of ["Namespace", ...mirroredResources.map((resource) => resource.kind)])
    for (const object of store.peekAll(kind)) writes.add(keyOf(object));
  const stopListening = store.watch(({ object }) => writes.add(keyOf(object)));
  await writes.idle();
  const stopWatches = mirroredResources.map((resource) => {
    const { kind } = resource;
    const apiVersion = groupVersionOf(resource);
    return watchKind(setting, collectionOf(kind) ?? "", ({ type, object }) => {
      // List items omit both fields.
      sync.applyEvent(type, { ...object, kind, apiVersion });
    });
  });
  return {
    refusals: writes.refusals,
    stop: () => {
      stopListening();
      writes.stop();
      sync.stop();
      for (const stopWatch of stopWatches) stopWatch();
    },
  };
}

/** Writes the latest state of queued objects one at a time, retrying until each is written or rejected. */
class WriteQueue {
  readonly refusals: string[] = [];
  private readonly queued = new Map<string, ObjectKey>();
  private working: Promise<void> | undefined;
  private isStopped = false;

  constructor(
    private readonly sync: ObjectSync,
    private readonly clock: SimulatedClock,
  ) {}

  add(key: ObjectKey): void {
    if (this.isStopped || collectionOf(key.kind) === undefined) return;
    this.queued.set(textOf(key), key);
    this.working ??= this.writeAll().finally(() => {
      this.working = undefined;
    });
  }

  async idle(): Promise<void> {
    while (this.working !== undefined) await this.working;
  }

  stop(): void {
    this.isStopped = true;
  }

  private async writeAll(): Promise<void> {
    // A map's iterator also visits the entries that are added meanwhile.
    for (const [id, key] of this.queued) {
      if (this.isStopped) return;
      this.queued.delete(id);
      await this.write(id, key);
    }
  }

  private async write(id: string, key: ObjectKey): Promise<void> {
    try {
      await this.sync.push(key);
    } catch (error) {
      if (error instanceof PushRefused) {
        this.refusals.push(`${id}: ${error.message}`);
        return;
      }
      this.queued.set(id, key);
      await new Promise<void>((resolve) => this.clock.after(retryMs, resolve));
    }
  }
}
