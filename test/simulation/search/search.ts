import { type ChildProcess, fork } from "node:child_process";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import type { Scenario } from "../scenario/scenario";
import type { ScenarioOutcome } from "../runner/run-scenario";

interface SearchOptions {
  readonly first: number;
  readonly count: number;
  /** Called for each finished seed. Returning false stops the search. */
  readonly onFound: (found: SeedResult) => boolean;
}

/**
 * Runs `count` scenarios, with one process per core. Each process gets a new seed when it has finished one.
 * Throws if a process ends too early.
 */
export async function searchSeeds({ first, count, onFound }: SearchOptions): Promise<void> {
  const children = Array.from({ length: Math.min(count, availableParallelism()) }, startChild);
  let next = first;
  let isStopped = false;
  const stop = (): void => {
    isStopped = true;
    for (const child of children) child.kill();
  };
  const hasNext = (): boolean => !isStopped && next < first + count;
  const runSeeds = async (child: ChildProcess): Promise<void> => {
    while (hasNext()) {
      const found = await runSeed(child, next++);
      if (isStopped) return;
      if (!onFound(found)) stop();
    }
  };
  const unlessStopped = (error: unknown): void => {
    if (!isStopped) throw error;
  };
  try {
    await Promise.all(children.map((child) => runSeeds(child).catch(unlessStopped)));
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

function runSeed(child: ChildProcess, seed: number): Promise<SeedResult> {
  return new Promise((resolve, reject) => {
    const fail = (reason: unknown): void => {
      reject(new Error(`A search worker exited early: ${String(reason)}`));
    };
    const onMessage = (found: unknown): void => {
      child.off("error", fail).off("exit", fail);
      resolve(found as SeedResult);
    };
    child.once("error", fail).once("exit", fail).once("message", onMessage);
    child.send(seed);
  });
}

/** The result of one seed. */
export interface SeedResult {
  readonly seed: number;
  readonly shape: Shape;
  readonly tried: ScenarioOutcome;
  /** Processor time in milliseconds. */
  readonly cpuMs: number;
}

/** The outline of a scenario, for the histogram. */
interface Shape {
  readonly controlPlanes: number;
  readonly workers: number;
  readonly faults: number;
}

export function shapeOf({ sim, faults }: Scenario): Shape {
  const { controlPlanes = 3, workers = 2 } = sim;
  return { controlPlanes, workers, faults: faults.length };
}
