import type { Journals, LeaseKey } from "../../../../../provider/ports/leases";

/** In-memory journals of earlier releases. */
export interface MemoryJournals extends Journals {
  /** By namespace and name. */
  readonly all: Map<string, string>;
}

export function memoryJournals(): MemoryJournals {
  const all = new Map<string, string>();
  const keyOf = ({ namespace, name }: LeaseKey): string => `${namespace}/${name}`;
  return {
    all,
    read: (key) => Promise.resolve(all.get(keyOf(key))),
    remove: (key) => {
      all.delete(keyOf(key));
      return Promise.resolve();
    },
  };
}
