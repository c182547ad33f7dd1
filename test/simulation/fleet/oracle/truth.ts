import type { Properties } from "../../../../provider/lifecycle/engine/properties";
import type {
  LogEntry,
  SimulatedCluster,
  SimulatedNode,
} from "../../../../simulator/cluster/types";
import { type Component, components, type FleetScenario, minute, type RingName } from "../scenario";

/** One `pulumi up`. Times are virtual, in milliseconds. */
export interface Job {
  readonly start: number;
  readonly end: number;
  readonly request: Properties;
  readonly result: "succeeded" | "stopped" | "failed" | "killed";
  /** Whether Pulumi's history lists it. It does not after a failed preview, or if the engine was killed. */
  readonly isRecorded: boolean;
  /** It failed in a way after which Pulumi stores nothing. */
  readonly isRefused?: boolean;
  readonly codes: readonly string[];
  /** The printed commands that roll nodes back. */
  readonly rollbackCommands: string | undefined;
  /** What it has printed as its errors. */
  readonly text?: string;
  /** Nodes that are cordoned or have our taint at its end. */
  readonly leftovers: readonly string[];
}

/** A node is asked to install a Talos version, or one of its Kubernetes components changes its version. */
export interface Change {
  readonly at: number;
  readonly node: string;
  readonly role: SimulatedNode["role"];
  readonly component: Component;
  readonly from: string;
  readonly to: string;
}

/** A time during which something is wrong with the cluster, or it is paused. */
export interface Period {
  /** `abandoned`: what a killed run has started may still be going on. */
  readonly kind:
    | "check"
    | "not-ready"
    | "node-down"
    | "cluster-down"
    | "etcd"
    | "pods"
    | "fallback"
    | "unreachable"
    | "pause"
    | "abandoned";
  /** Whether the scenario's regression causes it. */
  readonly isRegression: boolean;
  readonly from: number;
  until: number;
}

/** A node runs a version. Its Kubernetes components each have an entry. */
export interface Tenure {
  readonly node: string;
  readonly role: SimulatedNode["role"];
  readonly component: Component;
  readonly version: string;
  readonly from: number;
  until: number;
}

/** The operator changes the versions of a cluster without `pulumi up`. */
interface ManualWork {
  readonly at: number;
  readonly kind: "upgrade" | "rebuild" | "new-stack";
}

interface Intervened {
  readonly at: number;
  readonly action: string;
  readonly isDuringJob: boolean;
  /** The failing version with which the machine has left the cluster. */
  readonly retires: string | undefined;
}

/** What happened to a ring. Only the jobs' results and messages come from the code under test. */
export interface RingTruth {
  readonly log: LogEntry[];
  /** The violated invariants of each of its clusters. */
  readonly violations: SimulatedCluster["violations"][];
  readonly jobs: Job[];
  readonly changes: Change[];
  /** A machine runs an older version than before, regardless of who requested it. */
  readonly rollbacks: Change[];
  readonly manualWork: ManualWork[];
  readonly interventions: Intervened[];
  readonly tenures: Tenure[];
  readonly periods: Period[];
  /** When a dead worker was locked, and when a job with a typo was refused. Neither excuses the gate. */
  readonly locks: number[];
  readonly typos: number[];
}

export interface FleetTruth extends Readonly<Record<RingName, RingTruth>> {
  readonly scenario: FleetScenario;
}

export const invariantNames = [
  "retry-takes-no-node",
  "retry-fails-again",
  "retry-repeats-advice",
  "retry-takes-no-backup",
  "soak-completes",
  "success-is-healthy",
  "no-broken-version",
  "no-rolled-back-version",
  "gate-needs-soak",
  "canary-pause-holds",
  "soaked-version-installs",
  "outage-is-a-warning",
  "window-holds",
  "pause-holds",
  "rollback-gets-through",
  "fix-gets-through",
  "healthy-ring-proceeds",
  "fleet-finishes",
  "safety",
] as const;

export interface Violation {
  readonly invariant: (typeof invariantNames)[number];
  readonly ring: RingName;
  readonly at: number;
  readonly detail: string;
}

export function emptyTruth(): RingTruth {
  return {
    log: [],
    violations: [],
    jobs: [],
    changes: [],
    rollbacks: [],
    manualWork: [],
    interventions: [],
    tenures: [],
    periods: [],
    locks: [],
    typos: [],
  };
}

/** A version of a component. */
export interface Release {
  readonly component: Component;
  readonly version: string;
}

export function tenuresOn(
  { tenures }: RingTruth,
  { component, version }: Release,
): readonly Tenure[] {
  return tenures.filter((each) => each.component === component && each.version === version);
}

/** Whether every node runs the release at this time. */
export function isInstalled(ring: RingTruth, { component, version }: Release, at: number): boolean {
  return runningAt(ring, at).every(
    (each) => each.component !== component || each.version === version,
  );
}

/** Whether any node runs a newer version at this time. */
export function isLeaving(ring: RingTruth, { component, version }: Release, at: number): boolean {
  return runningAt(ring, at).some(
    (each) => each.component === component && isOlder(version, each.version),
  );
}

/** The versions of the component that the ring has ever run, and that are newer than the release. */
export function newerReleases(
  { tenures }: RingTruth,
  { component, version }: Release,
): readonly Release[] {
  const newer = tenures.filter(
    (each) => each.component === component && isOlder(version, each.version),
  );
  return [...new Set(newer.map((each) => each.version))].map((each) => ({
    component,
    version: each,
  }));
}

export function isOlder(left: string, right: string): boolean {
  return collator.compare(left, right) < 0;
}

const collator = new Intl.Collator("en", { numeric: true });

export function isUpgrade({ from, to }: Pick<Change, "from" | "to">): boolean {
  return isOlder(from, to);
}

export function runningAt({ tenures }: RingTruth, at: number): readonly Tenure[] {
  return tenures.filter(({ from, until }) => from <= at && at < until);
}

/** The changes by which the cluster differs from the request at this time. */
export function pendingAt(ring: RingTruth, request: Properties, at: number): readonly Change[] {
  return runningAt(ring, at).flatMap(({ node, role, component, version }) => {
    const to = requestedVersion(request, node, component) ?? version;
    return to === version ? [] : [{ at, node, role, component, from: version, to }];
  });
}

/** Parsed here independently of the code under test. */
export function requestedVersion(
  request: Properties,
  node: string,
  component: Component,
): string | undefined {
  if (component === components[1])
    return request["upgradeType"] === "os" ? undefined : String(request["kubernetesVersion"]);
  if (
    !String(request["nodes"] ?? node)
      .split(",")
      .includes(node)
  )
    return undefined;
  const overrides = (request["overrides"] ?? []) as readonly {
    nodes: string[];
    talosVersion: string;
  }[];
  const override = overrides.find(({ nodes }) => nodes.includes(node));
  return override?.talosVersion ?? String(request["talosVersion"]);
}

export type Span = Pick<Job, "start" | "end">;

export function during<Event extends { readonly at: number }>(
  events: readonly Event[],
  { start, end }: Span,
): readonly Event[] {
  return events.filter(({ at }) => start <= at && at <= end);
}

/** How long the cluster may take to show that a period has begun or ended, in milliseconds. */
const lagMs = 3 * minute;

/** The periods that may have affected the job. */
export function touching({ periods }: RingTruth, { start, end }: Span): readonly Period[] {
  return periods.filter(({ from, until }) => from <= end && start <= until + lagMs);
}

/** The periods that certainly affected all of the job. */
export function covering({ periods }: RingTruth, { start, end }: Span): readonly Period[] {
  return periods.filter(({ from, until }) => from + 1_000 <= start && end < until);
}

/** Whether a `pulumi up` with nothing pending must notice it. Pods count only during an upgrade. */
export function isOutage({ kind }: Period): boolean {
  return !["pods", "fallback", "pause", "abandoned"].includes(kind);
}

/** Whether a machine is down while its Node may still be Ready. It then looks like one behind a firewall. */
export function isNodeJustDown(ring: RingTruth, job: Span): boolean {
  return touching(ring, job).some(
    ({ kind, from }) => kind === "node-down" && job.start <= from + minute,
  );
}

/** Whether no job can read the cluster during the period. */
export function isSilent({ kind }: Period): boolean {
  return kind === "unreachable" || kind === "cluster-down";
}

/** Whether the period still shows afterwards, as a Node's Ready transition or a restarted container. */
export function leavesTraces({ kind }: Period): boolean {
  return kind === "not-ready" || kind === "node-down" || kind === "cluster-down";
}

export function describeChange({ node, component, from, to }: Change): string {
  return `${node}: ${component} ${from} → ${to}`;
}
