import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { kubernetesApi } from "../../provider/adapters/kubernetes/kubernetes-api";
import { systemClock } from "../../provider/adapters/system/clock";
import { findTalosctl } from "../../scripts/find-tools";
import type { MeasuredCalls } from "./bare-calls-process";
import type { MeasuredLook, MeasuredLooks } from "./observation-process";
import { runProgram, type SimulatorProcess, startSimulatorProcess } from "./programs";
import { milliseconds, ratio, type Table } from "./table";

const sizes = [5, 50, 500];
/** Delay of every answer of the sandbox, in milliseconds. */
const latencyMs = 20;
/** Requests that the provider sends in parallel. */
const inFlight = 32;
/** Looks in one process. The fastest counts, because other programs only ever slow one down. */
const looksEach = 3;

/** Compares the look of a preview with the commands of an administrator, on clusters of several sizes. */
export async function measureLooks(): Promise<readonly Table[]> {
  const measured: MeasuredSize[] = [];
  for (const nodes of sizes) measured.push(await measureSize(nodes));
  return [
    lookTable(measured),
    callsTable(measured),
    latencyTable(measured),
    commandTable(measured),
  ];
}

interface MeasuredSize {
  readonly startedIn: number;
  readonly look: MeasuredLook;
  readonly peakBytes: number;
  readonly commands: MeasuredCommands;
  /** The same number of calls, made with the gRPC library alone. */
  readonly bare: MeasuredCalls;
}

interface MeasuredCommands {
  readonly version: number;
  readonly health: number;
  readonly listNodes: number;
}

async function measureSize(nodes: number): Promise<MeasuredSize> {
  const simulator = await startSimulatorProcess({ workers: nodes - 3, latencyMs });
  try {
    const talosctl = await findTalosctl("1.13.0");
    const commands = await measureCommands(simulator, talosctl);
    const { talosconfigPath, control } = simulator;
    const argv = [lookProgram, talosconfigPath, control, String(looksEach)];
    const environment = { ...simulator.environment, PULUMI_TALOS_UPGRADE_TALOSCTL: talosctl };
    const { stdout } = await runProgram(process.execPath, argv, environment);
    const { looks, peakBytes } = JSON.parse(stdout) as MeasuredLooks;
    const [look] = looks.toSorted(
      (left, right) => left.whole.milliseconds - right.whole.milliseconds,
    );
    if (look?.nodes !== nodes) throw new Error(`Not all of ${String(nodes)} nodes were read.`);
    const bare = await measureBareCalls(simulator, look.whole.calls);
    return { startedIn: simulator.startedIn, look, peakBytes, commands, bare };
  } finally {
    await simulator.stop();
  }
}

/** Nodes of one talosctl command. The sandbox, a Node.js HTTP/2 server, accepts at most 128 header lines. */
const nodesAtOnce = 100;

const lookProgram = join(__dirname, "observation-process.js");

const bareProgram = join(__dirname, "bare-calls-process.js");

async function measureBareCalls(
  simulator: SimulatorProcess,
  calls: number,
): Promise<MeasuredCalls> {
  const { nodes } = await simulator.state();
  const counts = [calls, inFlight, looksEach].map(String);
  const addresses = nodes.map(({ address }) => address);
  const argv = [bareProgram, simulator.talosconfigPath, ...counts, ...addresses];
  return JSON.parse((await runProgram(process.execPath, argv)).stdout) as MeasuredCalls;
}

async function measureCommands(
  simulator: SimulatorProcess,
  talosctl: string,
): Promise<MeasuredCommands> {
  const { nodes } = await simulator.state();
  const addresses = nodes.map(({ address }) => address);
  const run = async (...argv: string[]): Promise<number> => {
    const access = ["--talosconfig", simulator.talosconfigPath];
    return (await runProgram(talosctl, [...access, ...argv], simulator.environment)).milliseconds;
  };
  let version = 0;
  for (let at = 0; at < addresses.length; at += nodesAtOnce) {
    const some = addresses.slice(at, at + nodesAtOnce);
    version += await run("--nodes", some.join(","), "version");
  }
  const health = await run("--nodes", addresses[0] ?? "", "health");
  const kubeconfig = await readFile(simulator.kubeconfigPath, "utf8");
  const started = performance.now();
  await kubernetesApi(kubeconfig, { clock: systemClock }).nodes();
  return { version, health, listNodes: performance.now() - started };
}

function lookTable(measured: readonly MeasuredSize[]): Table {
  return {
    title: `A look as a preview takes it, fastest of ${String(looksEach)} (answers held back for ${String(latencyMs)} ms)`,
    columns: [
      "nodes",
      "observe",
      "plan",
      "rehearse",
      "processor",
      "findings",
      "peak memory",
      "sandbox started in",
    ],
    rows: measured.map(({ look, peakBytes, startedIn }) => [
      String(look.nodes),
      milliseconds(look.observe.milliseconds),
      milliseconds(look.planMs),
      milliseconds(look.rehearse.milliseconds),
      milliseconds(look.processorMs),
      String(look.findings),
      `${(peakBytes / 1024 / 1024).toFixed(0)} MiB`,
      milliseconds(startedIn),
    ]),
  };
}

/** Calls that grow with the number of nodes, and calls that do not. */
function callsTable(measured: readonly MeasuredSize[]): Table {
  return {
    title: "Calls of a look: of nodes, and of the cluster (observe + rehearse)",
    columns: ["nodes", "calls", "of nodes", "each", "most of one node", "of the cluster"],
    rows: measured.map(({ look }) => {
      const { observe, rehearse, whole } = look;
      const { calls } = whole;
      const ofNodes = calls - observe.callsOfCluster - rehearse.callsOfCluster;
      return [
        String(look.nodes),
        String(calls),
        String(ofNodes),
        `${(ofNodes / look.nodes).toFixed(1)} (≤ 8)`,
        `${String(whole.mostPerNode)} (≤ 8)`,
        `${String(observe.callsOfCluster)} + ${String(rehearse.callsOfCluster)}`,
      ];
    }),
  };
}

/** Compares the time with the minimum: calls × latency ÷ parallel requests. */
function latencyTable(measured: readonly MeasuredSize[]): Table {
  const ideal = (calls: number): number => (calls * latencyMs) / inFlight;
  return {
    title: `Wall time ÷ (calls × ${String(latencyMs)} ms ÷ ${String(inFlight)})`,
    columns: [
      "nodes",
      "observe",
      "rehearse",
      "whole look",
      "as many calls of bare grpc-js",
      "processor each",
    ],
    rows: measured.map(({ look, bare }) => {
      const { observe, rehearse } = look;
      const limit = look.nodes >= 500 ? 1.3 : undefined;
      return [
        String(look.nodes),
        ratio(observe.milliseconds, ideal(observe.calls)),
        ratio(rehearse.milliseconds, ideal(rehearse.calls)),
        ratio(look.whole.milliseconds, ideal(look.whole.calls), limit),
        ratio(bare.milliseconds, ideal(look.whole.calls)),
        `${bare.processorMs.toFixed(2)} ms`,
      ];
    }),
  };
}

function commandTable(measured: readonly MeasuredSize[]): Table {
  return {
    title: "The same clusters asked by hand, one command after the other",
    columns: [
      "nodes",
      "talosctl version",
      "talosctl health",
      "LIST nodes",
      "sum",
      "observe ÷ sum",
      "whole look ÷ sum",
    ],
    rows: measured.map(({ look, commands }) => {
      const { version, health, listNodes } = commands;
      const sum = version + health + listNodes;
      return [
        String(look.nodes),
        milliseconds(version),
        milliseconds(health),
        milliseconds(listNodes),
        milliseconds(sum),
        ratio(look.observe.milliseconds, sum),
        ratio(look.whole.milliseconds, sum),
      ];
    }),
  };
}

const nodes = 500;
const checks = 50;

/** Compares a look with many health checks of the user on every Node with one that has none. */
export async function measureChecks(): Promise<readonly Table[]> {
  const simulator = await startSimulatorProcess({ workers: nodes - 3, latencyMs: 20 });
  try {
    const lookWith = async (count: number): Promise<MeasuredLook> => {
      const program = join(__dirname, "observation-process.js");
      const { talosconfigPath, control, environment } = simulator;
      const argv = [program, talosconfigPath, control, String(looksEach), String(count)];
      const { stdout } = await runProgram(process.execPath, argv, environment);
      const { looks } = JSON.parse(stdout) as MeasuredLooks;
      const [fastest] = looks.toSorted(
        (left, right) => left.whole.milliseconds - right.whole.milliseconds,
      );
      if (fastest === undefined) throw new Error("Nothing was measured.");
      return fastest;
    };
    const without = await lookWith(0);
    const rows = [without, await lookWith(checks)].map((look, index) => [
      index === 0 ? "none" : `${checks} checks of every Node`,
      milliseconds(look.whole.milliseconds),
      ratio(look.whole.milliseconds, without.whole.milliseconds),
      milliseconds(look.processorMs),
      String(look.whole.calls),
    ]);
    const columns = ["health checks", "look", "beside none", "processor", "calls"];
    return [{ title: `Health checks on ${nodes} nodes`, columns, rows }];
  } finally {
    await simulator.stop();
  }
}
