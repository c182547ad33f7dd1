import type { ErrorCode } from "../../../provider/errors/catalogue";
import {
  type CreateClusterOptions,
  defaultClusterOptions,
} from "../../../simulator/cluster/create-cluster";
import type { Fault } from "../../../simulator/cluster/fault";

/** A fault, and the expected result of a run. */
export interface FaultCase {
  readonly fault: Fault;
  /** The error code of the run, or `done`. */
  readonly end: ErrorCode | "done";
  readonly sim?: CreateClusterOptions;
  /** Further arguments of the first run and of the run after the fault. */
  readonly request?: Readonly<Record<string, unknown>>;
  /** Further arguments of the run after the fault. */
  readonly requestAfter?: Readonly<Record<string, unknown>>;
  /** The fault starts when the simulator first logs this action. Default: before the run. */
  readonly since?: string;
  /** The fault ends during the run, after this many simulated milliseconds. */
  readonly lastsMs?: number;
  /** Name of the case. Default: the kind of the fault. */
  readonly title?: string;
}

/** One control-plane node and one worker, so that pods cannot move. */
const small: CreateClusterOptions = { controlPlanes: 1, workers: 1, workloads: [] };
const wide: CreateClusterOptions = {
  controlPlanes: 1,
  workers: 2,
  workloads: [{ namespace: "default", name: "web", replicas: 2, minAvailable: 1 }],
};
const members: CreateClusterOptions = { controlPlanes: 3, workers: 0, workloads: [] };

const worker = "demo-worker-1";
const member = "demo-control-plane-2";
const shortTimeouts = { timeouts: { nodeSeconds: 600, verifySeconds: 300 } };

/** Faults of one worker, after the control plane has been upgraded. */
const ofWorkers: readonly FaultCase[] = [
  { fault: { kind: "installer-fails", node: worker }, end: "NODE_NOT_UPGRADED" },
  { fault: { kind: "installer-fails-late", node: worker }, end: "NODE_NOT_UPGRADED" },
  { fault: { kind: "upgrade-exits-without-doing", node: worker }, end: "NODE_FELL_BACK" },
  { fault: { kind: "boot-fallback", node: worker }, end: "NODE_FELL_BACK" },
  { fault: { kind: "extensions-lost", node: worker }, end: "ROLLED_BACK" },
  {
    fault: { kind: "another-schematic", node: worker },
    end: "ROLLED_BACK",
    requestAfter: { schematicId: defaultClusterOptions.schematic?.id },
  },
  {
    fault: { kind: "maintenance-mode", node: worker },
    end: "NODE_IN_MAINTENANCE",
    request: shortTimeouts,
  },
  {
    fault: { kind: "node-stays-down", node: worker },
    end: "NODE_NOT_BACK",
    request: shortTimeouts,
  },
  { fault: { kind: "boot-slow", node: worker, ms: 120_000 }, end: "done" },
  { fault: { kind: "pull-fails", node: worker }, end: "IMAGE_NOT_PULLED" },
  { fault: { kind: "pull-stalls", node: worker }, end: "IMAGE_NOT_PULLED" },
  { fault: { kind: "apid-stream-dies", node: worker }, end: "done" },
  { fault: { kind: "apid-answers-late", node: worker, ms: 5_000 }, end: "done" },
  {
    fault: {
      kind: "apid-answers-for-another",
      node: worker,
      instead: "demo-control-plane-1",
    },
    end: "CLUSTER_NOT_OBSERVABLE",
    since: "lifecycle-upgrade",
    request: shortTimeouts,
  },
  {
    title: "endpoint-moves while the installer works",
    fault: { kind: "endpoint-moves", node: "demo-control-plane-1", address: "10.5.200.9" },
    end: "done",
    since: "lifecycle-upgrade",
    request: shortTimeouts,
  },
  {
    title: "endpoint-moves while the node boots",
    fault: { kind: "endpoint-moves", node: "demo-control-plane-1", address: "10.5.200.9" },
    end: "done",
    since: "reboot",
    request: shortTimeouts,
  },
  {
    fault: { kind: "kubelet-not-ready", node: worker },
    end: "HEALTH_CHECK_FAILED",
    request: { timeouts: { healthSeconds: 4 } },
  },
  {
    title: "kubelet-not-ready after the reboot",
    fault: { kind: "kubelet-not-ready", node: worker },
    end: "CHECKS_FAILED",
    since: "lifecycle-upgrade",
    request: shortTimeouts,
  },
];

const ofMembers: readonly FaultCase[] = [
  { fault: { kind: "endpoint-dead", node: member }, end: "done" },
  { fault: { kind: "etcd-alarm", node: member }, end: "PLAN_REFUSED" },
  { fault: { kind: "etcd-corrupt", node: member }, end: "PLAN_REFUSED" },
  { fault: { kind: "etcd-learner", node: member }, end: "CHECKS_FAILED" },
  { fault: { kind: "etcd-lists-differ", node: member }, end: "CHECKS_FAILED" },
  { fault: { kind: "etcd-lagging", node: member, entries: 100_000 }, end: "CHECKS_FAILED" },
  { fault: { kind: "etcd-leader-moves", node: member }, end: "done" },
  {
    fault: { kind: "etcd-stays-down", node: member },
    end: "ROLLBACK_DID_NOT_HELP",
    request: shortTimeouts,
  },
];

const ofKubernetes: readonly FaultCase[] = [
  {
    title: "kubernetes-api-away, temporarily",
    fault: { kind: "kubernetes-api-away" },
    end: "done",
    since: "etcd-snapshot",
    lastsMs: 60_000,
  },
  { fault: { kind: "kubernetes-api-overloaded", oneOf: 5 }, end: "done" },
  { fault: { kind: "kubernetes-api-slow", ms: 5_000 }, end: "done" },
  { fault: { kind: "kubernetes-watch-fails", how: "stale" }, end: "done" },
  {
    fault: { kind: "patch-conflicts", node: "demo-control-plane-1" },
    end: "CLUSTER_CALL_FAILED",
  },
  {
    fault: { kind: "eviction-refused", node: worker },
    end: "DRAIN_TIMED_OUT",
    sim: wide,
    request: { drain: { timeoutSeconds: 100 } },
  },
  {
    fault: { kind: "pod-stuck-terminating", node: worker },
    end: "DRAIN_TIMED_OUT",
    sim: wide,
    request: { drain: { timeoutSeconds: 100 } },
  },
];

const ofOthers: readonly FaultCase[] = [
  {
    fault: { kind: "second-upgrader", node: "demo-worker-2", act: "reboot" },
    end: "done",
    sim: wide,
    since: "cordon",
  },
  {
    fault: { kind: "operator-adds-worker", name: "demo-worker-9" },
    end: "done",
    since: "lifecycle-upgrade",
  },
  {
    fault: { kind: "operator-removes-worker", node: "demo-worker-2" },
    end: "done",
    sim: { ...small, workers: 2 },
    since: "lifecycle-upgrade",
  },
  {
    fault: { kind: "operator-replaces-worker", node: "demo-worker-2" },
    end: "done",
    sim: { ...small, workers: 2 },
    since: "lifecycle-upgrade",
  },
  { fault: { kind: "operator-cordons", node: worker }, end: "done", since: "cordon" },
  {
    fault: { kind: "operator-uncordons", node: "demo-control-plane-1" },
    end: "done",
    since: "lifecycle-upgrade",
  },
  {
    fault: { kind: "operator-upgrades", node: worker, talosVersion: "1.13.9" },
    end: "done",
    since: "lifecycle-upgrade",
  },
];

/** Every fault that can occur with the real talosctl. */
export const faultCases: readonly FaultCase[] = [
  ...ofWorkers.map((each) => ({ sim: small, ...each })),
  ...ofMembers.map((each) => ({ sim: members, ...each })),
  ...ofKubernetes.map((each) => ({ sim: small, ...each })),
  ...ofOthers.map((each) => ({ sim: small, ...each })),
];

/** A shell wrapper that makes `talosctl reboot` misreport its result. */
export interface WrapperCase {
  readonly title: string;
  readonly wrapper: string;
  readonly end: ErrorCode | "done";
}

const onlyReboot = `case "$1" in reboot) ;; *) exec "$talosctl" "$@" ;; esac`;

/** Kills talosctl as soon as the cluster has logged the action, however fast the machine is. */
function killedAt(action: string): string {
  const isDue = `[ -e "$did-${action}" ] || ! kill -0 $$`;
  return `${onlyReboot}\n(until ${isDue}; do sleep 0.02; done; kill -9 $$) 2>/dev/null &\nexec "$talosctl" "$@"`;
}

export const wrapperCases: readonly WrapperCase[] = [
  {
    title: "a talosctl that is killed",
    // The image is installed, but the reboot has not been requested yet.
    wrapper: `${onlyReboot}\nkill -9 $$`,
    end: "NODE_NOT_UPGRADED",
  },
  {
    title: "a talosctl that is killed while the node boots",
    wrapper: killedAt("reboot"),
    end: "done",
  },
  {
    title: "a talosctl that fails after a successful upgrade",
    wrapper: `${onlyReboot}\n"$talosctl" "$@"\nexit 1`,
    end: "done",
  },
  {
    title: "a talosctl that hangs after a successful upgrade",
    wrapper: `${onlyReboot}\n"$talosctl" "$@"\nexec sleep 60`,
    end: "done",
  },
  {
    title: "a talosctl that reports success and does nothing",
    wrapper: `${onlyReboot}\nexit 0`,
    end: "NODE_NOT_UPGRADED",
  },
];
