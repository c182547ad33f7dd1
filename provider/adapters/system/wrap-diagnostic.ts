import { wrapLine } from "../../errors/wrap";
import { providerScript } from "./engine";
import { liveTableWidth } from "./terminal";

/** Pulumi indents every line of a diagnostic. */
const indent = 4;

/** As long as the longest of Pulumi's usual prefixes. */
const prefix = "warning:_";

interface DiagnosticLayout {
  /** Undefined leaves the lines intact, as a log needs them. Default: `widthUnderPulumi`. */
  readonly width?: number | undefined;
  /** For a check failure, whose prefix fills most of a row. */
  readonly startsOnOwnLine?: boolean;
  /** False for information, which Pulumi prints without a severity. */
  readonly hasPrefix?: boolean;
}

/** The width of the terminal, if this process is a provider and Pulumi draws its table there. */
export function widthUnderPulumi(): number | undefined {
  return providerScript() === undefined ? undefined : liveTableWidth();
}

/**
 * Breaks the prose of a diagnostic between words, because Pulumi leaves that to the terminal. Indented lines are
 * commands or rows of a table, and stay intact. Redact the text first: a line break can split a secret.
 */
export function wrapDiagnostic(
  text: string,
  { width = widthUnderPulumi(), startsOnOwnLine = false, hasPrefix = true }: DiagnosticLayout = {},
): string {
  if (width === undefined) return text;
  const wrap = (lines: string): string =>
    lines
      .split("\n")
      .flatMap((line) => (line.startsWith(" ") ? line : wrapLine(line, width - indent)))
      .join("\n");
  if (startsOnOwnLine) return `\n${wrap(text)}`;
  return hasPrefix ? wrap(prefix + text).slice(prefix.length) : wrap(text);
}
