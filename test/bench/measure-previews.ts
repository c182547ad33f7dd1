import { join } from "node:path";
import {
  type Engine,
  makeProgram,
  openEngine,
  succeed,
} from "../integration/engine/support/engine";
import { findTalosctl } from "../../scripts/find-tools";
import { type SimulatorProcess, startSimulatorProcess } from "./programs";
import { milliseconds, ratio, type Table } from "./table";

const nodes = 5;
/**
 * The programs take turns, and each is compared with the empty one of its own round. On a shared host, speed drifts by
 * more than the difference between the programs, so the fastest times of different rounds cannot be compared.
 */
const rounds = 15;
const limit = 1.25;

const emptyProgram = `
const pulumi = require("@pulumi/pulumi");
const provider = {
  check: async (_olds, news) => ({ inputs: news, failures: [] }),
  diff: async () => ({ changes: false }),
  create: async (inputs) => ({ id: "1", outs: inputs }),
};
class Empty extends pulumi.dynamic.Resource {
  constructor() { super(provider, "empty", { value: 1 }); }
}
new Empty();
`;

export function ownProgram(
  talosVersion: string,
  talosconfigPath: string,
  directory: string,
): string {
  const request = {
    talosconfigPath,
    talosVersion,
    kubernetesVersion: "1.34.1",
    allow: [`etcd-minor-crossing@${talosVersion}`],
    backup: { directory: join(directory, "backups") },
  };
  return `
const { TalosClusterVersion } = require("pulumi-talos-upgrade");
new TalosClusterVersion("cluster", ${JSON.stringify(request)});
`;
}

/** Compares `pulumi preview` with our resource to one with an empty dynamic resource. */
export async function measurePreviews(): Promise<readonly Table[]> {
  const talosctl = await findTalosctl("1.13.0");
  const host = await openEngine();
  try {
    return [await withSimulator((simulator) => measure(simulator, host.directory, talosctl))];
  } finally {
    host.remove();
  }
}

async function withSimulator<T>(work: (simulator: SimulatorProcess) => Promise<T>): Promise<T> {
  const simulator = await startSimulatorProcess({ workers: nodes - 3 });
  try {
    return await work(simulator);
  } finally {
    await simulator.stop();
  }
}

async function measure(
  simulator: SimulatorProcess,
  directory: string,
  talosctl: string,
): Promise<Table> {
  const { talosconfigPath } = simulator;
  const environment = { ...simulator.environment, PULUMI_TALOS_UPGRADE_TALOSCTL: talosctl };
  const open = (name: string, source: string): Promise<Engine> =>
    openProgram(join(directory, name), source, environment);
  return table({
    empty: await open("empty", emptyProgram),
    reached: await open("reached", ownProgram("1.12.0", talosconfigPath, directory)),
    pending: await open("pending", ownProgram("1.13.0", talosconfigPath, directory)),
  });
}

export async function openProgram(
  directory: string,
  source: string,
  environment: NodeJS.ProcessEnv,
): Promise<Engine> {
  const program = makeProgram(join(directory, "program"), source);
  const engine = await openEngine({ program, directory: join(directory, "engine"), environment });
  await engine.init("bench");
  engine.configure("bench", {});
  return engine;
}

interface Engines {
  readonly empty: Engine;
  readonly reached: Engine;
  readonly pending: Engine;
}

type Round = Readonly<Record<keyof Engines, number>>;

async function table({ empty, reached, pending }: Engines): Promise<Table> {
  const measured: Round[] = [];
  while (measured.length < rounds) {
    measured.push({
      empty: await preview(empty),
      reached: await preview(reached),
      pending: await preview(pending),
    });
  }
  const time = (name: keyof Round): string =>
    milliseconds(
      quantile(
        measured.map((round) => round[name]),
        0.5,
      ),
    );
  const row = (title: string, name: keyof Round): string[] => {
    const ratios = measured.map((round) => round[name] / round.empty);
    const quartiles = [0.25, 0.75].map((share) => quantile(ratios, share).toFixed(2));
    return [title, time(name), ratio(quantile(ratios, 0.5), 1, limit), quartiles.join(" to ")];
  };
  return {
    title: `pulumi preview, median of ${String(rounds)} in turns, cluster of ${String(nodes)} nodes`,
    columns: ["program", "time", "÷ empty", "quartiles"],
    rows: [
      ["an empty dynamic resource", time("empty"), "", ""],
      row("ours, nothing pending", "reached"),
      row("ours, Talos one minor up", "pending"),
    ],
  };
}

export function quantile(values: readonly number[], share: number): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length * share)] ?? NaN;
}

async function preview(engine: Engine): Promise<number> {
  return succeed(await engine.run("bench", "preview")).milliseconds;
}
