import { inMemoryContext } from "../../provider/inputs/backup-directory";
import { parseRequest } from "../../provider/inputs/parse-request";
import type { Request } from "../../provider/model/request";
import { runUpgrade } from "../../provider/run/run";
import { inProcessPorts, runInVirtualTime } from "../../simulator/in-process";
import { watchInvariants } from "../../simulator/invariants";
import { createCluster } from "../../simulator/cluster/create-cluster";
import { virtualClock } from "../../simulator/cluster/clocks";
import { describeVersions, hazardsOf, type Scenario, workloadsOf } from "./scenario";
import { badReleaseOf, badReleaseSettings, showBadRelease } from "./bad-release";
import { highlighter } from "./highlights";
import { printVerdict } from "./outcome";
import { inMemoryRun } from "../../cli/rehearse/in-memory-run";

const backupDirectory = "/memory/backups";

/** In virtual time. */
const recoverySeconds = 40;

/** Runs the scenario on the in-process simulator in virtual time, without binaries. Returns the exit code. */
export async function runInMemory(
  scenario: Scenario,
  print: (text: string) => void,
): Promise<number> {
  const clock = virtualClock();
  const { controlPlanes, workers, from, to } = scenario;
  const workloads = workloadsOf(scenario);
  const sim = createCluster({ ...from, controlPlanes, workers, workloads }, clock);
  const checker = watchInvariants(sim);
  const highlight = highlighter(print);
  const ports = inProcessPorts(sim, {
    talosctlVersion: to.talosVersion,
    onLine: ({ text }) => {
      highlight(`${text}\n`);
    },
  });
  const request = requestOf(scenario);
  const upgrade = inMemoryRun(ports, request);
  const planned = () => upgrade.observe().then(upgrade.plan);
  const settle = <T>(promise: Promise<T>) => runInVirtualTime({ clock }, promise);

  print(`A cluster in memory: ${controlPlanes}+${workers} nodes, ${describeVersions(from)}.`);
  const before = await settle(planned());
  print(`Plan: ${before.plan.lines[0] ?? "nothing"}`);
  const result = await settle(runUpgrade(upgrade));
  if (result.kind === "failed") print(`\n${result.error.message}`);
  const after = await settle(planned());
  const isDone = result.kind === "done" && after.plan.lines.length === 0;

  const talosVersion = badReleaseOf(scenario);
  const requestBadRelease = async (): Promise<string | undefined> => {
    // The DaemonSet's pods must be ready before the upgrade.
    await settle(ports.clock.sleep(60_000));
    const bad = requestOf(scenario, { ...badReleaseSettings(recoverySeconds), talosVersion });
    const outcome = await settle(runUpgrade(inMemoryRun(ports, bad)));
    if (outcome.kind !== "failed") return undefined;
    highlight(`${outcome.error.message}\n`);
    return outcome.error.code;
  };
  const isUndone =
    talosVersion === undefined ||
    (await showBadRelease(talosVersion, { sim, print, upgrade: requestBadRelease }));
  checker.finish();
  const exitCode = printVerdict(sim, scenario, print);
  return isDone && isUndone ? exitCode : 1;
}

function requestOf(scenario: Scenario, settings: object = {}): Request {
  const parsed = parseRequest(
    {
      ...scenario.to,
      talosconfig: "there is none in memory",
      backup: { directory: backupDirectory, proof: scenario.proof },
      allow: hazardsOf(scenario),
      ...settings,
    },
    inMemoryContext,
  );
  if (parsed.kind === "request") return parsed.request;
  throw new Error(`The scenario is not a valid request: ${JSON.stringify(parsed)}`);
}
