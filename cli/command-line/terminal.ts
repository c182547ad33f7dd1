import { createInterface } from "node:readline/promises";
import type { CurrentStack } from "../../provider/errors/render";
import { redact, redactJson } from "../../provider/errors/redact";
import { forTerminal, withColour } from "./output";
import { type CommandProgress, noProgress } from "./progress";
import { wrapText } from "../../provider/errors/wrap";

/** The environment in which a command runs. */
export interface Terminal {
  /** Relative paths in flags are resolved against this directory. */
  readonly directory: string;
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** Width of the help text, in columns. */
  readonly columns: number;
  /** Widths at which output is wrapped; undefined for a stream that is not a terminal. */
  readonly widths: Readonly<Record<"stdout" | "stderr", number | undefined>>;
  readonly stdout: Paint;
  readonly stderr: Paint;
  /** Prompts for confirmation; undefined if the session is not interactive. */
  readonly confirm: ((question: string) => Promise<boolean>) | undefined;
  /** For output while the command is still running. */
  readonly progress: CommandProgress;
  /** Prints a line of JSON on stdout at once, for commands that stream. */
  readonly printJson: (value: unknown) => void;
  readonly target: CommandTarget;
}

/** The stack that one command works on, and that its advice names. `findStack` fills it in. */
export interface CommandTarget {
  stack?: CurrentStack;
}

/** Text styles. They do nothing if colours are disabled. */
export interface Paint {
  readonly strong: (text: string) => string;
  readonly faint: (text: string) => string;
  readonly good: (text: string) => string;
  readonly warn: (text: string) => string;
  readonly bad: (text: string) => string;
}

interface Stream {
  readonly isTTY?: boolean;
  readonly columns?: number;
}

interface HostEnvironment {
  readonly directory: string;
  readonly variables: Readonly<Record<string, string | undefined>>;
  readonly stdout: Stream;
  readonly stderr: Stream;
  /** Omitted if the session is not interactive. */
  readonly confirm?: Terminal["confirm"];
  /** Discards progress by default. */
  readonly progress?: CommandProgress;
  /** Receives streamed stdout; discards it by default. */
  readonly print?: (text: string) => void;
}

/** Wider lines are hard to read. */
const maxColumns = 100;

const plain: Paint = {
  strong: identity,
  faint: identity,
  good: identity,
  warn: identity,
  bad: identity,
};

const coloured: Paint = {
  strong: styled(1, 22),
  faint: styled(2, 22),
  good: styled(32, 39),
  warn: styled(33, 39),
  bad: styled(31, 39),
};

/** Enables colours for each stream that is a TTY, unless NO_COLOR is set or TERM is `dumb`. */
export function openTerminal(host: HostEnvironment): Terminal {
  const { directory, variables, stdout, stderr, confirm, progress = noProgress, print } = host;
  return {
    directory,
    variables,
    columns: Math.min(stdout.columns || maxColumns, maxColumns),
    widths: { stdout: stdout.columns || undefined, stderr: stderr.columns || undefined },
    stdout: paintFor(stdout, variables),
    stderr: paintFor(stderr, variables),
    confirm,
    progress,
    target: {},
    printJson: (value) => {
      print?.(forTerminal(`${JSON.stringify(redactJson(JSON.stringify(value)))}\n`));
    },
  };
}

/** A terminal without colours, like a pipe. */
export function plainTerminal(directory: string): Terminal {
  return openTerminal({ directory, variables: {}, stdout: {}, stderr: {} });
}

/** NO_COLOR counts when it is not empty (no-color.org). */
function paintFor({ isTTY = false }: Stream, variables: HostEnvironment["variables"]): Paint {
  const isDisabled = (variables["NO_COLOR"] ?? "") !== "" || variables["TERM"] === "dumb";
  return isTTY && !isDisabled ? coloured : plain;
}

/** `on` and `off` are SGR codes. */
function styled(on: number, off: number): (text: string) => string {
  return (text) => withColour(text, [on, off]);
}

function identity(text: string): string {
  return text;
}

/** Prompts for confirmation. Anything but yes, including end of input, means no. */
export async function promptYesNo(
  question: string,
  streams: {
    readonly input: NodeJS.ReadableStream;
    readonly output: NodeJS.WritableStream & Stream;
  },
): Promise<boolean> {
  const lines = createInterface(streams);
  try {
    const ended = new Promise<string>((resolve) => {
      lines.once("close", () => {
        resolve("");
      });
    });
    const answer = await Promise.race([
      lines.question(
        `${forTerminal(wrapText(redact(question), streams.output.columns || undefined))} [y/N] `,
      ),
      ended,
    ]);
    return /^\s*y(?:es)?\s*$/i.test(answer);
  } finally {
    lines.close();
  }
}
