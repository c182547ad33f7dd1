import type { Properties } from "../../../provider/lifecycle/engine/properties";
import type { Defect } from "../../../simulator/cluster/defects/defect";
import type { Fault } from "../../../simulator/cluster/fault";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import type { AddOn } from "./add-ons";

export interface PlannedFault {
  readonly fault: Fault;
  readonly begins: Trigger;
  /** Milliseconds until the fault is cleared. Default: until all faults end. */
  readonly lastsMs?: number;
}

/** Kills our process at an event: a change of the simulated cluster or a call of a port. */
export interface Kill {
  /** Number of the run, from 1. */
  readonly run: number;
  readonly event: number;
  /** Events count only once the simulated cluster's log has this many entries with the action. */
  readonly after?: { readonly action: string; readonly times: number };
  /** Milliseconds until the operator starts the next run. */
  readonly pauseMs: number;
}

interface ChecksAndStorage {
  /** When the user's health check fails, in milliseconds from the beginning of the scenario. */
  readonly closed: { readonly from: number; readonly to: number };
  /** Milliseconds until the volume copies on a node that is back are good again. */
  readonly rebuildMs: number;
}

/** A cluster and everything that happens to it, as data. Running it is deterministic. */
export interface Scenario {
  readonly seed: number;
  readonly sim: CreateClusterOptions;
  readonly defects: readonly Defect[];
  /** Arguments of the resource. The runner adds credentials and the backup directory. */
  readonly request: Properties;
  readonly faults: readonly PlannedFault[];
  /** External actions. Default: none. */
  readonly actions?: readonly PlannedAction[];
  readonly kills: readonly Kill[];
  /** Numbers of the runs before which the operator refreshes. */
  readonly refreshes: readonly number[];
  /** The user's own health check and Longhorn. Default: the cluster has neither. */
  readonly checksAndStorage?: ChecksAndStorage;
  /** Default: none. */
  readonly addOns?: readonly AddOn[];
  /** Names of the nodes that have a staged machine configuration at the beginning. Default: none. */
  readonly staged?: readonly string[];
  /** Whether the scenario ends with `pulumi destroy`. */
  readonly destroys: boolean;
}

/** What operators and controllers do to the cluster or to our process. These are not faults. */
export type ExternalAction =
  /** An operator locks the node until the action ends. */
  | { readonly kind: "lock"; readonly node: string; readonly reason: string }
  /** Each time we cordon the node, an operator uncordons or locks it after `afterMs`. */
  | {
      readonly kind: "keep-node";
      readonly node: string;
      readonly by: "uncordon" | "lock";
      readonly afterMs: number;
    }
  /** The node gets the label that divides workers into groups. */
  | { readonly kind: "label"; readonly node: string; readonly pool: string }
  /** The node gets the label of a zone. */
  | { readonly kind: "zone"; readonly node: string; readonly zone: string }
  /** A DaemonSet runs on just these nodes. */
  | { readonly kind: "daemon-set"; readonly nodes: readonly string[] }
  /** A second PDB for the pods of a workload. */
  | { readonly kind: "budget"; readonly workload: string; readonly minAvailable: number }
  /** A pod without a controller on the node. */
  | { readonly kind: "bare-pod"; readonly node: string }
  /** A program starts a pod on the node whenever it is gone, even if the node is cordoned. */
  | { readonly kind: "sticky-pod"; readonly node: string; readonly everyMs: number }
  /** The machine reports a diagnostic. */
  | { readonly kind: "diagnostic"; readonly node: string }
  /** A service fails its health check until the action ends or the node reboots. */
  | { readonly kind: "sick-service"; readonly node: string; readonly service: string }
  /** Existing pods of kube-system with this prefix stay unready. */
  | { readonly kind: "unready-pods"; readonly prefix: string }
  /** The member is elected leader again this long after it handed leadership off. */
  | { readonly kind: "leader-again"; readonly node: string; readonly afterMs: number }
  /** Machines keep joining a pool, with the system that the worker has at the beginning. */
  | { readonly kind: "growing-pool"; readonly worker: string; readonly everyMs: number }
  /** Somebody starts the same upgrade from another directory. It waits this long for the Lease. */
  | { readonly kind: "second-engine"; readonly waitSeconds: number }
  /** The owner of the machine configurations applies those of the scenario's beginning, to one node or to all. */
  | { readonly kind: "stored-configuration"; readonly node?: string }
  /** The operator presses Ctrl-C once. */
  | { readonly kind: "interrupt" }
  /** Somebody removes the holder from the Lease of the running upgrade, or takes the Lease over. */
  | { readonly kind: "broken-lease"; readonly by: "unlock" | "theft" }
  /** The backup directory cannot be written. */
  | { readonly kind: "closed-folder" };

export type ActionKind = ExternalAction["kind"];

export interface PlannedAction {
  readonly action: ExternalAction;
  readonly begins: Trigger;
  /** Milliseconds until the action is undone. Default: until all faults end. */
  readonly lastsMs?: number;
}

/** When a fault or an action begins. Counts continue across runs. */
export type Trigger =
  /** Milliseconds of virtual time since the scenario began. */
  | { readonly kind: "time"; readonly ms: number }
  /** When the simulated cluster's log has this many entries with the action. */
  | { readonly kind: "log"; readonly action: string; readonly times: number }
  /** At this event, counting all calls of ports and changes of the simulated cluster. */
  | { readonly kind: "event"; readonly number: number }
  /** When this many of our lines have contained the text. */
  | { readonly kind: "text"; readonly text: string; readonly times: number }
  /** When we have printed this many lines that end in a full stop, as the titles of steps do. */
  | { readonly kind: "line"; readonly number: number };

/** A scenario with no events other than the given ones. */
export function scenarioOf(
  parts: Pick<Scenario, "seed" | "sim" | "request"> & Partial<Scenario>,
): Scenario {
  const nothing = { defects: [], faults: [], kills: [], refreshes: [], destroys: false };
  return { ...nothing, ...parts, sim: { ...parts.sim, seed: parts.seed } };
}
