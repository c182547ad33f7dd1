import { join } from "node:path";
import { findTalosctl } from "../../scripts/find-tools";
import { checkIntervalMs, checkPasses } from "../../provider/run/cluster/checks/checks";
import { pullsAtOnce } from "../../provider/run/cluster/images/pull-image";
import { defaultDurations } from "../../simulator/cluster/create-cluster";
import {
  runProgram,
  type SimulatorProcess,
  type SimulatorRequest,
  startSimulatorProcess,
} from "./programs";
import { ratio, type Table } from "./table";
import type { MeasuredUpgrade } from "./upgrade-process";

interface MeasuredRoll extends RollSize {
  /** Real time per unit of simulated time. The provider's intervals shrink by the same factor. */
  readonly factor: number;
}

/**
 * A lower factor would distort the result: this machine simulates all nodes, so polls already cost more simulated time
 * than in a real cluster.
 */
const sizes: readonly MeasuredRoll[] = [
  { controlPlanes: 3, workers: 10, parallel: 5, factor: 0.16 },
  { controlPlanes: 5, workers: 50, parallel: 10, factor: 0.32 },
];
const from = "1.13.0";
const to = "1.13.9";
const limit = 1.05;

/** Upgrades simulated clusters with the real talosctl, and compares each duration with the critical path. */
export async function measureRolls(): Promise<readonly Table[]> {
  const talosctl = await findTalosctl(from);
  const rows: string[][] = [];
  for (const size of sizes) rows.push(await measureSize(size, talosctl));
  return [
    {
      title: `Rolling upgrades with the real talosctl, Talos ${from} → ${to}, in simulated time`,
      columns: [
        "nodes",
        "workers at once",
        "one node",
        "critical path",
        "ours",
        "ours ÷ critical path",
        "peak memory",
      ],
      rows,
    },
  ];
}

async function measureSize(size: MeasuredRoll, talosctl: string): Promise<string[]> {
  const { controlPlanes, workers, parallel, factor } = size;
  const request = { controlPlanes, workers, talosVersion: from };
  const ours = await withSimulator({ ...request, factor }, (simulator) =>
    roll(simulator, talosctl, size),
  );
  const bound = criticalPath(size);
  const ourTime = ours.milliseconds / factor;
  return [
    `${String(controlPlanes)}+${String(workers)}`,
    String(parallel),
    seconds(nodeUpgradeTime()),
    seconds(bound),
    seconds(ourTime),
    ratio(ourTime, bound, limit),
    `${(ours.peakBytes / 1024 / 1024).toFixed(0)} MiB`,
  ];
}

async function withSimulator<T>(
  request: SimulatorRequest,
  work: (simulator: SimulatorProcess) => Promise<T>,
): Promise<T> {
  const simulator = await startSimulatorProcess(request);
  try {
    const result = await work(simulator);
    await requireUpgraded(simulator);
    return result;
  } finally {
    await simulator.stop();
  }
}

async function requireUpgraded(simulator: SimulatorProcess): Promise<void> {
  const { nodes } = await simulator.state();
  const left = nodes.filter(({ talosVersion, ready }) => talosVersion !== to || !ready);
  if (left.length > 0) throw new Error(`Not upgraded: ${left.map(({ name }) => name).join(", ")}.`);
}

async function roll(
  simulator: SimulatorProcess,
  talosctl: string,
  { parallel, factor }: MeasuredRoll,
): Promise<MeasuredUpgrade> {
  const inputs = {
    talosconfigPath: simulator.talosconfigPath,
    talosVersion: to,
    upgradeType: "os",
    workers: { parallel },
    backup: { directory: join(simulator.directory, "backups") },
  };
  const { stdout } = await runProgram(
    process.execPath,
    [join(__dirname, "upgrade-process.js"), JSON.stringify(inputs)],
    {
      ...simulator.environment,
      PULUMI_TALOS_UPGRADE_TALOSCTL: talosctl,
      // Files in the simulator's directory are deleted with it.
      PULUMI_TALOS_UPGRADE_TEMPORARY_FOLDERS: "",
      PULUMI_TALOS_UPGRADE_PACE: String(factor),
    },
  );
  return JSON.parse(stdout) as MeasuredUpgrade;
}

function seconds(milliseconds: number): string {
  return `${(milliseconds / 1_000).toFixed(0)} s`;
}

/** A cluster to upgrade, and how. */
interface RollSize {
  readonly controlPlanes: number;
  readonly workers: number;
  /** Workers that are upgraded in parallel. */
  readonly parallel: number;
}

/** Time between the first and the last component of a node becoming Ready, in simulated milliseconds. */
const warmUpMs = 2_000;

/** Time of one node from drain to Ready, in simulated milliseconds. */
function nodeUpgradeTime(): number {
  const { podTermination, install, stopServices, boot, etcdRejoin, kubeletReady } =
    defaultDurations;
  const rejoin = Math.max(etcdRejoin, kubeletReady) + warmUpMs;
  return podTermination + install + stopServices + boot + rejoin;
}

/** Time for which the checks must keep passing after a node, in simulated milliseconds. */
const confirmationMs = (checkPasses - 1) * checkIntervalMs;

/**
 * The lower bound of a safe rolling upgrade, in simulated milliseconds: image pulls, control-plane nodes one by one,
 * one canary worker, the other workers in full waves, and one confirmation after each. Excludes the polls themselves.
 */
function criticalPath({ controlPlanes, workers, parallel }: RollSize): number {
  const waves = workers === 0 ? 0 : 1 + Math.ceil((workers - 1) / parallel);
  const pulls = Math.ceil((controlPlanes + workers) / pullsAtOnce);
  return (
    pulls * defaultDurations.pullImage +
    controlPlanes * (nodeUpgradeTime() + defaultDurations.staticPodsReady + confirmationMs) +
    waves * (nodeUpgradeTime() + confirmationMs)
  );
}
