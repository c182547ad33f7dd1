import { parseRequest } from "../../provider/inputs/parse-request";
import type { Request } from "../../provider/model/request";
import { runUpgrade } from "../../provider/run/run";
import { inProcessPorts, runInVirtualTime } from "../../simulator/in-process";
import { watchInvariants } from "../../simulator/invariants";
import { createCluster } from "../../simulator/cluster/create-cluster";
import { virtualClock } from "../../simulator/cluster/clocks";
import { describeVersions, hazardsOf, type Scenario, workloadsOf } from "./scenario";
import { describeSummary, printVerdict, watchHops } from "./outcome";
import { inMemoryRun } from "../../cli/rehearse/in-memory-run";

const backupDirectory = "/memory/backups";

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
  const hops = watchHops(sim);
  const ports = inProcessPorts(sim, {
    talosctlVersion: to.talosVersion,
    onLine: ({ text }) => {
      print(`  ${text}`);
    },
  });
  const request = requestOf(scenario);
  const upgrade = inMemoryRun(ports, request);
  const planned = () => upgrade.observe().then(upgrade.plan);
  const settle = <T>(promise: Promise<T>) => runInVirtualTime({ clock }, promise);

  print(`A cluster in memory: ${controlPlanes}+${workers} nodes, ${describeVersions(from)}.`);
  const before = await settle(planned());
  print(`\nPending:\n${listLines(before.plan.lines)}\n`);
  const result = await settle(runUpgrade(upgrade));
  if (result.kind === "failed") print(`\n${result.error.message}`);
  const after = await settle(planned());
  print(`\nPending now:\n${listLines(after.plan.lines)}`);

  checker.finish();
  const { backup } = result;
  const backups =
    backup === undefined
      ? []
      : [{ path: `${backup.path} (in memory)`, size: backup.size, proof: scenario.proof }];
  print(`\n${describeSummary({ sim, scenario, factor: 1, hops: hops(), backups })}`);
  const exitCode = printVerdict(sim, scenario, print);
  return result.kind === "done" && after.plan.lines.length === 0 ? exitCode : 1;
}

function requestOf(scenario: Scenario): Request {
  const parsed = parseRequest(
    {
      ...scenario.to,
      talosconfig: "there is none in memory",
      backup: { directory: backupDirectory, proof: scenario.proof },
      allow: hazardsOf(scenario),
    },
    { environment: {}, programDirectory: "/memory", temporaryDirectories: [] },
  );
  if (parsed.kind === "request") return parsed.request;
  throw new Error(`The scenario is not a valid request: ${JSON.stringify(parsed)}`);
}

function listLines(lines: readonly string[]): string {
  return lines.length === 0 ? "  nothing" : lines.map((line) => `  ${line}`).join("\n");
}
