import type { Context } from "mocha";
import { readEnvironment } from "../../../../../provider/adapters/system/environment";
import { purposes, purposeVariable } from "../../../../../scripts/find-tools";
import { skipBecause } from "../../../../support/skip-because";
import { talosctlBinary } from "../../../../integration/wire/wire-cluster";

/** This process's environment, for commands that a test starts. */
export const testEnvironment = readEnvironment().variables;

/** The talosctl versions of this run's purpose. If specs are named explicitly, all versions of the matrix. */
export const testedVersions: readonly string[] = (
  purposes[testEnvironment[purposeVariable] ?? "matrix"] ?? []
).flatMap(({ tool }) => (tool.name === "talosctl" ? [tool.version] : []));

/** The path of a real talosctl. Skips the test if it is unavailable. */
export async function realTalosctl(context: Context, version: string): Promise<string> {
  const binary = await talosctlBinary(version);
  if ("reason" in binary) skipBecause(context, binary.reason);
  return binary.path;
}
