import { filesOnDisk, type MemoryFiles } from "../../../simulator/in-process/memory-files";
import type { LogEntry, SimulatedCluster } from "../../../simulator/cluster/types";

/** A change of the cluster or of the disk. */
export interface RecordedEvent {
  /** From 1. */
  readonly number: number;
  /** Kind of event, for the tables. */
  readonly kind: EventKind;
  /** Such as `upgrade demo-worker-1`. */
  readonly description: string;
}

/** Kinds of events, in the order of a run. */
export const eventKinds = [
  "lease",
  "file",
  "backup",
  "pull",
  "Kubernetes",
  "annotation",
  "drain",
  "leader",
  "upgrade",
  "boot",
] as const;

export type EventKind = (typeof eventKinds)[number];

/** Callbacks for events. */
export interface EventListeners {
  readonly onEvent: (event: RecordedEvent) => void;
  /** Called before each write that needs disk space. */
  readonly beforeWrite?: (path: string) => void;
}

/**
 * Reports every event after it has happened: each entry of the simulated cluster's log and each write of our files. Between
 * two events a process only reads, so a kill there equals a kill after the first. Returns the files to use.
 */
export function recordEvents(
  sim: SimulatedCluster,
  files: MemoryFiles,
  { onEvent, beforeWrite = () => undefined }: EventListeners,
): MemoryFiles {
  let number = 0;
  const emit = (kind: EventKind, description: string): void => {
    number += 1;
    onEvent({ number, kind, description });
  };
  sim.listeners.add((change) => {
    if (change.kind !== "log") return;
    const { entry } = change;
    emit(kindOf(entry), [entry.action, entry.node, entry.detail].filter(Boolean).join(" "));
  });
  return observedFiles(filesOnDisk(sim, files), beforeWrite, (description) => {
    // `check` writes the patch cache, before there is a run that could be interrupted.
    if (!description.includes(" /cache/")) emit("file", description);
  });
}

function observedFiles(
  files: MemoryFiles,
  beforeWrite: (path: string) => void,
  emit: (description: string) => void,
): MemoryFiles {
  const observed = async <T>(
    description: string,
    path: string,
    write: () => Promise<T>,
  ): Promise<T> => {
    const result = await write();
    emit(`${description} ${path}`);
    return result;
  };
  return {
    ...files,
    writeText: (path, text, mode) =>
      observed("written", path, () => {
        beforeWrite(path);
        return files.writeText(path, text, mode);
      }),
    makeDirectory: (path, mode) =>
      observed("made", path, () => {
        beforeWrite(path);
        return files.makeDirectory(path, mode);
      }),
    rename: (from, to) => observed("renamed to", to, () => files.rename(from, to)),
    remove: (path) => observed("removed", path, () => files.remove(path)),
    writeBytes: (path, bytes) => {
      beforeWrite(path);
      files.writeBytes(path, bytes);
      emit(`written ${path}`);
    },
  };
}

const kinds: Readonly<Record<string, EventKind>> = {
  "etcd-snapshot": "backup",
  "schematic-created": "pull",
  "pull-image": "pull",
  "apply-configuration": "Kubernetes",
  cordon: "drain",
  uncordon: "drain",
  evict: "drain",
  "forfeit-leadership": "leader",
  upgrade: "upgrade",
  "lifecycle-upgrade": "upgrade",
  reboot: "upgrade",
  installed: "upgrade",
  down: "boot",
  up: "boot",
  ready: "boot",
};

/** Classifies an `acts` log entry by its first words. */
const actPatterns: readonly (readonly [RegExp, EventKind])[] = [
  [/^upgrades Kubernetes/, "Kubernetes"],
  [/^upgrades/, "upgrade"],
  [/^annotates/, "annotation"],
  [/^takes the leadership/, "leader"],
];

function kindOf({ action, detail }: LogEntry): EventKind {
  if (action === "acts") return actPatterns.find(([word]) => word.test(detail))?.[1] ?? "drain";
  if (detail.startsWith("Lease ")) return "lease";
  const kind = kinds[action] ?? (action.startsWith("kubernetes-") ? "annotation" : undefined);
  if (kind === undefined) throw new Error(`Unknown kind of event: ${action} ${detail}`);
  return kind;
}
