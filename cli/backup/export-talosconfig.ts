import { systemClock } from "../../provider/adapters/system/clock";
import { systemFiles } from "../../provider/adapters/system/files";
import { UpgradeError } from "../../provider/errors/upgrade-error";
import { resolvePath } from "../../provider/model/home-directory";
import type { Request } from "../../provider/model/request";
import type {
  Command,
  CommandResult,
  ParsedArguments,
  PreparedCommand,
} from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { talosFlags, withoutArguments } from "../lease";
import { outputFlag, validateOutput } from "./output-file";

/** Gives talosctl the credentials that a stack keeps as a secret. */
export const exportTalosconfigCommand: Command = {
  name: "export-talosconfig",
  summary: "write the stack's talosconfig to a file, for talosctl",
  flags: {
    ...talosFlags,
    output: outputFlag,
    "ca-fingerprint": {
      kind: "text",
      value: "sha256",
      description: "fail unless its certificate authority has this fingerprint",
    },
  },
  examples: [["export-talosconfig --stack prod --output ~/.talos/prod", "outside the repository"]],
  exitCodes: "0 if the file was written, 1 if not.",
  prepare,
};

async function prepare(given: ParsedArguments, terminal: Terminal): Promise<PreparedCommand> {
  // Imported lazily to keep startup fast.
  const { readRequest } = await import("../plan/plan-request.js");
  const read = await readRequest(given, { ...terminal, files: systemFiles, ...withoutArguments() });
  const validationErrors = validateOutput(given, terminal.directory);
  const output = given.texts.get("output") ?? "";
  if (output === "") validationErrors.push({ property: "--output", reason: "is required" });
  const expected = given.texts.get("ca-fingerprint")?.toLowerCase();
  if (expected !== undefined && !/^[0-9a-f]{64}$/.test(expected))
    validationErrors.push({
      property: "--ca-fingerprint",
      reason: "must be 64 hexadecimal digits",
    });
  if (read.kind === "invalid") validationErrors.push(...read.validationErrors);
  if (read.kind === "invalid" || validationErrors.length > 0)
    return { kind: "invalid", validationErrors };
  const path = resolvePath(terminal.directory, output);
  return { kind: "ready", run: () => execute(read.request, path, expected) };
}

async function execute(
  request: Request,
  path: string,
  expected: string | undefined,
): Promise<CommandResult> {
  const { readTalosconfig } = await import("../../provider/lifecycle/connect/read-access.js");
  const { authorityOf } = await import("../../provider/adapters/talos/credentials.js");
  const { onlyContext } = await import("../init/only-context.js");
  const { text, access } = await readTalosconfig(request, {
    files: systemFiles,
    clock: systemClock,
  });
  const { context } = access;
  const found = authorityOf(access);
  if (expected !== undefined && found !== expected)
    throw new UpgradeError("TALOSCONFIG_FOREIGN", { values: { context, found, expected } });
  // The other contexts are not verified, so talosctl must not be able to select one.
  await systemFiles.writeText(path, onlyContext(text, context), 0o600);
  return { exitCode: 0, stdout: "", stderr: "" };
}
