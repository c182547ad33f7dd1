import { join } from "node:path";
import { z } from "zod";
import { parseJson } from "../../model/fields";
import type { StepDurations } from "../../model/state";
import type { Files } from "../../ports";

const name = "durations.json";
const milliseconds = z.number().positive();

const schema = z.object({
  kubernetesMs: milliseconds.optional(),
  controlPlaneNodeMs: milliseconds.optional(),
  workerMs: milliseconds.optional(),
});

/** A backup directory, which several stacks may share, and the cluster whose files are meant. */
export interface ClusterDirectory {
  readonly directory: string;
  readonly clusterUid: string;
}

/**
 * What the last run measured, from the folder of its backups: `check` is told nothing of the state. Estimates rest
 * on it and nothing else, so a file that is missing or damaged is none.
 */
export async function readDurations(
  { directory }: ClusterDirectory,
  files: Pick<Files, "readText">,
): Promise<StepDurations> {
  const text = await files.readText(join(directory, name)).catch(() => undefined);
  if (text === undefined) return {};
  const parsed = schema.safeParse(parseJson(text));
  return parsed.success ? withoutGaps(parsed.data) : {};
}

/**
 * Keeps what a run measured; kinds of steps that it did not make keep their older value. Throws what the disk
 * throws.
 */
export async function writeDurations(
  location: ClusterDirectory,
  measured: StepDurations,
  files: Pick<Files, "readText" | "writeText">,
): Promise<void> {
  const durations = { ...(await readDurations(location, files)), ...withoutGaps(measured) };
  if (Object.keys(durations).length === 0) return;
  await files.writeText(
    join(location.directory, name),
    `${JSON.stringify(durations, null, 2)}\n`,
    0o600,
  );
}

function withoutGaps(durations: z.output<typeof schema> | StepDurations): StepDurations {
  return Object.fromEntries(Object.entries(durations).filter(([, value]) => value !== undefined));
}
