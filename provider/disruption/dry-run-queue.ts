import { isPortError } from "../ports";
import { requestLimiter } from "../ports/requests";

/** Each dry run calls the cluster's admission webhooks, which real pods need too. */
const maxInFlight = 8;

export type DryRunQueue = <Result>(send: () => Promise<Result>) => Promise<Result | undefined>;

/**
 * Sends the dry runs of one check. A request without a response is no denial, and the rest are then skipped: a fail-open
 * webhook that hangs would make every one of them time out.
 */
export function createDryRunQueue(): DryRunQueue {
  const limit = requestLimiter(maxInFlight);
  let isUnreachable = false;
  return (send) =>
    limit(async () => {
      try {
        return isUnreachable ? undefined : await send();
      } catch (error) {
        if (!isPortError(error)) throw error;
        isUnreachable = true;
        return undefined;
      }
    });
}
