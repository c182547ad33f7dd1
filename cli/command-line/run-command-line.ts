import { shellCommand } from "../../provider/errors/shell-commands";
import { describeCrash } from "../../provider/errors/crash";
import {
  hasCommands,
  joinMessages,
  mapText,
  type Message,
  msg,
  redactMessage,
} from "../../provider/errors/message";
import { type CurrentStack, render } from "../../provider/errors/render";
import { renderScreen } from "../../provider/errors/screen";
import { ownVersion } from "../../provider/adapters/system/environment";
import { systemClock } from "../../provider/adapters/system/clock";
import { explain } from "../../provider/errors/catalogue";
import { messageOf } from "../../provider/errors/message-of";
import { redact, redactJson, rememberSecrets } from "../../provider/errors/redact";
import {
  adviceOf,
  UpgradeError,
  withoutChanges,
  withValues,
} from "../../provider/errors/upgrade-error";
import { invalidInputsError, type ValidationError } from "../../provider/inputs/validation-error";
import { indentContinuation } from "../../provider/model/text";
import { FileError } from "../../provider/ports/file-error";
import { promptYesNo, openTerminal, type Terminal } from "./terminal";
import type { CommandResult, Command, ParsedArguments } from "./command";
import { forTerminal } from "./output";
import { wrapText } from "../../provider/errors/wrap";
import { logProgress, terminalProgress } from "./progress";
import { parseCommandLine, type Program } from "./parse-command-line";
import { invocation } from "./usage";

/** Runs the command in `process.argv` and exits with its code. */
export async function runCommandLine(commands: readonly Command[]): Promise<void> {
  const { stdin, stdout, stderr } = process;
  // Prompts go to stderr, so that stdout can be redirected.
  const isInteractive = stdin.isTTY && stderr.isTTY;
  // Without a listener, a closed pipe would crash the command.
  stderr.on("error", () => undefined);
  stdout.on("error", () => undefined);
  const progress =
    stderr.isTTY && process.env["TERM"] !== "dumb"
      ? terminalProgress(stderr)
      : logProgress(stderr, () => systemClock.now());
  const terminal = openTerminal({
    directory: process.cwd(),
    variables: process.env,
    stdout,
    stderr,
    progress,
    print: (text) => {
      // The pipe is closed, as after `| head -1`.
      stdout.write(text, (error) => {
        if (error) process.exit(0);
      });
    },
    ...(isInteractive && {
      confirm: (question: string) => promptYesNo(question, { input: stdin, output: stderr }),
    }),
  });
  // Deadline timers are unref'd. Without this one, a command that hangs would exit with 0 before its deadline.
  setInterval(() => undefined, 60_000);
  // Node would print the unredacted error with its chain of causes.
  const crash = new Promise<CommandResult>((resolve) => {
    process.on("uncaughtException", (error) => {
      resolve(forOutput(errorResult(error, terminal), terminal));
    });
  });
  const args = process.argv.slice(2);
  const result = await Promise.race([
    executeCommandLine(args, { commands, version: ownVersion() }, terminal),
    crash,
  ]);
  progress.end();
  await Promise.all([write(stdout, result.bytes ?? result.stdout), write(stderr, result.stderr)]);
  // Cluster clients leave timers behind, which would delay the exit by seconds.
  process.exit(result.exitCode);
}

/** Resolves when the text is written or the pipe is closed, as with `| head`. */
function write(stream: NodeJS.WriteStream, text: string | Uint8Array): Promise<void> {
  return new Promise((resolve) => {
    stream.once("error", () => {
      resolve();
    });
    stream.write(text, () => {
      resolve();
    });
  });
}

/**
 * Parses and runs a command line. Returns its output with secrets redacted and untrusted control characters
 * escaped. Never throws.
 */
export async function executeCommandLine(
  args: readonly string[],
  program: Omit<Program, "columns">,
  terminal: Terminal,
): Promise<CommandResult> {
  const result = await dispatch(args, program, { ...terminal, target: {} });
  return forOutput(result, terminal);
}

function forOutput(
  { exitCode, stdout, stderr, bytes }: CommandResult,
  { widths }: Terminal,
): CommandResult {
  const escaped = {
    exitCode,
    stdout: forTerminal(stdout),
    stderr: forTerminal(wrapText(stderr, widths.stderr)),
  };
  if (bytes === undefined) return escaped;
  if (widths.stdout === undefined) return { ...escaped, bytes };
  return { ...escaped, stdout: forTerminal(Buffer.from(bytes).toString()) };
}

async function dispatch(
  args: readonly string[],
  program: Omit<Program, "columns">,
  terminal: Terminal,
): Promise<CommandResult> {
  rememberSecrets(JSON.stringify(args));
  const parsed = parseCommandLine(args, {
    ...program,
    columns: terminal.widths.stdout === undefined ? 80 : terminal.columns,
  });
  if (parsed.kind === "text") return { exitCode: 0, stdout: parsed.text, stderr: "" };
  if (parsed.kind === "invalid") {
    const { command, problem } = parsed;
    const error = commandLineError([msg`${problem}.`], command);
    if (command === undefined) return errorResult(error, terminal);
    const line = { command, given: outputSwitches(args, command) };
    return formatResult(failureResult(error, line, terminal), line, terminal);
  }
  const name = parsed.given.texts.get("stack");
  if (name !== undefined) terminal.target.stack = { name };
  return formatResult(await run(parsed, terminal), parsed, terminal);
}

interface CommandCall {
  readonly command: Command;
  readonly given: ParsedArguments;
}

/** A script that requested JSON or Markdown gets it even for a command line that cannot be parsed. */
function outputSwitches(args: readonly string[], { flags }: Command): ParsedArguments {
  const switches = ["json", "markdown"].filter(
    (name) => name in flags && args.includes(`--${name}`),
  );
  return { texts: new Map(), lists: new Map(), switches: new Set(switches), positional: undefined };
}

function formatResult(
  { exitCode, stdout, stderr, bytes }: CommandResult,
  { command, given: { switches } }: CommandCall,
  terminal: Terminal,
): CommandResult {
  if (bytes) return { exitCode, stdout, stderr: redact(stderr), bytes };
  const isJson = switches.has("json") && stdout !== "";
  // These formats redact each value. Wrapping or redacting the whole text could remove a closing delimiter.
  const isEscaped = !isJson && (switches.has("markdown") || switches.has("prometheus"));
  if (command.printsScript === true || isEscaped)
    return { exitCode, stdout, stderr: redact(stderr) };
  const text = isJson
    ? `${JSON.stringify(redactJson(stdout))}\n`
    : wrapText(redact(stdout), terminal.widths.stdout);
  return { exitCode, stdout: text, stderr: redact(stderr) };
}

async function run(call: CommandCall, terminal: Terminal): Promise<CommandResult> {
  try {
    const prepared = await call.command.prepare(call.given, terminal);
    if (prepared.kind === "invalid") throw usageError(prepared.validationErrors, call.command);
    return await prepared.run();
  } catch (error) {
    return failureResult(error, call, terminal);
  }
}

function failureResult(
  error: unknown,
  { command, given }: CommandCall,
  terminal: Terminal,
): CommandResult {
  const result = errorResult(error, terminal);
  if (!given.switches.has("json")) {
    if (command.failureAsMarkdown === undefined || !given.switches.has("markdown")) return result;
    // "Changed so far: nothing" is about this command, but would be read as a fact about the upgrade.
    const message = render(withoutChanges(toUpgradeError(error)), terminal.target.stack);
    return { ...result, stdout: command.failureAsMarkdown(message, given) };
  }
  if (command.failureAsJson === undefined) return result;
  const json = command.failureAsJson(failureOf(toUpgradeError(error), terminal.target.stack));
  return { ...result, stdout: `${JSON.stringify(json)}\n` };
}

function errorResult(error: unknown, { stderr, target }: Terminal): CommandResult {
  const text = renderScreen(
    describeForCommand(withIndentedValues(toUpgradeError(error))),
    target.stack,
  );
  const [title = "", ...rest] = text.split("\n");
  return { exitCode: 1, stdout: "", stderr: `${[stderr.bad(title), ...rest].join("\n")}\n` };
}

/** "Changed so far: nothing" would be read as a fact about an upgrade that the command cannot see. */
function describeForCommand(error: UpgradeError): Message {
  if (error.code !== "CLUSTER_UNREACHABLE" || error.changed.length > 0) return error.text;
  return withoutChanges(error.withCondition("unknown, it cannot be read"));
}

/** A line of a quoted text must not look like one of ours. */
function withIndentedValues(error: UpgradeError): UpgradeError {
  const values = { ...error.values };
  for (const [name, value] of Object.entries(values)) {
    // Redacted first: a secret of several lines is not recognized once it is indented.
    if (typeof value === "string" || hasCommands(value))
      values[name] = mapText(redactMessage(value), indentContinuation);
  }
  return withValues(error, values);
}

function usageError(validationErrors: readonly ValidationError[], command: Command): UpgradeError {
  if (validationErrors.every(({ isStackSetting }) => isStackSetting))
    return invalidInputsError(validationErrors);
  return commandLineError(
    validationErrors.map(({ property, reason }) => msg`${property} ${reason}`),
    command,
  );
}

function commandLineError(
  problems: readonly Message[],
  command: Command | undefined,
): UpgradeError {
  const list = joinMessages(
    problems.map((problem) => msg`  ${problem}`),
    "\n",
  );
  const words = [invocation, ...(command === undefined ? [] : [command.name]), "--help"];
  const help = shellCommand`${words.join(" ")}`;
  return new UpgradeError("COMMAND_LINE_WRONG", { values: { list, help } });
}

export function toUpgradeError(error: unknown): UpgradeError {
  if (error instanceof UpgradeError) return error;
  const reason = messageOf(error);
  if (error instanceof FileError)
    return new UpgradeError("COMMAND_FILE_UNUSABLE", {
      values: { reason, cause: error.code },
      cause: error,
    });
  const crash = new UpgradeError("COMMAND_BROKE", { values: { reason }, cause: error });
  return crash.withAdvice(describeCrash(crash, ownVersion()));
}

function failureOf(
  { code, values }: UpgradeError,
  stack: CurrentStack | undefined,
): { code: string; message: string } {
  const { title, why } = explain(code, values);
  const message = [title, render(why, stack).trim(), render(adviceOf(code, values), stack)].join(
    " ",
  );
  return { code, message: message.replace(/\s*\n\s*/g, "; ") };
}
