import { resolve } from "node:path";
import type { Simulator } from "../start-simulator";
import { imageVersion } from "../cluster/compatibility";
import { isCordoned } from "../cluster/kubernetes/read-objects";
import type {
  InstalledSystem,
  LogEntry,
  Violation,
  SimulatedCluster,
  SimulatedEtcdMember,
  SimulatedNode,
} from "../cluster/types";
import { shellQuote } from "../../provider/errors/shell-quote";

interface NodeState {
  readonly name: string;
  readonly address: string;
  readonly role: string;
  readonly talosVersion: string;
  /** What the kubelet runs. */
  readonly kubernetesVersion: string | undefined;
  /** Versions of the static pods. */
  readonly components: Readonly<Record<string, string | undefined>>;
  readonly isUp: boolean;
  readonly stage: string;
  readonly ready: boolean;
  readonly bootId: string;
  readonly bootCount: number;
  readonly unschedulable: boolean;
  readonly slots: {
    readonly running: InstalledSystem;
    readonly fallback: InstalledSystem | undefined;
    readonly bootTarget: InstalledSystem;
  };
}

interface Downtime {
  /** Simulated time, ms. */
  readonly from: number;
  readonly to: number | undefined;
  /** In real milliseconds. Undefined while the node is still down. */
  readonly realDuration: number | undefined;
}

/** The state of a simulator as JSON, for tests that run in another process. */
export interface SimulatorState {
  /** Simulated time, ms since the start. */
  readonly now: number;
  readonly nodes: readonly NodeState[];
  readonly etcd: {
    /** Name of the leader's node. */
    readonly leader: string | undefined;
    readonly members: readonly {
      readonly name: string;
      readonly isStarted: boolean;
      readonly alarms: readonly string[];
    }[];
  };
  readonly log: readonly (LogEntry & { readonly realTime: string })[];
  readonly violations: readonly Violation[];
  /** The periods in which each node was down. An ongoing one has no end. */
  readonly downtimes: Readonly<Record<string, readonly Downtime[]>>;
  readonly faults: readonly object[];
  /** How often each kind of fault has taken effect. */
  readonly fired: Readonly<Record<string, number>>;
  readonly defects: readonly object[];
}

interface StateSource {
  readonly sim: SimulatedCluster;
  readonly factor: number;
  readonly calendar: (simulatedTime: number) => Date;
}

export function simulatorState({ sim, factor, calendar }: StateSource): SimulatorState {
  const leader = sim.etcd.members.find(({ id }) => id === sim.etcd.leader);
  return {
    now: sim.clock.now(),
    nodes: [...sim.nodes.values()].map((node) => nodeState(sim, node)),
    etcd: { leader: leader?.node, members: sim.etcd.members.map(memberState) },
    log: sim.log.map((entry) => ({ ...entry, realTime: calendar(entry.at).toISOString() })),
    violations: sim.violations,
    downtimes: downtimes(sim.log, factor),
    faults: [...sim.faults],
    fired: Object.fromEntries(sim.fired),
    defects: [...sim.defects],
  };
}

function nodeState(sim: SimulatedCluster, node: SimulatedNode): NodeState {
  const components = [...node.staticPods].map(([name, { image }]) => [name, imageVersion(image)]);
  return {
    name: node.name,
    address: node.address,
    role: node.role,
    talosVersion: node.running.talosVersion,
    kubernetesVersion: imageVersion(node.kubelet.image),
    components: Object.fromEntries(components) as NodeState["components"],
    isUp: node.isUp,
    stage: node.stage,
    ready: node.ready,
    bootId: node.bootId,
    bootCount: node.bootCount,
    unschedulable: isUnschedulable(sim, node),
    slots: { running: node.running, fallback: node.fallback, bootTarget: node.bootTarget },
  };
}

/** False while etcd has no quorum, because the Node cannot be read. */
function isUnschedulable(sim: SimulatedCluster, { name }: SimulatedNode): boolean {
  if (sim.etcd.leader === undefined) return false;
  const object = sim.kubernetes.get("Node", undefined, name);
  return object !== undefined && isCordoned(object);
}

function memberState({ name, isStarted, alarms }: SimulatedEtcdMember) {
  return { name, isStarted, alarms: [...alarms] };
}

/** The times between `down` and `up` of each node in a log. */
export function downtimes(log: readonly LogEntry[], factor: number): Record<string, Downtime[]> {
  const found: Record<string, Downtime[]> = {};
  for (const { node, action, at } of log) {
    if (node === undefined) continue;
    const own = (found[node] ??= []);
    const open = own.at(-1);
    if (action === "down") own.push({ from: at, to: undefined, realDuration: undefined });
    if (action === "up" && open !== undefined && open.to === undefined) {
      own[own.length - 1] = { from: open.from, to: at, realDuration: (at - open.from) * factor };
    }
  }
  return Object.fromEntries(Object.entries(found).filter(([, times]) => times.length > 0));
}

type DescribedSimulator = Pick<
  Simulator,
  "sim" | "directory" | "endpoints" | "factor" | "talosconfigPath" | "kubeconfigPath" | "mirrors"
>;

/** The startup banner: the nodes, and example commands. `template` is the directory for `pulumi new`. */
export function describeSimulator(
  simulator: DescribedSimulator,
  control: string,
  template: string,
): string {
  const nodes = [...simulator.sim.nodes.values()];
  const [first] = nodes;
  const { options } = simulator.sim;
  // Each sandbox is a new cluster, and a backend has one stack of a name per project.
  const project = `sandbox-${control.split(":").at(-1) ?? ""}`;
  const lines = [
    `Simulated cluster ${options.clusterName}: Talos ${options.talosVersion}, Kubernetes ${options.kubernetesVersion}, ${60 * simulator.factor} s per simulated minute`,
    "",
    ...nodes.map(({ name, address, role }) => {
      const endpoint = simulator.endpoints.get(name);
      return `  ${address.padEnd(11)} ${name.padEnd(24)} ${role.padEnd(13)} ${endpoint ?? ""}`.trimEnd();
    }),
    "",
    "Paste this into a terminal that you use for no real cluster:",
    "",
    `  export TALOSCONFIG=${simulator.talosconfigPath} KUBECONFIG=${simulator.kubeconfigPath} NO_PROXY=127.0.0.1`,
    `  export PULUMI_TALOS_UPGRADE_MIRRORS=${simulator.mirrors} PULUMI_TALOS_UPGRADE_PACE=0.1`,
    // The sandbox's backups are disposable, so they may be stored below /tmp.
    "  export PULUMI_TALOS_UPGRADE_TEMPORARY_FOLDERS=",
    // They and their key must not mix with those of real clusters.
    `  export XDG_STATE_HOME=${shellQuote(resolve(simulator.directory, "state"))} XDG_CONFIG_HOME=${shellQuote(resolve(simulator.directory, "config"))}`,
    "",
    "Create a project for this cluster:",
    "",
    `  mkdir ${project} && cd ${project} && pulumi new ${shellQuote(template)} --yes --config ${shellQuote(`talosconfigPath=${simulator.talosconfigPath}`)}`,
    "",
    "Or try:",
    "",
    `  talosctl -n ${first?.address ?? ""} version`,
    `  talosctl -n ${first?.address ?? ""} get members`,
    `  talosctl -n ${first?.address ?? ""} health`,
    `  talosctl -n ${first?.address ?? ""} etcd status`,
    `  talosctl -n ${nodes.at(-1)?.address ?? ""} reboot`,
    `  talosctl -n ${first?.address ?? ""} upgrade-k8s --to ${options.kubernetesVersion} --dry-run`,
    `  curl -s ${control}/state`,
    "",
    "Press Ctrl-C to stop.",
    "",
  ];
  return lines.join("\n");
}

/** Formats a log entry. Mutations are marked with `*`. */
export function describeEntry(entry: LogEntry, realTime: Date): string {
  const marker = entry.isMutation ? "*" : " ";
  const when = `${realTime.toISOString().slice(11, 23)}  ${virtualTime(entry.at)}`;
  return `${when} ${marker} ${(entry.node ?? "cluster").padEnd(22)} ${entry.action} ${entry.detail}`.trimEnd();
}

/** Minutes and seconds of simulated time. */
function virtualTime(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  return `+${String(Math.floor(seconds / 60)).padStart(2, "0")}:${String(seconds % 60).padStart(2, "0")}`;
}

export function describeViolation({ at, invariant, detail }: Violation): string {
  return `VIOLATION at ${virtualTime(at)}: ${invariant}: ${detail}`;
}
