import { chain, configSetCommand } from "../errors/commands";
import { type Message, msg } from "../errors/message";
import type { Version } from "./version";
import { listed } from "./text";

/** The stacks that must have run new versions before this one installs them. */
export interface After {
  readonly stacks: readonly string[];
  readonly soakMs: number;
  /** A newer version that has soaked vouches for one that an earlier stack never ran. */
  readonly allowNewer?: true;
}

/** The newest version of each component that an upgrade installs; absent if it does not upgrade that component. */
export type TargetVersions = Readonly<Partial<Record<Component, Version>>>;

/** Whether `after` lets the pending upgrade start. */
export interface Gate {
  /**
   * `waiting`: an earlier stack has not been seen healthy on the versions for long enough. `blocked`: its upgrade
   * failed, or it left one of the versions without a healthy soak. `unreadable`: its state cannot be used.
   */
  state: "open" | "waiting" | "blocked" | "unreadable";
  /** ISO 8601; null if the gate is open, or if more than time is missing. */
  opensAt: string | null;
  /** The stacks that keep the gate closed. */
  waitingFor: AwaitedStack[];
  /** Set while upgrades are paused, with or without `after`. The state is then `waiting`. */
  pause?: Pause;
  /** Set if the upgrade waits for a maintenance window, with or without `after`. A clause without a full stop. */
  window?: string;
  /** Set if even the Talos hop that has begun must wait. */
  haltsHop?: true;
  /** For each component whose requested version does not pass, the versions that would, newest first. */
  passing?: { talos?: Version[]; kubernetes?: Version[] };
  /** Sentences about an open gate, such as that only a newer version has soaked. */
  notes?: string[];
}

/** Stops all changes to a cluster. Set by the command `pause`. */
export interface Pause {
  /** `user@host`. */
  by: string;
  /** Empty if none was given. */
  reason: string;
  /** ISO 8601; null if unknown. */
  time: string | null;
}

export interface AwaitedStack {
  stack: string;
  state: Exclude<Gate["state"], "open">;
  /** A clause without a full stop. */
  reason: string;
  /** ISO 8601; null if more than time is missing. */
  opensAt: string | null;
  /** Set if the reason is the stack's current outage. */
  cause?: "outage";
}

/** Which versions a cluster has run, and the evidence of its health on them. */
export interface VersionHistory {
  /** Oldest first. A version that the cluster has returned to is listed again. */
  talos: VersionSince[];
  kubernetes: VersionSince[];
  /** Null before the first run. */
  lastRun: LastRun | null;
  /** When `pulumi up` found the cluster unhealthy or unreachable, oldest first. Absent if it never did. */
  outages?: Outage[];
  /** Deprecated: see `observations`. @remarks When `pulumi up` failed only because it was stopped. Only earlier releases wrote it. */
  stops?: Stops[];
  /** ISO 8601, oldest first: when a `pulumi up` that then failed saw a healthy cluster, as outside a maintenance window. */
  observations?: string[];
  /** ISO 8601: when a `pulumi up` last failed because it could not reach the cluster. */
  lastUnreachable?: string;
  /** ISO 8601, oldest first: when the traces of restarts were lost, with a removed machine or in a killed run. */
  erasures?: string[];
  /** The versions that later stacks must not install, until they have completed a new soak here. */
  rejected?: RejectedVersion[];
  /** The patches that upgrades passed through, one per minor. Later stacks prefer them. */
  intermediate?: ComponentVersion[];
  /** ISO 8601, oldest first: the `lastRestart` of each observation that found a new one. */
  restarts?: string[];
  /** ISO 8601: the end of the last run. Earlier restarts that are not listed were caused by a run. */
  restartsAfter?: string;
  /** ISO 8601: when another cluster replaced the one that the earlier records describe. */
  rebuilt?: string;
}

export interface ComponentVersion {
  component: Component;
  version: Version;
}

/** A series of scheduled updates that were all stopped. */
export interface Stops extends Period {
  /** The time between the last of them and the stop before it; absent for the first stop. */
  intervalSeconds?: number;
}

export interface Period {
  /** ISO 8601. */
  since: string;
  /** ISO 8601. */
  until: string;
}

/** A version on which an upgrade failed, or that a node fell back or was rolled back from. */
export interface RejectedVersion extends ComponentVersion {
  /** A clause without a full stop. */
  reason: string;
  /** ISO 8601. */
  time: string;
  /** How long the cluster later ran it in good health. Only earlier releases wrote it. */
  soakedSeconds?: number;
}

export interface Outage {
  /** ISO 8601. */
  since: string;
  /** ISO 8601; null while it lasts. */
  until: string | null;
  /** A clause without a full stop, such as `worker-1 is not Ready`. It never quotes a command's output. */
  reason: string;
}

export interface VersionSince {
  version: Version;
  /** ISO 8601: when a `pulumi up` first verified it on all nodes. */
  since: string;
  /** ISO 8601: when it began to install a newer version, other than an intermediate one; absent before that. */
  upgradeStarted?: string;
  /** ISO 8601: the start of the run that left this version, or failed after some nodes had left it; absent before that. */
  until?: string;
}

export interface LastRun {
  /** `refused`: it failed before its first change. `stopped`: it was cancelled, or ran out of time. */
  result: "succeeded" | "stopped" | "refused" | "failed";
  /** ISO 8601. */
  time: string;
  /** The error code; absent if the run succeeded or was killed. */
  code?: string;
  /** It succeeded by returning to an earlier version, or by staying on it after an automatic rollback. */
  rolledBack?: true;
  /** If the cluster did not respond when it ended: its last change, and how to undo that. */
  wayBack?: string;
}

/** An outage or a pause between jobs is brief if it is this short, so that one missed hourly job restarts no soak. */
export const maxBlipMs = 90 * 60_000;

export const components = ["talos", "kubernetes"] as const;

export type Component = (typeof components)[number];

export const componentNames = { talos: "Talos", kubernetes: "Kubernetes" } as const;

export function isSameVersion(one: ComponentVersion): (other: ComponentVersion) => boolean {
  return ({ component, version }) => component === one.component && version === one.version;
}

/** The outage that has not ended; undefined if the cluster was healthy when it was last observed. */
export function openOutage(history: VersionHistory | undefined): Outage | undefined {
  const last = history?.outages?.at(-1);
  return last?.until === null ? last : undefined;
}

export function openGate(): Gate {
  return { state: "open", opensAt: null, waitingFor: [] };
}

/** Code of the finding for a closed gate. */
export const gateClosed = "gate-closed";

/** Code of the finding for a paused cluster. */
export const paused = "paused";

/** `alice@laptop paused upgrades at 2026-11-01T10:00:00.000Z: reason`, without a full stop. */
export function describePause({ by, reason, time }: Pause): string {
  return `${by} paused upgrades${time === null ? "" : ` at ${time}`}${reason && `: ${reason}`}`;
}

/** Whom the upgrade waits for, why and until when, and which versions would pass instead. */
export function describeGate(gate: Gate): Message {
  const passing = describePassing(gate);
  return passing === "" ? describeGateState(gate) : msg`${describeGateState(gate)} ${passing}`;
}

/** Starts the remedy for a closed gate with the versions that would pass it. */
export function withPassingVersions(gate: Gate, remedy: Message): Message {
  const passing = describePassing(gate);
  return passing === "" ? remedy : msg`${passing} ${remedy}`;
}

export function describeGateState(gate: Gate): string {
  if (gate.pause !== undefined) return `${describePause(gate.pause)}.`;
  if (gate.window !== undefined) return `The upgrade waits, because ${gate.window}.`;
  if (gate.state === "open") return "The upgrade waits for no other stack.";
  const until = gate.opensAt === null ? "" : ` until ${gate.opensAt}`;
  return `The upgrade waits${until} for ${describeAwaited(gate)}.`;
}

function describePassing({ passing = {} }: Gate): Message {
  const options = components.flatMap((component) => {
    const [newest, ...older] = passing[component] ?? [];
    if (newest === undefined) return [];
    const versions = `${componentNames[component]} ${[newest, ...older].join(", ")}`;
    return { versions, command: configSetCommand(`${component}Version`, newest) };
  });
  if (options.length === 0) return "";
  const versions = options.map((each) => each.versions).join("; ");
  const commands = chain(options.map((each) => each.command));
  return msg`These versions would pass: ${versions}. To request the newest, run: ${commands}`;
}

/** `canary (reason), eu (reason) and 3 more`. */
export function describeAwaited({ waitingFor }: Gate): string {
  const stacks = waitingFor.map(({ stack, reason }) => `${stack} (${reason})`);
  return listed(stacks, 5);
}

/** A stored format. Later stacks must wait for such a version too, but nothing speaks against it. */
export const failedLaterReason = "a later hop of its update failed";

/** The rejected versions that have failed themselves, or were rolled back. */
export function blamedVersions(
  history: VersionHistory | undefined,
): NonNullable<VersionHistory["rejected"]> {
  return history?.rejected?.filter(({ reason }) => reason !== failedLaterReason) ?? [];
}
