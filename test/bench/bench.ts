import { parseArgs } from "node:util";
import { measureBackups } from "./measure-backups";
import { measureBadRelease } from "./measure-bad-release";
import { measureChecks, measureObservations } from "./measure-observations";
import { measureEvictions } from "./measure-evictions";
import { measureLargePreview, measureSoak } from "./measure-large-cluster";
import { measureLoading } from "./measure-loading";
import { measurePlanning } from "./measure-planning";
import { measurePreviews } from "./measure-previews";
import { measureReal } from "./measure-real";
import { measureRehearsals } from "./measure-rehearsals";
import { measureRolls } from "./measure-rolls";
import { measureSimulation } from "./measure-simulation";
import { measureStacks } from "./measure-stacks";
import { measureTraffic } from "./measure-traffic";
import { describeTable, type Table } from "./table";
import { measurePlainLoop, measureRequests } from "./measure-requests";
import { measureKubernetesHop } from "./measure-kubernetes-hop";
import { measureBothVersions, measureKubernetes } from "./measure-kubernetes";
import { measureDurations, measureEstimates, measureRatios } from "./measure-durations";

interface BenchOptions {
  /** Size of the measured backup. */
  readonly backupMebibytes: number;
  /** How often `large` and the groups on real nodes, except `bad-release`, measure each side. */
  readonly rounds: number;
}

/** All measurements, by the name that `--only` takes. */
const measurements = {
  planning: measurePlanning,
  loading: measureLoading,
  looks: measureObservations,
  checks: measureChecks,
  preview: measurePreviews,
  simulation: measureSimulation,
  rehearse: measureRehearsals,
  evictions: measureEvictions,
  durations: measureDurations,
  ratios: measureRatios,
  estimates: measureEstimates,
  traffic: measureTraffic,
  soak: measureSoak,
  stacks: measureStacks,
  large: measureLargePreview,
  rolls: measureRolls,
  backups: measureBackups,
  real: measureReal,
  requests: measureRequests,
  "plain-loop": measurePlainLoop,
  "bad-release": measureBadRelease,
  kubernetes: measureKubernetes,
  both: measureBothVersions,
  hop: measureKubernetesHop,
} satisfies Record<string, (options: BenchOptions) => Promise<readonly Table[]>>;

/** These need root. */
const onRealNodes = ["real", "requests", "plain-loop", "bad-release", "kubernetes", "both", "hop"];

/** Skipped by default: all are slow, and `backups` needs 10 GiB of disk. */
const onlyByName: readonly string[] = ["large", "rolls", "estimates", "backups", ...onRealNodes];

/**
 * `npm run bench [-- --only <name>]… [--backup-mib <size>] [--rounds <number>]` prints figures and ratios. It fails only if
 * something breaks, not if something is slow.
 */
async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      only: { type: "string", multiple: true },
      "backup-mib": { type: "string", default: "2048" },
      rounds: { type: "string", default: "3" },
    },
  });
  const unknown = (values.only ?? []).filter((name) => !(name in measurements));
  if (unknown.length > 0) {
    const known = Object.keys(measurements).join(", ");
    throw new Error(`--only ${unknown.join(", ")}: expected one of ${known}.`);
  }
  const chosen = Object.entries(measurements).filter(
    ([name]) => values.only?.includes(name) ?? !onlyByName.includes(name),
  );
  const options = { backupMebibytes: Number(values["backup-mib"]), rounds: Number(values.rounds) };
  for (const [, measure] of chosen) {
    for (const table of await measure(options)) process.stdout.write(`${describeTable(table)}\n`);
  }
}

main().catch((error: unknown) => {
  process.stderr.write(
    `${error instanceof Error ? (error.stack ?? error.message) : String(error)}\n`,
  );
  process.exitCode = 1;
});
