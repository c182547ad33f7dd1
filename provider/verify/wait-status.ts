import { redact } from "../errors/redact";
import type { WaitSubject } from "../model/progress-event";
import type { Clock, Reporter } from "../ports";

const heartbeatMs = 30_000;
const maxReasonLength = 200;

/** Reports a reason when it changes, and every 30 s. */
export function createStatusReporter(
  ports: { readonly clock: Clock; readonly reporter: Reporter },
  wait: WaitSubject,
  started: number,
): (reason: string) => void {
  let lastReported: string | undefined;
  let reportedAt = started;
  return (reason) => {
    const now = ports.clock.now();
    if (reason !== lastReported) {
      ports.reporter.emit({ kind: "waiting", wait, reason: shorten(reason) });
    } else if (now - reportedAt >= heartbeatMs) {
      ports.reporter.emit({
        kind: "waiting",
        wait,
        reason: shorten(reason),
        elapsedMs: now - started,
      });
    } else {
      return;
    }
    lastReported = reason;
    reportedAt = now;
  };
}

// A status line must fit a terminal row. The final error has the full text.
function shorten(text: string): string {
  // Redact first, because a truncated secret would not be recognized.
  const reason = redact(text);
  return reason.length <= maxReasonLength ? reason : `${reason.slice(0, maxReasonLength)}…`;
}
