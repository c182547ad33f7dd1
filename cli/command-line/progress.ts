import { redact } from "../../provider/errors/redact";
import { indentContinuation } from "../../provider/model/text";
import { forTerminal } from "./output";
import { wrapText } from "./wrap";

/** What a command says on stderr while it is still at work. */
export interface CommandProgress {
  /** A line that stays. */
  readonly line: (text: string) => void;
  /** What goes on. */
  readonly status: (text: string) => void;
  /** Lines that take the place of those before them. */
  readonly table: (lines: readonly string[]) => void;
  /** The room for a table; absent where it is unlimited. */
  readonly size?: () => { readonly columns: number; readonly rows: number };
  /** Leaves nothing but lines. */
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

/** Tells nothing. */
export const noProgress: CommandProgress = {
  line: () => undefined,
  status: () => undefined,
  table: () => undefined,
  end: () => undefined,
};

/** On a terminal: what goes on stands in one line, which changes. */
export function terminalProgress(stream: Stream): CommandProgress {
  let isShown = false;
  let drawn = 0;
  const clear = (): void => {
    if (isShown) stream.write(clearLine);
    isShown = false;
  };
  // Filling the last column or row would scroll.
  const size = () => ({ columns: (stream.columns || 80) - 1, rows: (stream.rows || 24) - 1 });
  // A line that is broken cannot be cleared.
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
      // What has left the screen cannot be drawn again.
      const shown = lines.slice(0, size().rows);
      const back = drawn === 0 ? "" : `\u001B[${String(drawn)}A`;
      stream.write(`${back}\u001B[J${shown.map((line) => `${fit(line)}\n`).join("")}`);
      drawn = shown.length;
    },
    size,
    end: clear,
  };
}

/** In a file or a log, where each line stays. */
export function logProgress(stream: Stream, now: () => number): CommandProgress {
  let last = now();
  let told: readonly string[] = [];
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
      const news = lines.filter((line) => line !== "" && !told.includes(line));
      told = lines;
      stream.write(news.map((line) => `${safeRow(line)}\n`).join(""));
    },
    end: () => undefined,
  };
}
