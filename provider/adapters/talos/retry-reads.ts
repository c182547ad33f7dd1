import { type Clock, isPortError } from "../../ports";
import { wrapMethods } from "../../ports/requests";
import { backOff } from "../../ports/back-off";

const retryDelaysMs: readonly number[] = [250, 1_000];
/** A call that took longer to fail has timed out, and each further attempt could take as long. */
const maxDroppedMs = 2_000;

const notReads = ["install", "close", "access"];

/**
 * A Talos port that retries dropped reads, as the Kubernetes client does. A node that has not responded to any attempt
 * is down, and gets single attempts until it responds again.
 */
export function retryingReads<Port extends object>(port: Port, clock: Clock): Port {
  const down = new Set<unknown>();
  return wrapMethods(port, notReads, (_name, call) => async (...args) => {
    const [node] = args;
    const wait = backOff(clock, down.has(node) ? [] : retryDelaysMs);
    for (;;) {
      const sentAt = clock.now();
      try {
        const response = await call(...args);
        down.delete(node);
        return response;
      } catch (error) {
        if (!isPortError(error, "unreachable")) throw error;
        if (clock.now() - sentAt > maxDroppedMs) throw error;
        if (await wait()) continue;
        down.add(node);
        throw error;
      }
    }
  });
}
