import type { StackExport } from "../../ports/stacks";
import { runChild } from "./run-child";

const deadlineMs = 60_000;
const maxReasonLength = 300;

interface ExportOptions {
  readonly directory: string;
  /** The whole environment, since it selects the backend and its credentials. */
  readonly variables: Readonly<Record<string, string>>;
}

/**
 * Runs `pulumi stack export`. A StackReference would not do: a failed or killed update leaves a stack's outputs as they
 * were (pulumi v3.259.0 pkg/resource/deploy/step_executor.go, executeRegisterResourceOutputs). The engine's
 * `readStackResourceOutputs` decrypts the other stack's secrets, and omits its pending operations.
 */
export async function exportStack(
  stack: string,
  { directory, variables }: ExportOptions,
): Promise<StackExport> {
  const { exitCode, stdout, stderr, notStarted } = await runChild(
    {
      path: "pulumi",
      arguments: ["stack", "export", `--stack=${stack}`, "--non-interactive"],
      environment: { ...variables, PULUMI_SKIP_UPDATE_CHECK: "true" },
      directory,
    },
    { deadlineMs, hasSecretOutput: true },
  );
  if (exitCode === 0) return { kind: "state", text: stdout };
  if (notStarted !== undefined) return { kind: "unreadable", reason: "pulumi is not on PATH" };
  const error = /^error: (.+)/m.exec(stderr)?.[1] ?? (stderr.trim() || "it did not finish");
  return {
    kind: "unreadable",
    reason: `pulumi stack export failed: ${error.slice(0, maxReasonLength)}`,
  };
}
