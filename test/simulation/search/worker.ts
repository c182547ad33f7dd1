import { tryStory } from "../runner/run-scenario";
import { drawStory } from "../scenario/generate-scenario";
import { type Found, shapeOf } from "./search";

/** A process of the hunt: plays the story of each seed that it receives, and sends the result back. */
async function tell(seed: number): Promise<Found> {
  const before = process.cpuUsage();
  const story = drawStory(seed);
  const tried = await tryStory(story);
  const { user, system } = process.cpuUsage(before);
  return { seed, shape: shapeOf(story), tried, cpuMs: (user + system) / 1_000 };
}

process.on("message", (seed: number) => {
  tell(seed).then(
    (found) => process.send?.(found),
    (error: unknown) => {
      process.stderr.write(
        `${error instanceof Error ? (error.stack ?? error.message) : String(error)}\n`,
      );
      process.exit(1);
    },
  );
});
