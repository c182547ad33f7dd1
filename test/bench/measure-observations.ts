import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { kubernetesApi } from "../../provider/adapters/kubernetes/kubernetes-api";
import { systemClock } from "../../provider/adapters/system/clock";
import { findTalosctl } from "../../scripts/find-tools";
import type { MeasuredCalls } from "./bare-calls-process";
import type { MeasuredObservation, MeasuredObservations } from "./observation-process";
import { runProgram, type SimulatorProcess, startSimulatorProcess } from "./programs";
import { milliseconds, ratio, type Table } from "./table";

const sizes = [5, 50, 500];
/** Delay of every simulator response. */
const latencyMs = 20;
/** Requests that the provider sends in parallel. */
const inFlight = 32;
/** Observations per process. The fastest counts, because other load can only slow one down. */
const repeats = 3;

/** Compares a preview's observation with the equivalent manual commands, on clusters of several sizes. */
export async function measureObservations(): Promise<readonly Table[]> {
  const measured: MeasuredSize[] = [];
  for (const nodes of sizes) measured.push(await measureSize(nodes));
  return [
    observationTable(measured),
    callsTable(measured),
    latencyTable(measured),
    commandTable(measured),
  ];
}

interface MeasuredSize {
  readonly startedIn: number;
  readonly observation: MeasuredObservation;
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
    const argv = [observationProgram, talosconfigPath, control, String(repeats)];
    const environment = { ...simulator.environment, PULUMI_TALOS_UPGRADE_TALOSCTL: talosctl };
    const { stdout } = await runProgram(process.execPath, argv, environment);
    const { observations, peakBytes } = JSON.parse(stdout) as MeasuredObservations;
    const [observation] = observations.toSorted(
      (left, right) => left.total.milliseconds - right.total.milliseconds,
    );
    if (observation?.nodes !== nodes)
      throw new Error(`Not all of ${String(nodes)} nodes were read.`);
    const bare = await measureBareCalls(simulator, observation.total.calls);
    return { startedIn: simulator.startedIn, observation, peakBytes, commands, bare };
  } finally {
    await simulator.stop();
  }
}

/** Nodes per talosctl command. The simulator, a Node.js HTTP/2 server, accepts at most 128 header lines. */
const nodesAtOnce = 100;

const observationProgram = join(__dirname, "observation-process.js");

const bareProgram = join(__dirname, "bare-calls-process.js");

async function measureBareCalls(
  simulator: SimulatorProcess,
  calls: number,
): Promise<MeasuredCalls> {
  const { nodes } = await simulator.state();
  const counts = [calls, inFlight, repeats].map(String);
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

function observationTable(measured: readonly MeasuredSize[]): Table {
  return {
    title: `Observation in a preview, fastest of ${String(repeats)} (response latency ${String(latencyMs)} ms)`,
    columns: [
      "nodes",
      "observe",
      "plan",
      "preflight",
      "CPU time",
      "findings",
      "peak memory",
      "simulator startup",
    ],
    rows: measured.map(({ observation, peakBytes, startedIn }) => [
      String(observation.nodes),
      milliseconds(observation.observe.milliseconds),
      milliseconds(observation.planMs),
      milliseconds(observation.preflight.milliseconds),
      milliseconds(observation.processorMs),
      String(observation.findings),
      `${(peakBytes / 1024 / 1024).toFixed(0)} MiB`,
      milliseconds(startedIn),
    ]),
  };
}

/** Calls that grow with the number of nodes, and calls that do not. */
function callsTable(measured: readonly MeasuredSize[]): Table {
  return {
    title: "Calls per observation, to nodes and cluster-wide (observe + preflight)",
    columns: ["nodes", "calls", "to nodes", "per node", "max per node", "cluster-wide"],
    rows: measured.map(({ observation }) => {
      const { observe, preflight, total } = observation;
      const { calls } = total;
      const ofNodes = calls - observe.callsOfCluster - preflight.callsOfCluster;
      return [
        String(observation.nodes),
        String(calls),
        String(ofNodes),
        `${(ofNodes / observation.nodes).toFixed(1)} (≤ 8)`,
        `${String(total.mostPerNode)} (≤ 8)`,
        `${String(observe.callsOfCluster)} + ${String(preflight.callsOfCluster)}`,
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
      "preflight",
      "total",
      "same calls with bare grpc-js",
      "CPU per call",
    ],
    rows: measured.map(({ observation, bare }) => {
      const { observe, preflight } = observation;
      const limit = observation.nodes >= 500 ? 1.3 : undefined;
      return [
        String(observation.nodes),
        ratio(observe.milliseconds, ideal(observe.calls)),
        ratio(preflight.milliseconds, ideal(preflight.calls)),
        ratio(observation.total.milliseconds, ideal(observation.total.calls), limit),
        ratio(bare.milliseconds, ideal(observation.total.calls)),
        `${bare.processorMs.toFixed(2)} ms`,
      ];
    }),
  };
}

function commandTable(measured: readonly MeasuredSize[]): Table {
  return {
    title: "The same clusters queried with sequential manual commands",
    columns: [
      "nodes",
      "talosctl version",
      "talosctl health",
      "LIST nodes",
      "sum",
      "observe ÷ sum",
      "total ÷ sum",
    ],
    rows: measured.map(({ observation, commands }) => {
      const { version, health, listNodes } = commands;
      const sum = version + health + listNodes;
      return [
        String(observation.nodes),
        milliseconds(version),
        milliseconds(health),
        milliseconds(listNodes),
        milliseconds(sum),
        ratio(observation.observe.milliseconds, sum),
        ratio(observation.total.milliseconds, sum),
      ];
    }),
  };
}

const nodes = 500;
const checks = 50;

/** Compares an observation with many user health checks on every Node to one with none. */
export async function measureChecks(): Promise<readonly Table[]> {
  const simulator = await startSimulatorProcess({ workers: nodes - 3, latencyMs: 20 });
  try {
    const observeWith = async (count: number): Promise<MeasuredObservation> => {
      const program = join(__dirname, "observation-process.js");
      const { talosconfigPath, control, environment } = simulator;
      const argv = [program, talosconfigPath, control, String(repeats), String(count)];
      const { stdout } = await runProgram(process.execPath, argv, environment);
      const { observations } = JSON.parse(stdout) as MeasuredObservations;
      const [fastest] = observations.toSorted(
        (left, right) => left.total.milliseconds - right.total.milliseconds,
      );
      if (fastest === undefined) throw new Error("Nothing was measured.");
      return fastest;
    };
    const without = await observeWith(0);
    const rows = [without, await observeWith(checks)].map((observation, index) => [
      index === 0 ? "none" : `${checks} checks of every Node`,
      milliseconds(observation.total.milliseconds),
      ratio(observation.total.milliseconds, without.total.milliseconds),
      milliseconds(observation.processorMs),
      String(observation.total.calls),
    ]);
    const columns = ["health checks", "observation", "÷ none", "CPU time", "calls"];
    return [{ title: `Health checks on ${nodes} nodes`, columns, rows }];
  } finally {
    await simulator.stop();
  }
}
