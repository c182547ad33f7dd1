import { execa } from "execa";
import { resolve } from "node:path";
import { z } from "zod";

export const program = resolve(__dirname, "../../../cli/pulumi-talos-upgrade.js");

interface RunOptions {
  readonly cwd: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** Runs the CLI in a pipe with FORCE_COLOR set, which must not enable colours. */
export function runProgram({ cwd, env }: RunOptions, ...words: readonly string[]) {
  return execa("node", [program, ...words], {
    cwd,
    reject: false,
    env: { ...env, FORCE_COLOR: "1" },
  });
}

export const version = z.string().regex(/^\d+\.\d+\.\d+$/);
export const pair = z.strictObject({ talos: version, kubernetes: version });
export const refusal = z.strictObject({
  code: z.string(),
  message: z.string(),
  nearest: pair.nullable(),
});
