import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { execa } from "execa";
import { projectRoot } from "../../../../scripts/project-root";

export const cli = resolve(__dirname, "../../../../cli/pulumi-talos-upgrade.js");

/** The first code block under a heading of docs/machine-configuration.md. */
export function recipe(heading: string): string {
  const page = readFileSync(join(projectRoot(), "docs/machine-configuration.md"), "utf8");
  const block = new RegExp(`^## ${heading}[^]*?^\`\`\`\\w+\\n([^]*?)^\`\`\``, "m").exec(page);
  return block?.[1] ?? assert.fail(`There is no recipe for ${heading}.`);
}

/** By name, shell scripts that stand in for executables. */
type Scripts = Readonly<Record<string, string>>;

/** A PATH on which `npx` runs this checkout's command line. */
export function recipeEnvironment(directory: string, scripts: Scripts = {}): { PATH: string } {
  const bin = join(directory, "bin");
  mkdirSync(bin, { recursive: true });
  const npx = `shift 2; exec "${process.execPath}" "${cli}" "$@"`;
  for (const [name, script] of Object.entries({ npx, ...scripts }))
    writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return { PATH: [bin, process.env["PATH"]].join(delimiter) };
}

/** Runs a recipe's commands as they are printed, and returns their output. */
export async function runRecipe(heading: string, cwd: string, scripts: Scripts): Promise<string> {
  const env = recipeEnvironment(cwd, scripts);
  return (await execa("sh", ["-c", recipe(heading)], { cwd, env })).stdout;
}
