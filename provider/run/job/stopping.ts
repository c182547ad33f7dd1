import { UpgradeError, hasCode } from "../../errors/upgrade-error";
import type { MaintenanceWindow } from "../../model/request";
import { closedUntil } from "../../model/maintenance-window";
import { type Clock, timeOfDay } from "../../ports";
import type { Stopping, StopReason, StopCause } from "../../ports/external";
import { describeDuration } from "../../model/text";
import type { UpgradeRun, RunState } from "./run-state";

interface StoppingOptions {
  readonly clock: Pick<Clock, "now">;
  /** No new change starts after this many milliseconds; undefined for no limit. */
  readonly deadlineMs?: number | undefined;
}

/** These keep the next change from starting, and let the run finish and verify the last one. */
const gracefulCauses: readonly StopCause[] = ["deadline", "window-closed", "gate-closed", "paused"];

/** A later request replaces an earlier one only if it ends more of the run. */
function urgencyOf({ cause }: StopReason): number {
  if (cause === "lease-lost") return 3;
  if (!gracefulCauses.includes(cause)) return 2;
  return cause === "paused" ? 1 : 0;
}

/** Creates the stop state for a run that starts now. */
export function createStopping({ clock, deadlineMs }: StoppingOptions): Stopping {
  const controller = new AbortController();
  const until = deadlineMs === undefined ? Infinity : clock.now() + deadlineMs;
  let current: StopReason | undefined;
  return {
    reason: () => {
      if (clock.now() >= until) current ??= overdue(deadlineMs ?? 0);
      return current;
    },
    requestStop: (request) => {
      if (current === undefined || urgencyOf(request) > urgencyOf(current)) current = request;
      if (!gracefulCauses.includes(request.cause)) controller.abort();
    },
    signal: controller.signal,
  };
}

function overdue(deadlineMs: number): StopReason {
  const given = describeDuration(deadlineMs);
  return { cause: "deadline", reason: `the ${given} of timeouts.runSeconds have passed` };
}

/**
 * Also stops a run outside the maintenance windows, or if a change that starts now would end outside them. A change in
 * progress is allowed to finish.
 */
export function withinWindows(
  stopping: Stopping,
  windows: readonly MaintenanceWindow[],
  {
    clock,
    changeMs = 0,
  }: { readonly clock: Pick<Clock, "now" | "timeOfDay">; readonly changeMs?: number },
): Stopping {
  let closed: StopReason | undefined;
  const closedAt = (time: number, text: string): StopReason | undefined => {
    const next = closedUntil(windows, time);
    return next === undefined ? undefined : { cause: "window-closed", reason: `${text} ${next}` };
  };
  return {
    ...stopping,
    reason: () => {
      const now = timeOfDay(clock);
      closed ??=
        closedAt(now, "no maintenance window is open until") ??
        closedAt(
          now + changeMs,
          "the next change would not finish before the maintenance window closes; the next window opens",
        );
      return stopping.reason() ?? closed;
    },
  };
}

/**
 * Call before each new change. `where` names the point at which the run stops, such as `before worker-2 went down`.
 *
 * @throws UpgradeError RUN_STOPPED after a stop request, LEASE_LOST if another run may have taken over.
 */
export function throwIfStopped(run: Pick<UpgradeRun, "stopping">, where: string): void {
  const error = stopError(run, where);
  if (error !== undefined) throw error;
}

/** The error that `throwIfStopped` would throw; undefined while the run may continue. */
export function stopError(
  { stopping }: Pick<UpgradeRun, "stopping">,
  where: string,
): UpgradeError | undefined {
  const reason = stopping.reason();
  if (reason === undefined) return undefined;
  const code = reason.cause === "lease-lost" ? "LEASE_LOST" : "RUN_STOPPED";
  return new UpgradeError(code, { values: { ...reason, where } });
}

/** `stopError` for a wait that verifies a change. A window, a deadline or a pause does not end such a wait. */
export function abortError(
  run: Pick<UpgradeRun, "stopping">,
  where: string,
): UpgradeError | undefined {
  return run.stopping.signal.aborted ? stopError(run, where) : undefined;
}

/** A copy of the run that only an abort stops, or one of the causes in `except`. */
export function ignoringGracefulStops(run: RunState, except: readonly StopCause[] = []): RunState {
  const { stopping } = run;
  const reason = (): StopReason | undefined => {
    const found = stopping.reason();
    return found && (stopping.signal.aborted || except.includes(found.cause)) ? found : undefined;
  };
  return { ...run, stopping: { ...stopping, reason } };
}

/** Whether an error only reports a requested stop, or a lost Lease or connection. None says anything about the change. */
export function isStop(error: unknown): boolean {
  return hasCode(error, "RUN_STOPPED", "LEASE_LOST", "CONNECTION_LOST");
}

/** Whether a window, a deadline, a gate or a pause has stopped the run, which therefore has time to finish its work. */
export function isGracefulStop(
  { stopping }: Pick<UpgradeRun, "stopping">,
  error: unknown,
): boolean {
  return hasCode(error, "RUN_STOPPED") && !stopping.signal.aborted;
}

/** Where a run stopped, for `stopError` and `throwIfStopped`. */
export function beforeDown(node: string): string {
  return `before ${node} went down`;
}
