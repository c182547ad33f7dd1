import { startWait, type WaitSubject } from "../../../model/progress-event";
import { describeDuration } from "../../../model/text";
import { clusterNow } from "../../job/cluster-time";
import type { RunState } from "../../job/run-state";
import { throwIfStopped } from "../../job/stopping";

interface Watch {
  readonly wait: WaitSubject;
  readonly durationMs: number;
  /** The cluster's time at which it ends, if that is sooner. With a time from the run record, the next job resumes the watch. */
  readonly until?: number;
  readonly intervalMs: number;
  /** For the error of a stop, such as `while it observed w-1`. */
  readonly where: string;
  /** Throws if the change has failed. */
  readonly poll?: () => Promise<void>;
}

/** Polls until a fixed time. Throws UpgradeError RUN_STOPPED, also at a closing window, and the errors of `poll`. */
export async function watchUntil(run: RunState, watch: Watch): Promise<void> {
  const { wait, durationMs, until = Infinity, intervalMs, where, poll } = watch;
  const { clock, reporter } = run.ports;
  const totalMs = Math.min(durationMs, until - clusterNow(run));
  if (totalMs <= 0) return;
  const end = clock.now() + totalMs;
  const endWait = startWait(reporter, wait);
  try {
    for (let left = totalMs; left > 0; left = end - clock.now()) {
      throwIfStopped(run, where);
      const reason = `${describeDuration(left)} left`;
      reporter.emit({ kind: "waiting", wait, reason, isTimer: true });
      await clock.sleep(Math.min(intervalMs, left));
      await poll?.();
    }
  } finally {
    endWait();
  }
}
