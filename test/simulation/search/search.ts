import { type ChildProcess, fork } from "node:child_process";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import type { Scenario } from "../scenario/scenario";
import type { Tried } from "../runner/run-scenario";

interface Hunt {
  readonly first: number;
  readonly count: number;
  /** Called for each finished seed. Returning false stops the hunt. */
  readonly onFound: (found: Found) => boolean;
}

/**
 * Plays `count` stories, with one process per core. Each process gets a new seed when it has finished one.
 * Throws if a process ends too early.
 */
export async function hunt({ first, count, onFound }: Hunt): Promise<void> {
  const children = Array.from({ length: Math.min(count, availableParallelism()) }, startChild);
  let next = first;
  let isStopped = false;
  const stop = (): void => {
    isStopped = true;
    for (const child of children) child.kill();
  };
  const hasNext = (): boolean => !isStopped && next < first + count;
  const tellSeeds = async (child: ChildProcess): Promise<void> => {
    while (hasNext()) {
      const found = await tell(child, next++);
      if (isStopped) return;
      if (!onFound(found)) stop();
    }
  };
  const unlessStopped = (error: unknown): void => {
    if (!isStopped) throw error;
  };
  try {
    await Promise.all(children.map((child) => tellSeeds(child).catch(unlessStopped)));
  } finally {
    stop();
  }
}

function startChild(): ChildProcess {
  return fork(join(__dirname, "worker.js"), {
    serialization: "json",
    execArgv: ["--max-old-space-size=1024"],
  });
}

function tell(child: ChildProcess, seed: number): Promise<Found> {
  return new Promise((resolve, reject) => {
    const fail = (reason: unknown): void => {
      reject(new Error(`A process of the hunt ended too early: ${String(reason)}`));
    };
    const answer = (found: unknown): void => {
      child.off("error", fail).off("exit", fail);
      resolve(found as Found);
    };
    child.once("error", fail).once("exit", fail).once("message", answer);
    child.send(seed);
  });
}

/** The result of one seed. */
export interface Found {
  readonly seed: number;
  readonly shape: Shape;
  readonly tried: Tried;
  /** Processor time in milliseconds. */
  readonly cpuMs: number;
}

/** The outline of a story, for the histogram. */
interface Shape {
  readonly controlPlanes: number;
  readonly workers: number;
  readonly faults: number;
}

export function shapeOf({ sim, faults }: Scenario): Shape {
  const { controlPlanes = 3, workers = 2 } = sim;
  return { controlPlanes, workers, faults: faults.length };
}
