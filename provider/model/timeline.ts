/** What the cluster, a node or a workload did in an upgrade, in its order. */
export interface Track {
  of: "cluster" | "node" | "workload";
  /** Empty for the cluster. */
  name: string;
  stretches: Stretch[];
}

export interface Stretch {
  /** A word such as `drains` for a node, and the title of a step for the cluster. */
  does: string;
  /** ISO 8601, to the second, as `until`. */
  from: string;
  /** Absent while it lasts, and where the run was killed. */
  until?: string;
  /** What was waited for longest; absent where nothing was told. */
  why?: string;
}

/** Somebody begins to do something, with which all that he did before is over. */
export interface Beginning extends Pick<Track, "of" | "name"> {
  /** Undefined where he is through. */
  readonly does: string | undefined;
}

/** Display names of the phases of nodes and workloads. The keys are stored in reports, so their spelling is fixed. */
export const phaseNames = {
  waits: "Waiting",
  drains: "Draining",
  installs: "Installing",
  reboots: "Rebooting",
  settles: "Verifying",
  pauses: "Unavailable",
} as const;

/** The display name for `Stretch.does`. Step titles, and phases of a later release, are returned unchanged. */
export function phaseName(does: string): string {
  return Object.hasOwn(phaseNames, does) ? phaseNames[does as keyof typeof phaseNames] : does;
}

/** Milliseconds; up to `now` where it still lasts. */
export function lengthOf({ from, until }: Pick<Stretch, "from" | "until">, now: number): number {
  return (until === undefined ? now : Date.parse(until)) - Date.parse(from);
}
