import { join } from "node:path";
import { z } from "zod";
import { manifestSuffix } from "../../backup/file-names";
import { parseManifest } from "../../backup/manifest";
import { parseJson } from "../../model/fields";
import type { StepDurations } from "../../model/state";
import type { Files } from "../../ports";
import { type ClusterDirectory, directoriesOf, durationsPath } from "../../report/cluster-files";
import { reportFiles } from "../../report/report";

const milliseconds = z.number().positive();

const schema = z.object({
  kubernetesMs: milliseconds.optional(),
  controlPlaneNodeMs: milliseconds.optional(),
  workerMs: milliseconds.optional(),
});

type Reading = Pick<Files, "list" | "readText">;

/**
 * The step durations of the cluster's last runs. They are stored in the backup directory because `check` gets no
 * state. Only estimates depend on them, so a missing or corrupt file counts as empty.
 */
export async function readDurations(
  location: ClusterDirectory,
  files: Reading,
): Promise<StepDurations> {
  for (const directory of directoriesOf(location)) {
    const found = await readDirectory({ ...location, directory }, files);
    if (found !== undefined) return found;
  }
  return {};
}

async function readDirectory(
  location: ClusterDirectory,
  files: Reading,
): Promise<StepDurations | undefined> {
  const own = await readFile(durationsPath(location), files);
  if (own !== undefined) return own;
  // Up to 0.2.0 all clusters of a directory wrote this one file.
  const shared = await readFile(join(location.directory, "durations.json"), files);
  if (shared === undefined) return undefined;
  return (await isOnlyCluster(location, files).catch(() => false)) ? shared : undefined;
}

/** Stores what a run measured. Step kinds that it did not run keep their value. Throws FileError. */
export async function writeDurations(
  location: ClusterDirectory,
  measured: StepDurations,
  files: Reading & Pick<Files, "writeText">,
): Promise<void> {
  const durations = { ...(await readDurations(location, files)), ...omitUndefined(measured) };
  if (Object.keys(durations).length === 0) return;
  await files.writeText(durationsPath(location), `${JSON.stringify(durations, null, 2)}\n`, 0o600);
}

async function readFile(path: string, files: Reading): Promise<StepDurations | undefined> {
  const text = await files.readText(path).catch(() => undefined);
  const durations = schema.safeParse(parseJson(text ?? "")).data;
  return durations && omitUndefined(durations);
}

/** Whether the directory has reports or backup manifests, and all are this cluster's. An unreadable one may not be. */
async function isOnlyCluster(
  { directory, clusterUid }: ClusterDirectory,
  files: Reading,
): Promise<boolean> {
  const owners = new Set<string | undefined>();
  for await (const { report } of reportFiles(directory, files)) owners.add(report?.clusterUid);
  for (const { name } of await files.list(directory)) {
    if (!name.endsWith(manifestSuffix)) continue;
    owners.add(parseManifest((await files.readText(join(directory, name))) ?? "")?.cluster.uid);
  }
  return owners.size === 1 && owners.has(clusterUid);
}

function omitUndefined(durations: z.output<typeof schema> | StepDurations): StepDurations {
  return Object.fromEntries(Object.entries(durations).filter(([, value]) => value !== undefined));
}
