import { basename, join } from "node:path";
import { UpgradeError } from "../../provider/errors/upgrade-error";
import { parseJson } from "../../provider/model/fields";
import { resolvePath } from "../../provider/model/home-directory";
import { systemFiles } from "../../provider/system/files";
import { runChild } from "../../provider/system/run-child";
import type { Given } from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { findProject } from "../plan/stack-file";
import { stackInState, type StackIdentity } from "./find-report";

export type WantedStack =
  /** No stack was named or selected. */
  | { readonly kind: "none" }
  /** It has no resources: it was never updated, or it was destroyed. */
  | { readonly kind: "empty" }
  | { readonly kind: "stack"; readonly stack: StackIdentity; readonly projectDirectory: string };

/** The stack whose report is wanted. Contacts no cluster. Throws STACK_FILE_UNUSABLE. */
export async function readStack({ texts }: Given, terminal: Terminal): Promise<WantedStack> {
  const file = texts.get("stack-file");
  if (file !== undefined) {
    const name = /^Pulumi\.(.+)\.ya?ml$/.exec(basename(file))?.[1];
    if (name === undefined) return { kind: "none" };
    const project = await findProject(resolvePath(terminal.directory, file), systemFiles);
    const stack = { name, project: project.name, clusterUids: [], reports: [] };
    return { kind: "stack", stack, projectDirectory: project.directory };
  }
  const name = texts.get("stack");
  if (name === undefined && texts.has("directory")) return { kind: "none" };
  const project = await findProject(join(terminal.directory, "Pulumi.yaml"), systemFiles).catch(
    () => undefined,
  );
  if (name === undefined && project === undefined) return { kind: "none" };
  const stack = stackInState(await exportState(name, terminal));
  if (stack === undefined) return { kind: "empty" };
  return { kind: "stack", stack, projectDirectory: project?.directory ?? terminal.directory };
}

async function exportState(
  stack: string | undefined,
  { directory, variables }: Terminal,
): Promise<unknown> {
  const set = Object.entries(variables).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, value] as const],
  );
  const { exitCode, stdout, stderr, notStarted } = await runChild(
    {
      path: "pulumi",
      arguments: [
        "stack",
        "export",
        "--non-interactive",
        ...(stack === undefined ? [] : ["--stack", stack]),
      ],
      environment: { ...Object.fromEntries(set), PULUMI_SKIP_UPDATE_CHECK: "true" },
      directory,
    },
    { deadlineMs: 60_000, hasSecretOutput: true },
  );
  if (exitCode === 0) return parseJson(stdout);
  const path = stack === undefined ? "the selected stack" : `the stack ${stack}`;
  const reason = notStarted === undefined ? stderr.trim() || "it timed out" : "it is not on PATH";
  const problem = `pulumi stack export failed: ${reason}`;
  throw new UpgradeError("STACK_FILE_UNUSABLE", { values: { path, problem } });
}
