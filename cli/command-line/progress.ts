import { redact } from "../../provider/errors/redact";
import { indentContinuation } from "../../provider/model/text";
import { forTerminal } from "./output";
import { wrapText } from "../../provider/errors/wrap";

/** Progress output on stderr while a command runs. */
export interface CommandProgress {
  /** Prints a permanent line. */
  readonly line: (text: string) => void;
  /** Shows the current activity. */
  readonly status: (text: string) => void;
  /** Replaces the previous table. */
  readonly table: (lines: readonly string[]) => void;
  /** The space available for a table; absent if it is unlimited. */
  readonly size?: () => { readonly columns: number; readonly rows: number };
  /** Clears the status line. */
  readonly end: () => void;
}

interface Stream {
  readonly columns?: number;
  readonly rows?: number;
  readonly write: (text: string) => unknown;
}

/** In a log, progress is written at most this often, in milliseconds. Steps that end sooner are left out. */
const quietMs = 60_000;

const clearLine = "\r\u001B[K";

const safe = (text: string): string => forTerminal(indentContinuation(redact(text)));

/** A row is redrawn by counting lines, so it must not contain a newline. */
const safeRow = (text: string): string => forTerminal(redact(text), { multiline: false });

export const noProgress: CommandProgress = {
  line: () => undefined,
  status: () => undefined,
  table: () => undefined,
  end: () => undefined,
};

/** Progress for a terminal, where the status line is updated in place. */
export function terminalProgress(stream: Stream): CommandProgress {
  let isShown = false;
  let drawn = 0;
  const clear = (): void => {
    if (isShown) stream.write(clearLine);
    isShown = false;
  };
  // Filling the last column or row would scroll.
  const size = () => ({ columns: (stream.columns || 80) - 1, rows: (stream.rows || 24) - 1 });
  // A wrapped line cannot be cleared.
  const fit = (text: string): string => safeRow(text).slice(0, size().columns);
  return {
    line: (text) => {
      clear();
      stream.write(`${wrapText(safe(text), stream.columns || undefined)}\n`);
    },
    status: (text) => {
      clear();
      stream.write(fit(text));
      isShown = true;
    },
    table: (lines) => {
      clear();
      // Rows that scroll off the screen cannot be redrawn.
      const shown = lines.slice(0, size().rows);
      const back = drawn === 0 ? "" : `\u001B[${String(drawn)}A`;
      stream.write(`${back}\u001B[J${shown.map((line) => `${fit(line)}\n`).join("")}`);
      drawn = shown.length;
    },
    size,
    end: clear,
  };
}

/** Append-only progress for a file or a CI log. */
export function logProgress(stream: Stream, now: () => number): CommandProgress {
  let last = now();
  let previous: readonly string[] = [];
  return {
    line: (text) => {
      stream.write(`${safe(text)}\n`);
    },
    status: (text) => {
      if (now() - last < quietMs) return;
      last = now();
      stream.write(`${safe(text)}\n`);
    },
    table: (lines) => {
      const changed = lines.filter((line) => line !== "" && !previous.includes(line));
      previous = lines;
      stream.write(changed.map((line) => `${safeRow(line)}\n`).join(""));
    },
    end: () => undefined,
  };
}
