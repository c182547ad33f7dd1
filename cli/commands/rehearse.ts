import type { ValidationError } from "../../provider/inputs/validation-error";
import { systemFiles } from "../../provider/adapters/system/files";
import type { Command, ParsedArguments, PreparedCommand } from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { argumentFlags } from "../plan/flag-arguments";
import { stackFlags } from "../plan/stack-flags";
import { rehearsalFailureAsJson } from "../rehearse/rehearsal-json";
import type { RehearsalOptions } from "../rehearse/run-rehearsal";

const defaultPage = "upgrade-rehearsal.html";
const maxRuns = 10_000;

/** Runs the preflight checks, then simulates the upgrade on a copy of the cluster. */
export const rehearseCommand: Command = {
  name: "rehearse",
  summary: "check and simulate an upgrade: readiness, duration and downtime",
  flags: {
    ...stackFlags,
    ...argumentFlags,
    page: {
      kind: "text",
      value: "file",
      description: `path of the HTML page; default: ${defaultPage}`,
    },
    runs: {
      kind: "text",
      value: "number",
      description:
        "number of simulation runs; default: one fault-free and one per failure scenario",
    },
    save: {
      kind: "text",
      value: "file",
      description: "save the cluster to this file, without secrets",
    },
    anonymous: { kind: "switch", description: "with --save: replace all names" },
    from: {
      kind: "text",
      value: "file",
      description: "simulate a saved cluster, offline and without preflight checks",
    },
    json: { kind: "switch", description: "print JSON on one line" },
  },
  examples: [
    [
      "rehearse --stack production",
      "the upgrade that pulumi up would run; also sends a test message to each webhook",
    ],
    ["rehearse --runs 200", "a range of durations, and each failure on more nodes"],
    ["rehearse --save cluster.json --anonymous", "a file to attach to a bug report"],
    ["rehearse --from cluster.json", "without access to the cluster"],
  ],
  exitCodes: "0 if ready, 2 if ready with warnings, 1 if blocked or the command failed.",
  prepare,
  failureAsJson: rehearsalFailureAsJson,
};

async function prepare(given: ParsedArguments, terminal: Terminal): Promise<PreparedCommand> {
  const { texts, switches } = given;
  const errors = validateRuns(texts);
  if (errors.length > 0) return { kind: "invalid", validationErrors: errors };
  const runs = texts.get("runs");
  const options: RehearsalOptions = {
    runs: runs === undefined ? undefined : Number(runs),
    page: texts.get("page") ?? defaultPage,
    save: texts.get("save"),
    anonymous: switches.has("anonymous"),
    json: switches.has("json"),
    terminal,
  };
  // Loaded on demand, so that the other commands start without the simulator and the schema of all arguments.
  const { rehearseCluster, rehearseFile } = await import("../rehearse/run-rehearsal.js");
  const from = texts.get("from");
  if (from !== undefined) return { kind: "ready", run: () => rehearseFile(from, options) };
  const { readRequest } = await import("../plan/plan-request.js");
  const read = await readRequest(given, { ...terminal, files: systemFiles, isStackWanted: true });
  if (read.kind === "invalid") return read;
  return { kind: "ready", run: () => rehearseCluster(read, options) };
}

function validateRuns(texts: ParsedArguments["texts"]): readonly ValidationError[] {
  if (!texts.has("runs")) return [];
  const runs = Number(texts.get("runs"));
  if (Number.isInteger(runs) && runs >= 1 && runs <= maxRuns) return [];
  return [{ property: "--runs", reason: `must be a whole number from 1 to ${maxRuns}` }];
}
