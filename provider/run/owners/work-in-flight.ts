// What lasts only while nodes are being changed. No job stops in between, and after a kill the Nodes and pods show it.
import type { UpgradeError } from "../../errors/upgrade-error";
import { createQueue } from "../../ports/waiting";
import type { PodFacts } from "../../workloads/pod";

/** A node that may take the connection with it while it reboots. */
export interface SilentReboot {
  readonly node: string;
  /** Such as `the reboot of cp-1 into Talos 1.13.4`. */
  readonly description: string;
  /** Only for the only control-plane node, whose silence is expected. */
  readonly expected?:
    | {
        readonly report: () => void;
        /** The error if it does not end. Default: CONNECTION_LOST. */
        readonly toError?: (() => UpgradeError) | undefined;
      }
    | undefined;
}

export interface StaticPodRestart {
  /** When the newest container of a static pod had started before the reboot, by the node's clock. */
  readonly lastStart: number;
  /** When Kubernetes was first seen ahead of Talos after it. */
  lagsSince?: number;
}

/** What a run knows of its taints. */
export interface Taints {
  /** Nodes that may have the taint. A node is added before the request, whose response may be lost. */
  readonly tainted: Set<string>;
  /** Keys of the changes whose node was tainted or exempted. A taint that a user removes is not added again. */
  readonly handled: Set<string>;
  /** The run has taken responsibility for all taints, so they are no longer an interrupted run's. */
  areOwned: boolean;
  hasWarned: boolean;
  /** Parallel workers take turns. */
  readonly queue: ReturnType<typeof createQueue>;
}

export class WorkInFlight {
  /** The nodes whose system or API server the job has restarted, and has not seen come back. */
  readonly awaitedNodes = new Set<string>();
  readonly reboots = new Set<SilentReboot>();
  /** By control-plane node. */
  readonly staticPods = new Map<string, StaticPodRestart>();
  /** By node, the observation periods of new kubelets that have not ended. The hop records each that has. */
  readonly kubeletWatches = new Map<
    string,
    { readonly pods: readonly PodFacts[]; readonly until: number }
  >();
  /** The UIDs of the pods that drains leave in place right now. */
  readonly strandedPods = new Set<string>();
  /** For each Deployment that waits for a replacement: whether its detached pod still serves. */
  readonly surges = new Map<string, () => boolean>();
  /** By Deployment, its new pods as an unfinished surge has last seen them. */
  readonly replacements = new Map<string, readonly PodFacts[]>();
  /** The pods that were last seen as the primaries of each application. */
  readonly primaries = new Map<string, readonly PodFacts[]>();
  /** The workers that have returned to service with their protection from autoscalers. */
  readonly protectedWorkers = new Set<string>();
  readonly taints: Taints = {
    tainted: new Set(),
    handled: new Set(),
    areOwned: false,
    hasWarned: false,
    queue: createQueue(),
  };
}
