import { stripVTControlCharacters } from "node:util";

/** A command to paste (up to the end of its clause), a flag with its value, or a word; each with the spaces before it. */
const units =
  / *(?:(?:pulumi config|(?:pulumi|talosctl|kubectl|npx) (?=(?:[\w-]+ ){0,3}-)).*?(?:[.,;](?= )|$)|--[\w-]+ [^ ]+|[^ ]+)/g;

/** A command on a line of its own. Prose that starts with the name of a tool ends with punctuation. */
const commandLine = /^ +(?:pulumi|talosctl|kubectl|virtctl|npx) .*[^.:)]$/;

const widthOf = (text: string): number => stripVTControlCharacters(text).length;

/**
 * Breaks a line between words, so that each part fits if it can. Continuation lines start with `indent` spaces. Paths
 * and commands stay in one piece, so that they can be copied.
 */
export function wrapLine(line: string, columns: number, indent = 0): readonly string[] {
  if (widthOf(line) <= columns || commandLine.test(line)) return [line];
  const lines: string[] = [];
  let current = "";
  for (const [unit] of line.matchAll(units)) {
    if (current === "" || widthOf(current + unit) <= columns) current += unit;
    else {
      lines.push(current);
      current = " ".repeat(indent) + unit.trimStart();
    }
  }
  return [...lines, current];
}

/** Wraps each line and indents its continuation. Without a width, as in a pipe, lines are left intact for grep. */
export function wrapText(text: string, columns: number | undefined): string {
  if (columns === undefined) return text;
  return text
    .split("\n")
    .flatMap((line) => wrapLine(line, columns, line.search(/[^ ]|$/) + 2))
    .join("\n");
}
