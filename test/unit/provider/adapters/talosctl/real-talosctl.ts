import type { Context } from "mocha";
import { readEnvironment } from "../../../../../provider/adapters/system/environment";
import { purposes, purposeVariable } from "../../../../../scripts/find-tools";
import { skipBecause } from "../../../../support/skip-because";
import { talosctlBinary } from "../../../../integration/wire/wire-cluster";

/** The variables of this process, for programs that a test starts. */
export const testEnvironment = readEnvironment().variables;

/** The versions that the purpose of this run brings; where specs are named, all that the matrix has. */
export const testedVersions: readonly string[] = (
  purposes[testEnvironment[purposeVariable] ?? "matrix"] ?? []
).flatMap(({ tool }) => (tool.name === "talosctl" ? [tool.version] : []));

/** The real talosctl of a version; skips the test where there is none. */
export async function realTalosctl(context: Context, version: string): Promise<string> {
  const binary = await talosctlBinary(version);
  if ("reason" in binary) skipBecause(context, binary.reason);
  return binary.path;
}
