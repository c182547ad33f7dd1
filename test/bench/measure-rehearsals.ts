import { mkdtemp, rm } from "node:fs/promises";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { startSimulator } from "../../simulator/start-simulator";
import { findTalosctl } from "../../scripts/find-tools";
import { runProgram } from "./programs";
import type { MeasuredRehearsal } from "./rehearse-process";
import type { Table } from "./table";

const workers = 12;
const limitSeconds = 10;

/** 400 pods. A third of the workloads have one replica, and a third have a PodDisruptionBudget. */
const workloads = Array.from({ length: 200 }, (_, index) => ({
  namespace: `team-${index % 20}`,
  name: `app-${index}`,
  replicas: 1 + (index % 3),
  minAvailable: index % 3 === 2 ? 2 : undefined,
}));

/** Measures `rehearse` with its default runs, from process start to exit. */
export async function measureRehearsals(): Promise<readonly Table[]> {
  const talosctl = await findTalosctl("1.13.0");
  const directory = await mkdtemp(join(tmpdir(), "bench-rehearse-"));
  const simulator = await startSimulator({
    directory,
    sim: { workers, workloads, talosVersion: "1.12.0", kubernetesVersion: "1.34.1" },
  });
  const measure = async (name: string, flags: readonly string[]): Promise<readonly string[]> => {
    const { milliseconds, stdout } = await runProgram(
      process.execPath,
      [join(__dirname, "rehearse-process.js"), directory, ...flags],
      {
        PULUMI_TALOS_UPGRADE_MIRRORS: simulator.mirrors,
        PULUMI_TALOS_UPGRADE_TALOSCTL: talosctl,
        PULUMI_TALOS_UPGRADE_TEMPORARY_FOLDERS: directory,
        NO_PROXY: "127.0.0.1",
      },
    );
    const { rehearsal, cpuMs } = JSON.parse(stdout) as MeasuredRehearsal;
    const incomplete = rehearsal.findings.some(({ code }) => code.startsWith("simulation-"));
    if (rehearsal.upgrade === null || incomplete)
      throw new Error(
        `${name}: the simulation did not finish: ${JSON.stringify(rehearsal.findings)}`,
      );
    return [name, String(rehearsal.runs), seconds(milliseconds), seconds(cpuMs)];
  };
  const live = ["--talosconfig", simulator.talosconfigPath, "--talos", "1.13.0", "--kubernetes"];
  try {
    return [
      {
        title: `rehearse, 3+${workers} nodes with ${workloads.length} workloads, on ${availableParallelism()} cores (≤ ${limitSeconds} s on two)`,
        columns: ["upgrade", "runs", "time", "CPU time"],
        rows: [
          await measure("Talos", [...live, "1.34.1"]),
          await measure("Talos and Kubernetes", [...live, "1.35.1", "--save", "cluster.json"]),
          await measure("the same with --from", ["--from", "cluster.json"]),
        ],
      },
    ];
  } finally {
    simulator.stop();
    await rm(directory, { recursive: true, force: true });
  }
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
