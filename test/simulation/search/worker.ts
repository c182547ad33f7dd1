import { tryScenario } from "../runner/run-scenario";
import { generateScenario } from "../scenario/generate-scenario";
import { type SeedResult, shapeOf } from "./search";

/** A search worker runs the scenario of each seed that it receives, and sends the result back. */
async function runSeed(seed: number): Promise<SeedResult> {
  const before = process.cpuUsage();
  const scenario = generateScenario(seed);
  const tried = await tryScenario(scenario);
  const { user, system } = process.cpuUsage(before);
  return { seed, shape: shapeOf(scenario), tried, cpuMs: (user + system) / 1_000 };
}

process.on("message", (seed: number) => {
  runSeed(seed).then(
    (found) => process.send?.(found),
    (error: unknown) => {
      process.stderr.write(
        `${error instanceof Error ? (error.stack ?? error.message) : String(error)}\n`,
      );
      process.exit(1);
    },
  );
});
