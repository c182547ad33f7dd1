import { basename } from "node:path";
import { UpgradeError } from "../../provider/errors/upgrade-error";
import { parseJson } from "../../provider/model/fields";
import { systemFiles } from "../../provider/adapters/system/files";
import type { ParsedArguments } from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { runPulumi } from "../plan/run-pulumi";
import type { StackSource } from "../plan/find-stack";
import { findProject } from "../plan/stack-file";
import { stackInState, type StackIdentity } from "./find-report";

export type WantedStack =
  /** No stack is known by name. */
  | { readonly kind: "none" }
  /** It has no resources: it was never updated, or it was destroyed. */
  | { readonly kind: "empty"; readonly stack: Pick<StackIdentity, "name" | "project"> }
  | { readonly kind: "stack"; readonly stack: StackIdentity; readonly projectDirectory: string };

/** Identifies the stack by its state, or by the name of its file. Contacts no cluster. Throws STACK_FILE_UNUSABLE. */
export async function readStack(
  source: StackSource | undefined,
  { texts }: ParsedArguments,
  terminal: Terminal,
): Promise<WantedStack> {
  if (source === undefined) return { kind: "none" };
  const { name: project, directory: projectDirectory } = await findProject(
    source.path,
    systemFiles,
  );
  if (texts.has("stack-file")) {
    const name = /^Pulumi\.(.+)\.ya?ml$/.exec(basename(source.path))?.[1];
    if (name === undefined) return { kind: "none" };
    return {
      kind: "stack",
      stack: { name, project, clusterUids: [], reports: [] },
      projectDirectory,
    };
  }
  const stack = stackInState(await exportState(texts.get("stack"), terminal));
  if (stack !== undefined) return { kind: "stack", stack, projectDirectory };
  // The state would name it without its organization and project.
  return { kind: "empty", stack: { name: source.name.replace(/^.*\//, ""), project } };
}

async function exportState(stack: string | undefined, terminal: Terminal): Promise<unknown> {
  const args = ["stack", "export", "--non-interactive"];
  const { exitCode, stdout, stderr } = await runPulumi(
    stack === undefined ? args : [...args, "--stack", stack],
    terminal,
  );
  if (exitCode === 0) return parseJson(stdout);
  const path = stack === undefined ? "the selected stack" : `the stack ${stack}`;
  const problem = `pulumi stack export failed: ${stderr.trim() || "it timed out"}`;
  throw new UpgradeError("STACK_FILE_UNUSABLE", { values: { path, problem, cause: "pulumi" } });
}
