import { join } from "node:path";
import { armFault } from "../../simulator/cluster/faults";
import type { Fault } from "../../simulator/cluster/fault";
import { watchInvariants } from "../../simulator/invariants";
import { simulate } from "../simulation/simulate";
import type { LargeRoll } from "./roll-process";
import { runProgram } from "./programs";
import { milliseconds, type Table } from "./table";

/** The first runs are slower until the JIT has compiled their code, and real searches are long. */
const warmUps = 200;
const runs = 200;
const runsWanted = 8;
const workers = 497;
const megabytesAllowed = 150;

/** Measures simulated runs per second and core, and the memory of a large roll. */
export async function measureSimulation(): Promise<readonly Table[]> {
  return [await measureRuns(), await measureLargeRoll()];
}

/** Measured in CPU time, which other load does not affect. */
async function measureRuns(): Promise<Table> {
  for (let seed = 1; seed <= warmUps; seed += 1) await runSeed(seed);
  const fired: number[] = [];
  const used = process.cpuUsage();
  for (let seed = 1; seed <= runs; seed += 1) fired.push(await runSeed(seed));
  const { user, system } = process.cpuUsage(used);
  const each = (user + system) / 1_000 / runs;
  return {
    title: `Seeded runs of 3+2 nodes, Talos and Kubernetes, two faults (≥ ${String(runsWanted)} per second per core)`,
    columns: ["runs", "with two fired faults", "CPU time per run", "runs per second per core"],
    rows: [
      [
        String(runs),
        String(fired.filter((kinds) => kinds >= 2).length),
        milliseconds(each),
        (1_000 / each).toFixed(0),
      ],
    ],
  };
}

/** One complete run with simulator, engine and invariant checker. Returns how many kinds of fault fired. */
async function runSeed(seed: number): Promise<number> {
  const isLifecycle = seed % 2 === 0;
  const { sim, start } = simulate({
    sim: { seed, talosVersion: isLifecycle ? "1.13.0" : "1.12.0", kubernetesVersion: "1.34.1" },
    request: { talosVersion: isLifecycle ? "1.13.9" : "1.13.0", kubernetesVersion: "1.35.1" },
  });
  for (const fault of faultsOf(seed)) armFault(sim, fault);
  const checker = watchInvariants(sim);
  const result = await start().run();
  const [violation] = checker.finish();
  if (violation !== undefined) throw new Error(`seed ${String(seed)}: ${violation.detail}`);
  if (result.kind === "failed") throw result.error;
  return sim.fired.size;
}

/** Two faults that a run survives, so that every run reaches its end. */
function faultsOf(seed: number): readonly Fault[] {
  const node = `demo-worker-${String(1 + (seed % 2))}`;
  return [
    { kind: "boot-slow", node, ms: 120_000 },
    { kind: "talosctl-fails-after-success", command: "upgrade" },
  ];
}

/** In its own process, so that its memory holds nothing else. */
async function measureLargeRoll(): Promise<Table> {
  const program = join(__dirname, "roll-process.js");
  const { stdout } = await runProgram(process.execPath, ["--expose-gc", program, String(workers)]);
  const roll = JSON.parse(stdout) as LargeRoll;
  return {
    title: `A rolling upgrade of 3+${String(workers)} nodes in virtual time, ten percent at once (engine ≤ ${String(megabytesAllowed)} MB)`,
    columns: [
      "real time",
      "virtual time",
      "simulator before",
      "peak with engine",
      "added by the upgrade",
    ],
    rows: [
      [
        `${roll.seconds.toFixed(0)} s`,
        `${roll.virtualHours.toFixed(1)} h`,
        megabytes(roll.bytesBefore),
        megabytes(roll.bytesAtMost),
        megabytes(roll.bytesAtMost - roll.bytesBefore),
      ],
    ],
  };
}

function megabytes(bytes: number): string {
  return `${(bytes / 1024 ** 2).toFixed(0)} MB`;
}
