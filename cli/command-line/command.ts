import type { ValidationError } from "../../provider/inputs/validation-error";
import type { Terminal } from "./terminal";

/** 0: nothing to do. 2: something is pending. 1: refused, or an error. */
type ExitCode = 0 | 1 | 2;

/** The output and exit code of a command. Each text is empty or ends with a newline. */
export interface CommandResult {
  readonly exitCode: ExitCode;
  readonly stdout: string;
  readonly stderr: string;
  /** The content of a file, in place of `stdout`. It is never redacted, and a pipe gets it unchanged. */
  readonly bytes?: Uint8Array;
}

/** A `switch` takes no value, a `text` flag takes one, and a `list` flag can be repeated. */
export interface Flag {
  readonly kind: "switch" | "text" | "list";
  /** Help text: one clause, without a full stop. */
  readonly description: string;
  /** What the help calls its value, such as `file`. Default: the flag's name. */
  readonly value?: string;
  /** Values for shell completion. The command validates the flag itself. */
  readonly choices?: readonly string[];
}

/** The positional argument of a command. */
export interface Positional {
  readonly name: string;
  readonly description: string;
  readonly isOptional?: boolean;
  /** The accepted values; omitted for a free-form argument, such as a file name. */
  readonly choices?: readonly string[];
}

/** The parsed arguments of a command, keyed by flag name without dashes. */
export interface ParsedArguments {
  readonly texts: ReadonlyMap<string, string>;
  /** Values can also be comma-separated: `--allow a,b` equals `--allow a --allow b`. */
  readonly lists: ReadonlyMap<string, readonly string[]>;
  readonly switches: ReadonlySet<string>;
  readonly positional: string | undefined;
}

interface ReadyCommand {
  readonly kind: "ready";
  readonly run: () => Promise<CommandResult>;
}

/** The result of validating a command's arguments. */
export type PreparedCommand =
  | ReadyCommand
  /** All validation errors. Each property is a flag, with its dashes. */
  | { readonly kind: "invalid"; readonly validationErrors: readonly ValidationError[] };

/** An error in `--json` output. */
export interface Failure {
  readonly code: string;
  readonly message: string;
}

/** A command definition, from which help, completion and flag parsing are derived. */
export interface Command {
  readonly name: string;
  /** Help text: one clause, without a full stop. */
  readonly summary: string;
  /** The heading under which `--help` lists it. */
  readonly group?: string;
  readonly positional?: Positional;
  readonly flags: Readonly<Record<string, Flag>>;
  /** Groups of flags, of each of which at most one may be given. */
  readonly exclusive?: readonly (readonly string[])[];
  /** Command lines, without the executable's name, and their descriptions. */
  readonly examples: readonly (readonly [line: string, description: string])[];
  /** Help text, as `0 if …, 1 if ….` By default, 2 means that something is pending. */
  readonly exitCodes?: string;
  /** Its stdout is a script to paste, so it is not redacted. The command itself rejects secrets in its flags. */
  readonly printsScript?: boolean;
  readonly prepare: (given: ParsedArguments, terminal: Terminal) => Promise<PreparedCommand>;
  /** The `--json` output of a failed command, which has the same shape as that of a successful one. */
  readonly failureAsJson?: (failure: Failure) => unknown;
  /** The `--markdown` output of a failed command. */
  readonly failureAsMarkdown?: (message: string, given: ParsedArguments) => string;
}
