import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import type { StackRow } from "../../cli/all-stacks/read-all-stacks";
import { findPulumi } from "../../scripts/find-tools";
import { buildResource } from "../support/stack-builder";
import { runProgram } from "../unit/cli/run-program";
import { milliseconds, ratio, type Table } from "./table";

const [few, many] = [10, 100];
const repeats = 3;

/** Measures `status --all-stacks` with the real pulumi and a file backend, in which all stacks wait for one canary. */
export async function measureStacks(): Promise<readonly Table[]> {
  const [fewMs, manyMs] = [await measure(few), await measure(many)];
  const rows = [
    [String(few), milliseconds(fewMs), milliseconds(fewMs / few), ""],
    [
      String(many),
      milliseconds(manyMs),
      milliseconds(manyMs / many),
      ratio(manyMs, fewMs, many / few),
    ],
  ];
  const title = `status --all-stacks, fastest of ${String(repeats)}`;
  return [{ title, columns: ["stacks", "time", "per stack", "growth"], rows }];
}

async function measure(count: number): Promise<number> {
  const cwd = mkdtempSync(join(tmpdir(), "bench-stacks-"));
  try {
    writeProject(cwd, count);
    const env = {
      PATH: [(await findPulumi()).directory, process.env["PATH"]].join(delimiter),
      PULUMI_BACKEND_URL: `file://${cwd}`,
      PULUMI_HOME: join(cwd, "home"),
    };
    const times: number[] = [];
    while (times.length < repeats) {
      const started = performance.now();
      const { stdout } = await runProgram({ cwd, env }, "status", "--all-stacks", "--json");
      times.push(performance.now() - started);
      const { stacks } = JSON.parse(stdout) as { stacks: StackRow[] };
      assert.equal(
        stacks.filter(({ gate }) => gate?.state === "waiting").length,
        count - 1,
        stdout,
      );
    }
    return Math.min(...times);
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/** Writes the checkpoints directly: `pulumi stack init` derives a key for each stack, which takes a second. */
function writeProject(directory: string, count: number): void {
  const states = join(directory, ".pulumi", "stacks", "fleet");
  mkdirSync(states, { recursive: true });
  writeFileSync(join(directory, ".pulumi", "meta.yaml"), "version: 1\n");
  writeFileSync(join(directory, "Pulumi.yaml"), "name: fleet\nruntime: nodejs\n");
  const nodes = Array.from({ length: 10 }, (_, index) => ({
    ...{ name: `node-${index}`, address: `10.0.0.${index}`, role: "worker" },
    ...{ talosVersion: "1.13.0", kubeletVersion: "1.35.1", schematic: "a".repeat(64) },
  }));
  for (let index = 0; index < count; index += 1) {
    const name = index === 0 ? "canary" : `prod-${index}`;
    const latest = { resources: [buildResource({ nodes })] };
    const checkpoint = { stack: `organization/fleet/${name}`, latest };
    writeFileSync(join(states, `${name}.json`), JSON.stringify({ version: 3, checkpoint }));
    const after = index === 0 ? "" : "  fleet:after: { stacks: [canary], soak: 7d }\n";
    const settings = `config:\n  fleet:talosVersion: 1.13.9\n${after}`;
    writeFileSync(join(directory, `Pulumi.${name}.yaml`), settings);
  }
}
