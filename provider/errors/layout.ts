import { toParts } from "./message";
import type { Message, Part } from "./message-parts";
import { stepsOf } from "./steps";

/**
 * Puts each command on an indented line of its own, without the punctuation of its sentence. A command in the middle
 * of a clause leaves its name there, and follows the sentence. `write` renders the pieces in their order.
 */
export function layOut(message: Message, write: (piece: Message) => string): string {
  const steps = stepsOf(message).map(({ text, command }) => ({
    text: write(text),
    command:
      command === undefined ? undefined : { first: toParts(command)[0], text: write(command) },
  }));
  const lines: string[] = [];
  let prose = steps[0]?.text ?? "";
  for (const [index, { command }] of steps.entries()) {
    if (command === undefined) break;
    const [lead, remainder] = splitAround(command.first, prose, steps[index + 1]?.text ?? "");
    if (lead !== "") lines.push(lead);
    lines.push(`  ${breakChain(command.text)}`);
    prose = remainder.replace(/^ *\n?/, "");
    if (prose === "" && remainder.endsWith("\n") && index === steps.length - 2) lines.push("");
  }
  if (prose !== "") lines.push(prose);
  return lines.join("\n");
}

/** The text above a command, and the text below it. */
function splitAround(first: Part | undefined, before: string, after: string): [string, string] {
  const [, restOfSentence, next = ""] = /^( [a-z].*?(?:\.(?=\s|$)|(?=\n)))([^]*)/.exec(after) ?? [];
  const name = nameInSentence(first);
  if (restOfSentence !== undefined && name !== undefined)
    return [`${before}${name}${restOfSentence}`, next];
  let lead = before.trimEnd();
  if (after.startsWith(")")) lead = lead.replace(/ ?\($/, "").replace(/ \(([^()]*)$/, "; $1");
  if (/[^.:]$/.test(lead)) lead += ":";
  return [lead, after.replace(/^\)?[.,;:]?/, "")];
}

function nameInSentence(part: Part | undefined): string | undefined {
  if (typeof part !== "object") return undefined;
  if (part.kind === "pulumi") return `pulumi ${part.words.join(" ")}`;
  return part.kind === "cli" ? part.name : undefined;
}

/** The `&&` stays, because half of a chain can do harm: a rollback without its hold would continue the upgrade. */
function breakChain(command: string): string {
  return command.replace(/\\.|'[^']*'|"[^"]*"|\([^)]*\)| && /g, (token) =>
    token === " && " ? " &&\n  " : token,
  );
}
