import type { Request } from "../provider/model/request";
import { UpgradeError } from "../provider/errors/upgrade-error";
import { PortError } from "../provider/ports";
import type { LeaseFacts } from "../provider/ports/leases";
import { createLeaseWatch } from "../provider/lease/await-turn";
import { hasHolderEnded } from "../provider/lease/lease";
import type { Dependencies, OpenCluster } from "../provider/lifecycle/connect/dependencies";
import { firstLineOf } from "../provider/verify/wait-for";
import { isHeld } from "./lease";
import type { HolderState } from "./run-status";
import { type NodeStatus, nodeStatuses } from "./status-json";
import { outcomeOf } from "../provider/state/read-lease";

/** A poll makes several API calls per node. */
const minIntervalMs = 5_000;
const pauseFactor = 5;

/** `ended`: the Lease was released and holds no result, as after a run that changed nothing. */
export type Outcome = "succeeded" | "unfinished" | "ended" | "dead";

/** What one poll found. */
export interface Frame {
  /** `unknown` while the Lease cannot be read. */
  readonly state: "unknown" | "idle" | HolderState | Outcome;
  readonly at: number;
  /** From the last poll that could read them. */
  readonly lease: LeaseFacts | undefined;
  readonly nodes: readonly NodeStatus[];
  /** Until the holder counts as dead, unless it renews the Lease. */
  readonly remainingMs: number;
  /** Why this poll failed; empty if it did not. */
  readonly problem: string;
}

export interface LastFrame extends Frame {
  readonly state: Outcome;
}

/** Polls until a run has released the Lease or has died. Shows every frame and returns the last. */
export async function watchUpgrade(
  request: Request,
  { openCluster, clock }: Pick<Dependencies, "openCluster" | "clock">,
  show: (frame: Frame) => void,
): Promise<LastFrame> {
  const holder = followHolder(clock, request.lease.durationMs);
  let cluster: OpenCluster | undefined;
  let lease: LeaseFacts | undefined;
  let nodes: readonly NodeStatus[] = [];
  try {
    for (;;) {
      const began = clock.now();
      let problem = "";
      let seen: HolderStatus | undefined;
      try {
        cluster ??= await openCluster(request);
        lease = await cluster.leases.read(request.lease);
        seen = holder.see(lease);
        nodes = nodeStatuses(await cluster.observe(), nodes);
      } catch (error) {
        if (!isTransient(error, cluster !== undefined)) throw error;
        problem = firstLineOf(error);
      }
      const frame = { ...(seen ?? holder.miss()), at: clock.now(), lease, nodes, problem };
      show(frame);
      if (isLast(frame)) return frame;
      await clock.sleep(Math.max(minIntervalMs, pauseFactor * (clock.now() - began)));
    }
  } finally {
    cluster?.close();
  }
}

function isLast(frame: Frame): frame is LastFrame {
  return ["succeeded", "unfinished", "ended", "dead"].includes(frame.state);
}

/** A rebooting control-plane node is unreachable, and so is everything that is proxied through it. */
function isTransient(error: unknown, wasOpen: boolean): error is Error {
  if (error instanceof UpgradeError) return wasOpen || error.code === "CLUSTER_UNREACHABLE";
  return error instanceof PortError;
}

type HolderStatus = Pick<Frame, "state" | "remainingMs">;

/** Times renewals by our own clock, as a run does before it takes over a Lease. */
function followHolder(clock: Pick<Dependencies["clock"], "now">, durationMs: number) {
  let renewals = createLeaseWatch(clock, durationMs);
  let held: LeaseFacts | undefined;
  return {
    see: (lease: LeaseFacts | undefined): HolderStatus => {
      if (!isHeld(lease))
        return { state: held === undefined ? "idle" : outcomeOf(held, lease), remainingMs: 0 };
      held = lease;
      const { isAbandoned, mayBeAbandoned, remainingMs } = renewals.see(lease);
      if (isAbandoned || hasHolderEnded(lease)) return { state: "dead", remainingMs: 0 };
      // A live holder renews every third of the duration.
      const isOverdue = remainingMs < Math.min(lease.durationMs ?? durationMs, durationMs) / 2;
      return { state: mayBeAbandoned || isOverdue ? "stale" : "running", remainingMs };
    },
    /** While the API server is down the holder cannot renew either, so the count starts again. */
    miss: (): HolderStatus => {
      renewals = createLeaseWatch(clock, durationMs);
      return { state: "unknown", remainingMs: 0 };
    },
  };
}
