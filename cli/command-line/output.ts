import { randomInt } from "node:crypto";
import { printable } from "../../provider/model/text";

/**
 * Extra parameters that mark a colour sequence as ours. They are random, so text from a cluster or a file cannot
 * imitate them; the marked sequence is still well-formed, so `stripVTControlCharacters` removes it.
 */
const signature = Array.from({ length: 4 }, () => `;${randomInt(1000, 10_000)}`).join("");

const ownColour = new RegExp(`\u001B\\[(\\d+)${signature}m`);

/** Text between two SGR codes that `forTerminal` lets through. */
export function withColour(text: string, [on, off]: readonly [number, number]): string {
  return `\u001B[${on}${signature}m${text}\u001B[${off}${signature}m`;
}

/** All output passes through this once, last: it keeps our own colours and escapes every other control character. */
export function forTerminal(text: string, { multiline = true } = {}): string {
  return text
    .split(ownColour)
    .map((part, at) => (at % 2 === 0 ? printable(part, { multiline }) : `\u001B[${part}m`))
    .join("");
}
