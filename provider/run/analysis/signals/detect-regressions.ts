import { allChanges } from "../../../model/changes/hop-changes";
import { createQueue } from "../../../ports/waiting";
import { withRetry } from "../../../verify/wait-for";
import { clusterNow } from "../../job/cluster-time";
import { continuedHop } from "../../job/hop/begun-hop";
import { findNode } from "../../cluster/cordon/cordon";
import { concludeRegression, reportRegression } from "../../job/regressions";
import { hopPolicy } from "../../job/hop/hop-policy";
import { isCleared, isConfirmed, judge, type ObservedRegression } from "../../job/owners/judge";
import { listPodsWithRetry } from "../../job/connection/retried-reads";
import { isReverting, jobCache, type RunState } from "../../job/run-state";
import { apiServerSignal, observeApiServer } from "./api-server-signal";
import { bootSignal } from "./boot-signal";
import { observedNodes, unobservedNodes } from "../../job/hop/changed-nodes";
import { endpointSignal } from "./endpoint-signal";
import { lossSignal, observeLoss } from "./loss-signal";
import { steerPodsAway } from "../../cluster/drain/move-pods";
import { requirePaths } from "../../upgrade/manifests/data-path";
import { reportUnchecked } from "./node-losses";
import { acceptPods } from "./pod-faults";
import { toReports } from "./pod-regressions";
import { findKnownFaults, podSignal } from "./pod-signal";
import { pressureSignal } from "./pressure-signal";
import type { Signal, SignalReport } from "./signal";
import { requireNetworkAfterDowngrade } from "./way-back-network";
import type { Selection } from "../../job/analysis";

/** A signal whose failure would also fail another is listed before it. */
const signals: readonly Signal[] = [
  bootSignal,
  apiServerSignal,
  lossSignal,
  pressureSignal,
  podSignal,
  endpointSignal,
];

/** Parallel workers take turns, so that a pod is tested once. */
const queue = jobCache(createQueue);

/** Puts a node that has passed its verification under observation. Throws UpgradeError CLUSTER_CALL_FAILED. */
export async function startObservation(run: RunState, node: string): Promise<void> {
  const recorded = run.changes.own.flatMap(({ verified }) => verified?.unhealthy ?? []);
  const isBooted = run.hopRecord.current?.kind !== "kubernetes";
  const atStart = run.before.nodes.find(({ name }) => name === node);
  const earlier = atStart?.talosVersion === run.hopRecord.current?.to ? atStart : undefined;
  const requested = isBooted ? (run.changes.upgraded.get(node) ?? earlier)?.bootId : undefined;

  const request = async (): Promise<void> => {
    const live = await findNode(run.ports.kubernetes, node);
    const { systemUuid = "" } = live ?? {};
    // A node that has rebooted by itself during its turn, or since this job began, may be verified on a later boot.
    const bootId = requested ?? live?.bootId ?? "";
    const unhealthy = await acceptPods(run, node, recorded);
    run.changes.amend(node, {
      verified: { at: Math.round(clusterNow(run)), bootId, systemUuid, unhealthy },
    });
  };
  await withRetry(run.ports, { node, what: "its pods to be listed", request });
}

/**
 * Call once a node's control plane has restarted. Requires its API server, and from then on counts each exit of a component.
 * Throws as `requireNoLoss`.
 */
export async function requireStaticPods(run: RunState, node: string): Promise<void> {
  await requireCleared(run, await observeApiServer(run, node));
  const pods = await listPodsWithRetry(run, { node });
  for (const pod of pods.filter(({ isMirror }) => isMirror))
    run.pods.acceptRestarts(pod, run.ports.clock.now());
}

/**
 * Requires that everything which worked before the change works on the nodes that this hop has changed.
 *
 * @throws UpgradeError of a regression that is not cleared; CLUSTER_CALL_FAILED, RUN_STOPPED.
 */
export function requireChangedNodesHealthy(
  run: RunState,
  selection: Selection = { stage: "under-way" },
): Promise<void> {
  // A pod may need a node that is down. That node's own turn waits for its recovery.
  const isDue = (signal: Signal): boolean =>
    signal !== podSignal || run.progress.nodes.inFlight.size === 0;
  return observeSignals(run, selection, isDue);
}

/** The same for the selected pods alone. */
export function requirePodsHealthy(run: RunState, selection: Selection): Promise<void> {
  return observeSignals(run, selection, (signal) => signal === podSignal);
}

/** The same for reboots alone. */
export function requireStableBoots(run: RunState): Promise<void> {
  return observeSignals(run, { stage: "ending" }, (signal) => signal === bootSignal);
}

/** An earlier run may have ended before its hop's last comparison passed. The next hop would overwrite the way back. */
export async function endEarlierObservation(run: RunState): Promise<void> {
  const isOtherHop = continuedHop(run) === undefined && hopPolicy(run).verifiesEarlierRunsFirst;
  if (!isOtherHop || allChanges(run.hopRecord.current).length === 0) return;
  // An operator may have power-cycled the nodes before requesting a fixed release.
  await observeSignals(run, { stage: "ending" }, (signal) => signal !== bootSignal);
}

/** The last comparison of a hop. Throws as `requireChangedNodesHealthy`. */
export async function endObservation(run: RunState): Promise<void> {
  run.comparisons.paths.expire();
  await requireChangedNodesHealthy(run, { stage: "ending" });
  await requireNetworkAfterDowngrade(run);
  await reportUnchecked(run, observedNodes(run, "ending"));
}

/**
 * Requires that a node which has rebooted has its pod network and its inventory back. `address` is for a node that may
 * have got a new one.
 *
 * @throws UpgradeError CHANGE_BREAKS_NODE, CHANGED_NODE_DEGRADED, RUN_STOPPED.
 */
export async function requireNoLoss(run: RunState, node: string, address?: string): Promise<void> {
  await requireCleared(run, await observeApiServer(run, node));
  await requireCleared(run, await observeLoss(run, node, address));
}

/**
 * Ends the retry of a failed run before its backup, if it would only move rescued pods back to where they fail.
 *
 * @throws UpgradeError CHANGE_BREAKS_PODS, CLUSTER_CALL_FAILED.
 */
export async function requireNoKnownFault(run: RunState): Promise<void> {
  // A killed run has yet to apply its remedies.
  if (run.unresolved.failure === undefined) return;
  const [report] = toReports(run, await findKnownFaults(run));
  if (report !== undefined) throw report.toError("confirmed");
}

/** Undefined if the regression's signal cannot observe it after a rollback. */
export async function retestRegression(
  run: RunState,
  regression: ObservedRegression,
): Promise<SignalReport | undefined> {
  for (const { retest } of signals) {
    const report = await retest(run, regression);
    if (report !== undefined) return report;
  }
  return undefined;
}

export function hasMetRegression(run: Pick<RunState, "regressions">): boolean {
  return run.regressions.error !== undefined;
}

function observeSignals(
  run: RunState,
  selection: Selection,
  isDue: (signal: Signal) => boolean,
): Promise<void> {
  return queue(run)(async () => {
    const { error } = run.regressions;
    if (error !== undefined) throw error;
    if (isReverting(run)) return;
    for (const node of unobservedNodes(run)) await startObservation(run, node);
    // A kubelet does not change the devices of its node.
    const relevant =
      run.hopRecord.current?.kind === "kubernetes"
        ? [bootSignal, apiServerSignal, pressureSignal, podSignal]
        : signals;
    // What another signal has waited for may have been a reboot.
    for (const signal of [...relevant, bootSignal])
      if (isDue(signal)) await requireCleared(run, await signal.observe(run, selection));
    if (run.hopRecord.current?.kind === "kubernetes" && isDue(lossSignal)) await requirePaths(run);
  });
}

async function requireCleared(run: RunState, reports: readonly SignalReport[]): Promise<void> {
  for (const report of reports) reportRegression(run, report);
  const remaining = reports.filter((report) => !isCleared(report));
  const confirmed = remaining.find(isConfirmed);
  const error = confirmed?.toError("confirmed") ?? remaining[0]?.toError("open");
  if (error === undefined) return;
  for (const report of remaining) concludeRegression(run, report);
  run.regressions.error ??= error;
  if (confirmed !== undefined) {
    // The other remedies wait until no node is in flight.
    const avoided = new Set(remaining.flatMap((report) => judge(report).avoided));
    await steerPodsAway(run, [...avoided]);
  }
  throw error;
}
