import type { SimulatedClock } from "./cluster/clocks";
import type { Admit } from "./cluster/operations";

/** Counts of the requests that a simulator has received. */
export interface CallCounts {
  readonly total: number;
  /** The maximum number of requests that were delayed concurrently. 0 without latency. */
  readonly mostAtOnce: number;
  readonly methods: Readonly<Record<string, number>>;
  /** Talos API requests by target node, as the client named it. */
  readonly nodes: Readonly<Record<string, number>>;
}

/** Intercepts every request to a simulator. */
export interface Admission {
  readonly admit: Admit;
  readonly counts: () => CallCounts;
}

/** Counts requests, and delays each by `latencyMs` of real time. The delays run concurrently. */
export function openAdmission(latencyMs: number, realClock: SimulatedClock): Admission {
  const release = releaseQueue();
  const methods = new Map<string, number>();
  const nodes = new Map<string, number>();
  let total = 0;
  let held = 0;
  let mostAtOnce = 0;
  return {
    admit: ({ method, node }) => {
      total += 1;
      methods.set(method, (methods.get(method) ?? 0) + 1);
      if (node !== "") nodes.set(node, (nodes.get(node) ?? 0) + 1);
      if (latencyMs === 0) return undefined;
      held += 1;
      mostAtOnce = Math.max(mostAtOnce, held);
      return new Promise((resolve) => {
        realClock.after(latencyMs, () => {
          held -= 1;
          release(resolve);
        });
      });
    },
    counts: () => ({
      total,
      mostAtOnce,
      methods: Object.fromEntries([...methods].sort()),
      nodes: Object.fromEntries([...nodes].sort()),
    }),
  };
}

/**
 * Resumes one request per event loop iteration, so that each response is sent before the next is computed. Otherwise
 * concurrent requests would all complete with the last one, whereas real nodes respond independently.
 */
function releaseQueue(): (resume: () => void) => void {
  const due: (() => void)[] = [];
  const next = (): void => {
    due.shift()?.();
    if (due.length > 0) setImmediate(next);
  };
  return (resume) => {
    due.push(resume);
    if (due.length === 1) setImmediate(next);
  };
}
