import { type ScriptCommands, withCommand } from "./script-commands";

/** The directories in which restores have kept etcd's old data on a node. */
export interface KeptData {
  readonly address: string;
  readonly paths: readonly string[];
  /** The node's kubelet image; undefined if it is not known. */
  readonly image: string | undefined;
}

/** What a run has done and what is left, so that it can be reported however the run ends. */
export interface RestoreProgress {
  /** A clause for each change, by its subject. It is set before the change, and corrected once the result is known. */
  readonly changes: Map<string, string>;
  /** By node name. */
  readonly keptData: Map<string, KeptData>;
  /** `unknown`: Talos may have accepted the snapshot, in this run or an earlier one. */
  etcd: "unchanged" | "unknown" | "restored";
  isPaused: boolean;
  /** Addresses of the workers whose kubelet and system containers have not been restarted. */
  readonly staleWorkers: Set<string>;
}

export function newProgress(workers: readonly string[]): RestoreProgress {
  return {
    changes: new Map(),
    keptData: new Map(),
    etcd: "unchanged",
    isPaused: false,
    staleWorkers: new Set(workers),
  };
}

/** What the operator has to do after this run. Each entry is a paragraph with its commands. */
export function remainingSteps(
  progress: RestoreProgress,
  commands: ScriptCommands,
  pauseReason: string,
): readonly string[] {
  const { etcd, isPaused, staleWorkers } = progress;
  if (etcd === "unchanged") return describeKeptData(progress, commands);
  const steps = [
    etcd === "unknown" &&
      "The following steps apply only if etcd is running with the snapshot's data. Otherwise, skip them.",
    !isPaused &&
      withCommand(
        "Upgrades are NOT paused. To pause them, run:",
        commands.cli("pause", "--reason", pauseReason),
      ),
    staleWorkers.size > 0 &&
      withCommand(
        "These workers may have caches that are newer than the snapshot. Reboot them one at a time:",
        commands.rebootEach([...staleWorkers]),
      ),
    "Operators now have the state of the snapshot, but volumes do not. Check the primary of each database.",
    "Restart the other pods on workers that watch the Kubernetes API, such as operators and ingress controllers.",
    isPaused && withCommand("Upgrades are paused until you run:", commands.cli("resume")),
  ];
  return [...steps.filter((step) => step !== false), ...describeKeptData(progress, commands)];
}

/** Until etcd is restored, the old data may be the only copy, so no command to delete it is printed. */
function describeKeptData(
  { keptData, etcd }: RestoreProgress,
  commands: ScriptCommands,
): readonly string[] {
  const nodes = [...keptData].filter(([, { paths }]) => paths.length > 0);
  if (nodes.length === 0) return [];
  const locations = [...Map.groupBy(nodes, ([, { paths }]) => paths.join(" and "))].map(
    ([paths, group]) => `in ${paths} on ${group.map(([name]) => name).join(", ")}`,
  );
  const notice = `etcd's old data is ${locations.join("; ")}. It contains every Secret of the cluster.`;
  if (etcd !== "restored") return [notice];
  const removals = nodes.map(([, { address, paths, image = "<its kubelet image>" }]) =>
    commands.debug(address, image, ["/bin/rm", "-r", ...paths.map((path) => `/host${path}`)]),
  );
  return [withCommand(`${notice} When you no longer need it, delete it:`, ...removals)];
}
