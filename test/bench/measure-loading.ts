import { join } from "node:path";
import type { LoadedModule } from "./loading-process";
import { runProgram } from "./programs";
import { milliseconds, ratio, type Table } from "./table";

/** In the order in which a preview loads them. */
const modules: readonly (readonly [string, string])[] = [
  ["@pulumi/pulumi", "@pulumi/pulumi"],
  ["the runtime, with both clients", "pulumi-talos-upgrade/runtime"],
  // The runtime loads these when it first calls Talos.
  ["@grpc/grpc-js", "@grpc/grpc-js"],
  ["tar-stream", "tar-stream"],
];
const repeats = 5;
const limit = 0.2;
const units = ["milliseconds", "processorMs"] as const;
type Unit = (typeof units)[number];

/** Measures what a preview loads in addition to Pulumi's own library. */
export async function measureLoading(): Promise<readonly Table[]> {
  const runs: LoadedModule[][] = [];
  while (runs.length < repeats) runs.push(await loadOnce());
  const fastest = (from: number, to: number, unit: Unit): number =>
    Math.min(...runs.map((run) => sumOf(run.slice(from, to).map((loaded) => loaded[unit]))));
  const row = (name: string, from: number, to: number): string[] => [
    name,
    ...units.map((unit) => milliseconds(fastest(from, to, unit))),
  ];
  const ratios = units.map((unit) =>
    ratio(fastest(1, modules.length, unit), fastest(0, 1, unit), limit),
  );
  const rows = [
    ...modules.map(([name], index) => row(name, index, index + 1)),
    row("all beyond @pulumi/pulumi", 1, modules.length),
    ["÷ @pulumi/pulumi", ...ratios],
  ];
  const title = `Loading what a preview needs, fastest of ${String(repeats)}`;
  return [{ title, columns: ["module", "time", "CPU time"], rows }];
}

async function loadOnce(): Promise<LoadedModule[]> {
  const program = join(__dirname, "loading-process.js");
  const { stdout } = await runProgram(process.execPath, [program, ...modules.map(([, at]) => at)]);
  return JSON.parse(stdout) as LoadedModule[];
}

function sumOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0);
}
