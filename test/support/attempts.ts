import { type Attempts, recordFailedReads } from "../../provider/preflight/attempts";
import type { FailedRead } from "../../provider/preflight/facts";

/** Records failures in `unread`, and retries without a pause. */
export function attemptsInto(unread: FailedRead[]): Attempts {
  return recordFailedReads({ unread, clock: { sleep: () => Promise.resolve() } });
}
