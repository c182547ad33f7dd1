import { type Node, takesPods } from "./node";
import type { Parallelism } from "./request";

/**
 * How many workers may be down at once: at least one, but one schedulable worker must remain for the evicted pods. A
 * worker that only the run has cordoned counts as schedulable.
 */
export function workerLimit(
  parallelism: Parallelism,
  nodes: readonly Pick<Node, "role" | "unschedulable" | "cordonState">[],
): number {
  const workers = nodes.filter(({ role }) => role === "worker");
  const schedulable = workers.filter(takesPods).length;
  const requested =
    parallelism.kind === "count"
      ? parallelism.count
      : Math.floor((workers.length * parallelism.percent) / 100);
  return Math.max(1, Math.min(requested, schedulable - 1));
}

/** 1, 2, 4, … up to the limit. The width doubles once as many workers have passed as all waves so far had. */
export function waveWidth(passed: number, limit: number): number {
  return Math.min(limit, 2 ** Math.floor(Math.log2(passed + 1)));
}

/** The sizes of the waves in which these workers go if nothing holds one back, after `passed` others. */
export function waveSizes(workers: number, limit: number, passed = 0): readonly number[] {
  const sizes: number[] = [];
  let done = 0;
  while (done < workers) {
    const size = Math.min(waveWidth(passed + done, limit), workers - done);
    sizes.push(size);
    done += size;
  }
  return sizes;
}
