import { createInterface } from "node:readline/promises";
import { redact, redactJson } from "../../provider/errors/redact";
import { forTerminal, withColour } from "./output";
import { type CommandProgress, noProgress } from "./progress";
import { wrapText } from "./wrap";

/** Where a command is run. */
export interface Terminal {
  /** Relative paths of flags count from here. */
  readonly directory: string;
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** Width for help, in letters. */
  readonly columns: number;
  /** Widths at which output is wrapped; undefined for a stream that is not a terminal. */
  readonly widths: Readonly<Record<"stdout" | "stderr", number | undefined>>;
  readonly stdout: Paint;
  readonly stderr: Paint;
  /** Asks for yes or no; undefined where no person is at the terminal. */
  readonly confirm: ((question: string) => Promise<boolean>) | undefined;
  /** For what must not wait for the answer. */
  readonly progress: CommandProgress;
  /** Prints a line of JSON on stdout at once, for commands that stream. */
  readonly printJson: (value: unknown) => void;
}

/** Gives a text a colour, where there are colours. */
export interface Paint {
  readonly strong: (text: string) => string;
  readonly faint: (text: string) => string;
  readonly good: (text: string) => string;
  readonly doubtful: (text: string) => string;
  readonly bad: (text: string) => string;
}

/** What a stream tells of itself. */
interface Stream {
  readonly isTTY?: boolean;
  readonly columns?: number;
}

interface HostEnvironment {
  readonly directory: string;
  readonly variables: Readonly<Record<string, string | undefined>>;
  readonly stdout: Stream;
  readonly stderr: Stream;
  /** Where a person answers; nowhere by default. */
  readonly confirm?: Terminal["confirm"];
  /** Tells nothing by default. */
  readonly progress?: CommandProgress;
  /** Receives streamed stdout; discards it by default. */
  readonly print?: (text: string) => void;
}

/** Wider lines are hard to read. */
const widest = 100;

const plain: Paint = {
  strong: same,
  faint: same,
  good: same,
  doubtful: same,
  bad: same,
};

const coloured: Paint = {
  strong: styled(1, 22),
  faint: styled(2, 22),
  good: styled(32, 39),
  doubtful: styled(33, 39),
  bad: styled(31, 39),
};

/** The terminal of a process: coloured where a stream is one and neither NO_COLOR nor a dumb terminal forbids it. */
export function openTerminal(host: HostEnvironment): Terminal {
  const { directory, variables, stdout, stderr, confirm, progress = noProgress, print } = host;
  return {
    directory,
    variables,
    columns: Math.min(stdout.columns || widest, widest),
    widths: { stdout: stdout.columns || undefined, stderr: stderr.columns || undefined },
    stdout: paintFor(stdout, variables),
    stderr: paintFor(stderr, variables),
    confirm,
    progress,
    printJson: (value) => {
      print?.(forTerminal(`${JSON.stringify(redactJson(JSON.stringify(value)))}\n`));
    },
  };
}

/** A terminal without colours, as a pipe is. */
export function plainTerminal(directory: string): Terminal {
  return openTerminal({ directory, variables: {}, stdout: {}, stderr: {} });
}

/** NO_COLOR counts when it is not empty (no-color.org). */
function paintFor({ isTTY = false }: Stream, variables: HostEnvironment["variables"]): Paint {
  const isForbidden = (variables["NO_COLOR"] ?? "") !== "" || variables["TERM"] === "dumb";
  return isTTY && !isForbidden ? coloured : plain;
}

/** By the SGR codes that switch a style on and off. */
function styled(on: number, off: number): (text: string) => string {
  return (text) => withColour(text, [on, off]);
}

function same(text: string): string {
  return text;
}

/** Asks for yes or no; whatever is not a yes, the end of the input too, is a no. */
export async function askPerson(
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
