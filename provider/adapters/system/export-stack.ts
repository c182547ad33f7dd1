import { type Fields, fieldsOf, listOf, parseJson } from "../../model/fields";
import type { StackExport, StackUpdate, StackUpdates } from "../../ports/stacks";
import { runChild } from "./run-child";

const maxReasonLength = 300;

interface ExportOptions {
  readonly directory: string;
  /** The whole environment, since it selects the backend and its credentials. */
  readonly variables: Readonly<Record<string, string>>;
  /** For each call of pulumi. Default: a minute. */
  readonly deadlineMs?: number;
}

/**
 * Runs `pulumi stack export`. A StackReference would not do: a failed or killed update leaves a stack's outputs as they
 * were (pulumi v3.259.0 pkg/resource/deploy/step_executor.go, executeRegisterResourceOutputs). The engine's
 * `readStackResourceOutputs` decrypts the other stack's secrets, and omits its pending operations.
 */
export function exportStack(stack: string, options: ExportOptions): Promise<StackExport> {
  return runStackCommand(["export"], stack, options);
}

/** A bucket backend reads one object for each update, one after another (pulumi v3.259.0 pkg/backend/diy/state.go, getHistory). */
const pageSize = 50;
/** More than a year of hourly updates. */
const maxPages = 200;

/** Runs `pulumi stack history`, page by page. Refreshes, and running or targeted updates, are left out. */
export async function readUpdates(
  stack: string,
  { since, ...options }: ExportOptions & { readonly since: number },
): Promise<StackUpdates> {
  const updates: StackUpdate[] = [];
  for (let page = 1; page <= maxPages; page += 1) {
    const paging = [`--page=${page}`, `--page-size=${pageSize}`];
    const result = await runStackCommand(["history", "--json", ...paging], stack, options);
    if (result.kind === "unreadable") return result;
    const entries = parseJson(result.text);
    if (!Array.isArray(entries))
      return { kind: "unreadable", reason: "pulumi stack history printed no JSON" };
    updates.push(...listOf(entries).flatMap(parseUpdate));
    if (entries.length < pageSize || (updates.at(-1)?.startedAt ?? Infinity) < since) break;
  }
  return { kind: "updates", updates };
}

/**
 * With these, an update may have skipped the cluster. The history has their names, but not their values (pulumi
 * v3.259.0 pkg/cmd/pulumi/metadata/metadata.go, addPulumiCLIMetadataToEnvironment).
 */
const targetingFlags = ["pulumi.flag.target", "pulumi.flag.target-replace", "pulumi.flag.exclude"];

/** pulumi v3.259.0 pkg/cmd/pulumi/stack/stack_history.go, updateInfoJSON. */
function parseUpdate({ kind, result, startTime, endTime, environment }: Fields): StackUpdate[] {
  if (targetingFlags.some((flag) => flag in fieldsOf(environment))) return [];
  const [startedAt, endedAt] = [Date.parse(String(startTime)), Date.parse(String(endTime))];
  if (kind !== "update" || result === "in-progress" || Number.isNaN(startedAt + endedAt)) return [];
  return [{ startedAt, endedAt, hasSucceeded: result === "succeeded" }];
}

async function runStackCommand(
  words: readonly [string, ...string[]],
  stack: string,
  { directory, variables, deadlineMs = 60_000 }: ExportOptions,
): Promise<StackExport> {
  const { exitCode, stdout, stderr, notStarted, timedOut } = await runChild(
    {
      path: "pulumi",
      arguments: ["stack", ...words, `--stack=${stack}`, "--non-interactive"],
      environment: { ...variables, PULUMI_SKIP_UPDATE_CHECK: "true" },
      directory,
    },
    { deadlineMs, hasSecretOutput: true },
  );
  if (exitCode === 0) return { kind: "state", text: stdout };
  if (notStarted !== undefined) return { kind: "unreadable", reason: "pulumi is not on PATH" };
  if (timedOut) {
    const reason = `pulumi stack ${words[0]} did not finish within ${deadlineMs / 1000} s: check the connection to the backend`;
    return { kind: "unreadable", reason };
  }
  const error = /^error: (.+)/m.exec(stderr)?.[1] ?? (stderr.trim() || "it did not finish");
  return {
    kind: "unreadable",
    reason: `pulumi stack ${words[0]} failed: ${error.slice(0, maxReasonLength)}`,
  };
}
