import type { Properties } from "../../../provider/lifecycle/engine/properties";

export const minute = 60_000;
export const hour = 60 * minute;

/** Maintenance windows in the first minute of every hour, which close during a run. */
export const briefWindows = Array.from({ length: 24 }, (_, index) => {
  const hours = String(index).padStart(2, "0");
  return { start: `${hours}:00`, end: `${hours}:01` };
});

export function hasBriefWindows({ maintenanceWindows }: Properties): boolean {
  return Array.isArray(maintenanceWindows) && maintenanceWindows.length === briefWindows.length;
}

export const ringNames = ["canary", "production"] as const;
export type RingName = (typeof ringNames)[number];

export const components = ["talos", "kubernetes"] as const;
export type Component = (typeof components)[number];

export type Versions = Readonly<Record<Component, string>>;

/** Two clusters and everything that happens to them, as data. Running it is deterministic. */
export interface FleetScenario {
  readonly seed: number;
  readonly from: Versions;
  /** The first release that both stacks request. */
  readonly to: Versions;
  /** Later patches of `to`. */
  readonly next: Versions;
  /** The minors that the path from `from` to `to` passes through, if it has an intermediate hop. */
  readonly via?: Partial<Versions>;
  readonly soakHours: number;
  /** Production's `after.allowNewer`. */
  readonly allowNewer: boolean;
  /** The time between two jobs of a ring while nothing happens. Otherwise they run hourly. */
  readonly quietHours: number;
  /** Milliseconds by which production's request follows the canary's. */
  readonly productionDelayMs: number;
  readonly rings: Readonly<Record<RingName, RingScenario>>;
  readonly regression?: Regression;
  /** Only without a regression. */
  readonly moveOn?: MoveOn;
  readonly incidents: readonly Incident[];
  readonly intervention?: Intervention;
}

export const interventionActions = ["roll back", "replace", "scale down", "stage"] as const;

/** What an operator or an autoscaler does to the first worker of the canary that gets the regression. */
export interface Intervention {
  readonly action: (typeof interventionActions)[number];
  /** From its boot. */
  readonly delayMs: number;
}

/** How a healthy canary gets to `next`, while production still requests `to`. */
export interface MoveOn {
  /** `window`: an upgrade that waits for a maintenance window. `skip`: the canary never requests `to`. */
  readonly by: "upgrade" | "window" | "rebuild" | "skip";
  /** From the end of its upgrade to `to`. */
  readonly delayMs: number;
}

export interface RingScenario {
  readonly controlPlanes: number;
  readonly workers: number;
  /** The minute of each hour at which its `pulumi up` is scheduled. */
  readonly startMinute: number;
  /** Whether its `pulumi up` starts with a preview. The template's workflows skip it. */
  readonly hasPreview: boolean;
  readonly locksDeadWorkers?: boolean;
  /** Whether its job is `pulumi up --refresh`. */
  readonly refreshes?: boolean;
  /** Arguments of the resource, without versions and credentials. */
  readonly settings: Properties;
}

/** A fault that one version causes in one cluster, and what the operator does about it. */
export interface Regression {
  readonly ring: RingName;
  readonly component: Component;
  /** A version, or a minor for all its patches. */
  readonly version: string;
  /** Only nodes with this role cause the symptom. */
  readonly role?: "worker";
  /** `none`: only people notice it. `fallback`, `not-ready` and `node-down` affect the cluster's last node. */
  readonly symptom:
    "pods" | "check" | "not-ready" | "node-down" | "cluster-down" | "fallback" | "none";
  /** It shows `delayMs` after these nodes run the version, or after production's first change. */
  readonly onset: "first-node" | "first-worker" | "all-nodes" | "production-changes";
  readonly delayMs: number;
  readonly reaction: Reaction;
}

/** What the operator does about a regression, in this order. */
export interface Reaction {
  /** How long nobody reacts. */
  readonly unattendedHours: number;
  /** Whether no job runs during that time. */
  readonly skipsJobs: boolean;
  /** Whether the affected machines are power-cycled, which ends the symptom. */
  readonly powerCycles: boolean;
  /** How long the jobs go on after that. */
  readonly waitHours: number;
  /** Whether upgrades are paused for two hours. */
  readonly pauses: boolean;
  /** `revert` requests the previous version, and allows a downgrade only if no run has rolled the node back. */
  readonly rollback:
    "none" | "revert" | "printed-commands" | "override-one" | "override-all" | "downgrade";
  /** Whether a newer Kubernetes is requested together with a rollback of Talos. */
  readonly raisesKubernetes: boolean;
  /**
   * `repair` removes the cause and keeps the version. The others get to the next patch: with `pulumi up`, with
   * talosctl, as a new cluster, or as a new cluster in a new stack.
   */
  readonly remedy: "repair" | "next-patch" | "by-hand" | "rebuild" | "new-stack";
}

/** Something that happens to a ring, whatever it runs. */
export interface Incident {
  readonly ring: RingName;
  /**
   * `kill` ends the engine too, `kill-provider` does not. `unscheduled`: no `pulumi up` runs. `unreachable`: the network
   * to a healthy cluster is cut. `join` and `reinstall`: a worker starts from an older image. `typo`: every job is refused.
   */
  readonly kind:
    | "pause"
    | "unreachable"
    | "not-ready"
    | "node-down"
    | "cluster-down"
    | "join"
    | "reinstall"
    | "etcd"
    | "check"
    | "unscheduled"
    | "typo"
    | "kill"
    | "kill-provider";
  /** It begins `delayMs` after the cluster's log has this many entries with the action. Default: after the start. */
  readonly after?: { readonly action: string; readonly times: number };
  readonly delayMs: number;
  /** Ignored for kills and new workers. */
  readonly lastsMs: number;
}

export function isAffected({ version }: Regression, running: string): boolean {
  return `${running}.`.startsWith(`${version}.`);
}
