import { type Fields, fieldsOf } from "../../model/fields";
import { timeOfDay, unlessPortError } from "../../ports";
import { withRetry } from "../../verify/wait-for";
import type { KnownFacts, RunState } from "./run-state";
import { findWrongClocks } from "./node-clocks";

/** A kubelet renews its Lease every 10 s. The rest is for a slow write, and for clocks that are almost right. */
const maxRenewalAgeMs = 15_000;
const maxAheadMs = 2_000;

type Timed = Pick<KnownFacts, "ports" | "progress">;

/** The time of day in the cluster. Compare its timestamps only with this, since this machine's clock may be wrong. */
export function clusterNow(run: Timed): number {
  return toClusterTime(run, timeOfDay(run.ports.clock));
}

/** Converts a time of day of this machine. */
export function toClusterTime(run: Pick<RunState, "progress">, localTime: number): number {
  return localTime + run.progress.clockOffsetMs;
}

/**
 * Reads the cluster's time, and that of each node, from the Leases of its ready kubelets. Without permission, the clocks are assumed to agree.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function measureClusterTime(run: RunState): Promise<void> {
  const { clock, kubernetes } = run.ports;
  const ready = new Set(
    run.snapshot.nodes.filter((node) => node.kubernetesReady).map(({ name }) => name),
  );
  const selection = {
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
    namespace: "kube-node-lease",
  };
  const request = async (): Promise<void> => {
    const requestedAt = timeOfDay(clock);
    const leases = await unlessPortError(kubernetes.objects(selection), "not-permitted");
    const renewals = new Map(
      (leases ?? [])
        .map(renewalOf)
        .filter(([node, time]) => ready.has(node) && !Number.isNaN(time)),
    );
    const respondedAt = timeOfDay(clock);
    run.progress.clockOffsetMs = clockOffset([...renewals.values()], { requestedAt, respondedAt });
    run.progress.nodeClocks = findWrongClocks(renewals, clusterNow(run));
  };
  await withRetry(run.ports, { what: "its time to be read", request });
}

function renewalOf({ metadata, spec }: Fields): readonly [node: string, time: number] {
  return [String(fieldsOf(metadata)["name"]), Date.parse(String(fieldsOf(spec)["renewTime"]))];
}

/**
 * How far the clock of most nodes is ahead of this machine's. It errs by up to 10 s towards the past, so that no pod
 * seems older than it is. If the nodes are evenly split, the side that is closer to this machine counts.
 */
export function clockOffset(
  renewals: readonly number[],
  { requestedAt, respondedAt }: Readonly<Record<"requestedAt" | "respondedAt", number>>,
): number {
  const offsetOf = (renewedAt: number): number => {
    const agrees =
      renewedAt >= requestedAt - maxRenewalAgeMs && renewedAt <= respondedAt + maxAheadMs;
    return agrees ? 0 : renewedAt - respondedAt;
  };
  const offsets = renewals.map(offsetOf).toSorted((left, right) => left - right);
  const middle = (offsets.length - 1) / 2;
  const lower = offsets[Math.floor(middle)] ?? 0;
  const upper = offsets[Math.ceil(middle)] ?? 0;
  return Math.abs(lower) < Math.abs(upper) ? lower : upper;
}
