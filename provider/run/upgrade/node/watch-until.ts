import { startWait, type WaitSubject } from "../../../model/progress-event";
import { describeDuration } from "../../../model/text";
import { clusterNow } from "../../job/cluster-time";
import type { RunState } from "../../job/run-state";
import { throwIfStopped } from "../../job/stopping";

interface Watch {
  readonly wait: WaitSubject;
  /** The cluster's time. It must follow from the run record, so that the next job resumes a watch that was stopped. */
  readonly until: number;
  /** Limits the watch if the stored time is wrong. */
  readonly maxMs: number;
  readonly intervalMs: number;
  /** For the error of a stop, such as `while it observed w-1`. */
  readonly where: string;
  /** Throws if the change has failed. */
  readonly poll: () => Promise<void>;
}

/** Polls until a fixed time. Throws UpgradeError RUN_STOPPED, also at a closing window, and the errors of `poll`. */
export async function watchUntil(run: RunState, watch: Watch): Promise<void> {
  const { wait, intervalMs, where, poll } = watch;
  const { clock, reporter } = run.ports;
  const totalMs = Math.min(watch.maxMs, watch.until - clusterNow(run));
  if (totalMs <= 0) return;
  const end = clock.now() + totalMs;
  const endWait = startWait(reporter, wait);
  try {
    for (let left = totalMs; left > 0; left = end - clock.now()) {
      throwIfStopped(run, where);
      const reason = `${describeDuration(left)} left`;
      reporter.emit({ kind: "waiting", wait, reason, isTimer: true });
      await clock.sleep(Math.min(intervalMs, left));
      await poll();
    }
  } finally {
    endWait();
  }
}
