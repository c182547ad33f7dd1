import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { messageOf } from "../provider/errors/message-of";
import { openControlServer } from "./control/control-server";
import {
  parseSimulatorArguments,
  type SimulatorArguments,
  usage,
} from "./control/simulator-arguments";
import { describeEntry, describeSimulator, describeViolation } from "./control/simulator-state";
import { type Simulator, startSimulator } from "./start-simulator";
import { injectDefect } from "./cluster/defects/inject-defect";
import { injectObjects, networkProbe } from "./cluster/defects/workload-defects";

/** Starts a simulator and runs it until Ctrl-C. */
async function main(): Promise<void> {
  const { simulator: options, json, defects } = readArguments();
  const directory = resolve(
    options.directory ?? (await mkdtemp(join(tmpdir(), "talos-simulator-"))),
  );
  const exposesNodes = !defects.some(({ kind }) => kind === "private-api-servers");
  const simulator = await startSimulator({ ...options, directory, checker: {}, exposesNodes });
  injectObjects(simulator.sim, [networkProbe()]);
  injectDefects(simulator, defects);
  const stop = (): void => {
    control.close();
    simulator.stop();
  };
  const control = await openControlServer(simulator, stop);
  process.once("SIGINT", stop);
  process.once("SIGTERM", stop);
  if (json) {
    const { talosconfigPath, kubeconfigPath, kubernetes, mirrors } = simulator;
    const endpoints = Object.fromEntries(simulator.endpoints);
    const paths = { directory, talosconfigPath, kubeconfigPath };
    const { address } = control;
    print(JSON.stringify({ ...paths, endpoints, kubernetes, mirrors, control: address }));
    return;
  }
  print(describeSimulator(simulator, control.address, join(__dirname, "../../stacks/template")));
  printChanges(simulator);
}

function readArguments(): SimulatorArguments {
  if (process.argv.includes("--help")) {
    print(usage);
    process.exit(0);
  }
  try {
    return parseSimulatorArguments(process.argv.slice(2));
  } catch (error) {
    process.stderr.write(`${messageOf(error)}\n${usage}\n`);
    process.exit(1);
  }
}

function injectDefects(simulator: Simulator, defects: SimulatorArguments["defects"]): void {
  try {
    for (const defect of defects) injectDefect(simulator.sim, defect);
  } catch (error) {
    process.stderr.write(`--defect: ${messageOf(error)}\n`);
    process.exit(1);
  }
}

function printChanges({ sim, calendar }: Simulator): void {
  let printed = sim.violations.length;
  sim.listeners.add((change) => {
    if (change.kind === "log") print(describeEntry(change.entry, calendar(change.entry.at)));
    for (const violation of sim.violations.slice(printed)) print(describeViolation(violation));
    printed = sim.violations.length;
  });
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

void main();
