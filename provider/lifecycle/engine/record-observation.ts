import { toWire } from "../../adapters/system/to-wire";
import { withoutSecretValues } from "../../errors/redact";
import { renderScreen } from "../../errors/screen";
import type { UpgradeError } from "../../errors/upgrade-error";
import { type Gate, type LastRun, openOutage, type VersionHistory } from "../../model/gate";
import { mayHaveReboots } from "../../model/reboot-request";
import type { Request } from "../../model/request";
import { kubernetesVersionsOf, talosVersionsOf } from "../../model/snapshot";
import { compareVersions, highestVersion } from "../../model/version";
import { type Clock, type Reporter, timeOfDay } from "../../ports";
import type { Stopping } from "../../ports/external";
import { causesOf, hasKind, isOfHealth } from "../../run/job/error-kinds";
import type { RunResult } from "../../run/job/run-result";
import { isStop } from "../../run/job/stopping";
import { fallbacksToStore } from "../../state/fallbacks";
import { withHealth, withObservation, withStop } from "../../state/outages";
import { withRestarts } from "../../state/read-history";
import { pendingLines } from "../../state/unresolved";
import {
  hasRolledBack,
  historyAfterObservation,
  historyAfterRun,
  type Observation,
} from "../../state/version-history";
import type { Dependencies, OpenCluster } from "../connect/dependencies";
import { isUnreachable } from "./failures";
import { confirmProblem, describeDownNodes, describeOutage } from "./observe-health";
import { outputsFor } from "./outputs";
import type { InitialPlan } from "./plan-when-idle";
import type { Properties } from "./properties";
import { differsFromState } from "./state-differences";
import type { StoredState } from "./stored-state";

export interface IdleUpdate extends InitialPlan {
  readonly inputs: Properties;
  readonly request: Request;
  readonly cluster: OpenCluster;
  readonly progress: Reporter;
  readonly stopping: Stopping;
  /** The closed gate or the pause that leaves the plan pending. */
  readonly gate?: Gate | undefined;
  /** The stop that leaves the plan pending. */
  readonly stop?: UpgradeError;
}

/** The outputs of a `pulumi up` that changes nothing. They record whether the cluster is healthy. */
export async function outputsWithoutRun(
  update: IdleUpdate,
  dependencies: Dependencies,
): Promise<Record<string, unknown>> {
  const { inputs, snapshot, state, stored, planned, gate, stop } = update;
  const { unresolved } = state;
  const { lastUpgrade = null, talosctl = null, fallbacks = [], report } = stored ?? {};
  const isNew = openOutage(update.history) === undefined;
  const checks = update.request.healthChecks;
  const problem = await confirmProblem(
    { ...update, checks, isNew, signal: update.stopping.signal },
    dependencies,
  );
  if (problem !== undefined) update.progress.warn(describeOutage(problem));
  const observation = toObservation(update, dependencies.clock);
  const { now } = observation;
  const isHeld = (gate ?? stop) !== undefined;
  const isDone = !isHeld && !unresolved.isUnverified;
  const observed = historyAfterObservation(update.history, { ...observation, isDone });
  let versionHistory = withHealth(observed, problem, now);
  if (stop !== undefined) {
    versionHistory = withStop(versionHistory, stop.code, now);
    if (problem === undefined) versionHistory = withObservation(versionHistory, now);
  }
  const pending = pendingLines(planned.plan, unresolved.isUnverified);
  const kept = { lastUpgrade, talosctl, fallbacks, report };
  const plan = isHeld ? pending : [];
  return outputsFor(inputs, { ...kept, snapshot, plan, versionHistory, gate });
}

function toObservation(
  {
    snapshot,
    request,
    planned,
    state,
    stored,
    history,
  }: InitialPlan & { readonly request: Request },
  clock: Clock,
): Observation {
  const { unresolved, fallbacks } = state;
  const now = new Date(timeOfDay(clock)).toISOString();
  const storedNodes = stored?.nodes ?? [];
  const isRebuilt = stored === undefined && history !== undefined;
  const { hops } = planned.plan;
  return { snapshot, request, hops, unresolved, fallbacks, storedNodes, isRebuilt, now };
}

/** The version history after a run that began with `initial`, at the time of day `startedAt`. */
export function recordRun(
  initial: InitialPlan & { readonly request: Request; readonly startedAt: number },
  result: RunResult,
  { clock, stack }: Pick<Dependencies, "clock" | "stack">,
): VersionHistory {
  const { state, stored, startedAt } = initial;
  const { before, snapshot, hop } = result;
  const fallbacks = fallbacksToStore(snapshot, stored?.fallbacks ?? [], result);
  const observation = { ...toObservation(initial, clock), snapshot, fallbacks };
  const lastRun = {
    ...classify(result, state.unresolved.hasBegun),
    time: observation.now,
    ...(isRollback(result, initial.history) && { rolledBack: true as const }),
    ...(result.silentChange && {
      wayBack: withoutSecretValues(renderScreen(result.silentChange, stack)),
    }),
  };
  const run = { before, hop, lastRun, started: new Date(startedAt).toISOString() };
  // A node that recovers during the run leaves no restart, and may have been down since the previous observation.
  const wasDown = !state.unresolved.hasBegun && describeDownNodes(before) !== undefined;
  const earlier = initial.history && withRestarts(initial.history, wasDown ? [run.started] : []);
  const history = historyAfterRun(earlier, run, observation);
  const problem = problemAfter(result);
  // Only a run that has succeeded has passed every check, so no other ends an outage.
  if (problem === undefined && result.kind === "failed") return history;
  return withHealth(history, problem, observation.now);
}

/** Why the run has left the cluster unhealthy; undefined if it has seen no problem. It is stored in clear text. */
function problemAfter(result: RunResult): string | undefined {
  // Even a run that succeeds may have skipped nodes that are down.
  const downNodes = describeDownNodes(result.snapshot);
  if (result.kind === "done") return downNodes;
  const { error } = result;
  // A stop can come while a healthy node restarts.
  if (isStop(error)) return describeDownNodes(result.before) && downNodes;
  const causes = causesOf(error);
  if (causes.some(({ code }) => code.startsWith("HEALTH_CHECK"))) return "a health check fails";
  const unhealthy = causes.find(
    (cause) => isOfHealth(cause) || hasKind(cause, "regression", "bad-boot", "stuck"),
  );
  return downNodes ?? (unhealthy && `a run failed with ${unhealthy.code}`);
}

function isRollback(
  { kind, before, snapshot }: RunResult,
  history: VersionHistory | undefined,
): boolean {
  if (kind !== "done") return false;
  const moves = [talosVersionsOf, kubernetesVersionsOf].map((versionsOf) => {
    const [from, to] = [before, snapshot].map((each) => highestVersion(versionsOf(each)));
    return from === undefined || to === undefined ? 0 : compareVersions(to, from);
  });
  return (
    moves.some((move) => move < 0) || (hasRolledBack(history) && moves.every((move) => move === 0))
  );
}

function classify(result: RunResult, hadBegun: boolean): Omit<LastRun, "time"> {
  if (result.kind === "done") return { result: "succeeded" };
  const { code } = result.error;
  if (isStop(result.error)) return { result: "stopped", code };
  return { result: result.changed.length === 0 && !hadBegun ? "refused" : "failed", code };
}

interface FailedUpdate {
  readonly request: Request;
  readonly olds?: Properties;
  readonly stored: StoredState | undefined;
}

/**
 * The old outputs with an outage, if `onUnreachable` lets this update succeed. Otherwise later stacks would take its
 * success for a healthy observation.
 */
export function outputsWhileUnreachable(
  error: UpgradeError,
  { request, olds, stored }: FailedUpdate,
  { clock }: Pick<Dependencies, "clock">,
): Record<string, unknown> | undefined {
  const history = stored?.versionHistory;
  if (!isUnreachable(error) || request.onUnreachable !== "warn" || !stored || !history)
    return undefined;
  const hasSucceeded = (history.lastRun?.result ?? "succeeded") === "succeeded";
  if (!hasSucceeded || differsFromState(request, stored) || mayHaveReboots(request))
    return undefined;
  const now = new Date(timeOfDay(clock)).toISOString();
  const versionHistory = withHealth(history, "the cluster cannot be reached", now);
  return { ...olds, versionHistory: toWire(versionHistory) };
}

/** The old outputs of an update that fails because it cannot reach the cluster. Later stacks wait until one can. */
export function outputsAfterUnreachable(
  error: UpgradeError,
  { olds, stored }: Omit<FailedUpdate, "request">,
  { clock }: Pick<Dependencies, "clock">,
): Properties | undefined {
  const history = stored?.versionHistory;
  if (!isUnreachable(error) || history === undefined) return undefined;
  const lastUnreachable = new Date(timeOfDay(clock)).toISOString();
  return { ...olds, versionHistory: toWire({ ...history, lastUnreachable }) };
}
