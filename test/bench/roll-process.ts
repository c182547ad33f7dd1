import { simulate } from "../simulation/simulate";

/** The cost of a large roll in virtual time. Bytes are of live objects, after a garbage collection. */
export interface LargeRoll {
  readonly seconds: number;
  /** Memory of the simulator before the engine starts. */
  readonly bytesBefore: number;
  /** Peak memory of simulator and engine together. */
  readonly bytesAtMost: number;
  readonly virtualHours: number;
}

// Virtual time. Each measurement collects garbage, which is slow.
const sampleIntervalMs = 60_000;

/** Upgrades 3 + <workers> nodes, ten percent of the workers in parallel. Needs node --expose-gc. */
async function roll(workers: number): Promise<LargeRoll> {
  const simulation = simulate({
    sim: { seed: 1, controlPlanes: 3, workers, talosVersion: "1.13.0" },
    request: {
      upgradeType: "os",
      kubernetesVersion: undefined,
      talosVersion: "1.13.9",
      workersParallel: { kind: "percent", percent: 10 },
    },
  });
  const { clock } = simulation;
  const bytesBefore = liveBytes();
  let bytesAtMost = 0;
  const sample = (): void => {
    bytesAtMost = Math.max(bytesAtMost, liveBytes());
    clock.after(sampleIntervalMs, sample);
  };
  sample();
  const started = performance.now();
  const result = await simulation.start().run();
  if (result.kind === "failed") throw result.error;
  return {
    seconds: (performance.now() - started) / 1_000,
    bytesBefore,
    bytesAtMost: Math.max(bytesAtMost, liveBytes()),
    virtualHours: clock.now() / 3_600_000,
  };
}

function liveBytes(): number {
  globalThis.gc?.();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

void roll(Number(process.argv[2])).then((measured) => {
  process.stdout.write(JSON.stringify(measured));
});
