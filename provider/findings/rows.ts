import type { Message } from "../errors/message";
import { renderScreen } from "../errors/screen";
import type { Plan } from "../model/plan";
import { minorOf } from "../model/version";

/** What a screen may take besides its commands and the rows of nodes. A minor has more to decide. */
export function screenRows({ hops }: Pick<Plan, "hops">): number {
  return hops.some(({ from, to }) => minorOf(from) !== minorOf(to)) ? 55 : 40;
}

/** What a screen may grow by for each code that blocks. */
export const rowsPerBlocker = 5;

/** What is left of a terminal's 100 columns after Pulumi's indentation. */
export const screenColumns = 96;

/** The layout indents a command, which is one row however long it is. */
const commandLine = /^ {2}(?:pulumi|talosctl|kubectl|virtctl|npx) /;

/** How many rows the text takes if it is wrapped between words. Commands do not count. */
export function countRows(message: Message): number {
  return renderScreen(message, undefined)
    .split("\n")
    .filter((line) => !commandLine.test(line))
    .reduce((rows, line) => rows + rowsOfLine(line), 0);
}

function rowsOfLine(line: string): number {
  let rows = 1;
  let column = -1;
  for (const { length } of line.split(" ")) {
    const fits = column <= 0 || column + 1 + length <= screenColumns;
    column = fits ? column + 1 + length : length;
    if (!fits) rows += 1;
    for (; column > screenColumns; column -= screenColumns) rows += 1;
  }
  return rows;
}
