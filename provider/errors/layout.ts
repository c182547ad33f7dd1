import { sliceMessage, toParts } from "./message";
import type { Message, Part } from "./message-parts";
import { type RenderedPart, renderParts } from "./render";

interface Command {
  /** The text between the previous command and this one. */
  readonly before: string;
  readonly first: Exclude<Part, string>;
  readonly text: string;
}

/**
 * Puts each command on an indented line of its own, without the punctuation of its sentence. A command in the middle
 * of a clause leaves its name there, and follows the sentence.
 */
export function layOut(parts: readonly RenderedPart[]): string {
  const { commands, rest } = findCommands(parts);
  const lines: string[] = [];
  let prose = commands[0]?.before ?? rest;
  for (const [index, command] of commands.entries()) {
    const after = commands[index + 1]?.before ?? rest;
    const [lead, remainder] = splitAround(command, prose, after);
    if (lead !== "") lines.push(lead);
    lines.push(`  ${breakChain(command.text)}`);
    prose = remainder.replace(/^ *\n?/, "");
    if (prose === "" && remainder.endsWith("\n") && index === commands.length - 1) lines.push("");
  }
  if (prose !== "") lines.push(prose);
  return lines.join("\n");
}

/** The commands to paste, and the prose around them: one piece before each command, and one at the end. */
export function splitCommands(message: Message): { prose: Message[]; commands: Message[] } {
  const prose: Message[] = [];
  const commands: Message[] = [];
  let position = 0;
  const take = ({ length }: string): Message =>
    sliceMessage(message, position, (position += length));
  const found = findCommands(renderParts(toParts(message), undefined, new Set()));
  for (const { before, text } of found.commands) {
    prose.push(take(before));
    commands.push(take(text));
  }
  return { prose: [...prose, take(found.rest)], commands };
}

/** The text above a command, and the text below it. */
function splitAround({ first }: Command, before: string, after: string): [string, string] {
  const [, restOfSentence, next = ""] = /^( [a-z].*?(?:\.(?=\s|$)|(?=\n)))([^]*)/.exec(after) ?? [];
  if (restOfSentence !== undefined && first.kind === "pulumi")
    return [`${before}pulumi ${first.words.join(" ")}${restOfSentence}`, next];
  if (restOfSentence !== undefined && first.kind === "cli")
    return [`${before}${first.name}${restOfSentence}`, next];
  let lead = before.trimEnd();
  if (after.startsWith(")")) lead = lead.replace(/ ?\($/, "").replace(/ \(([^()]*)$/, "; $1");
  if (/[^.:]$/.test(lead)) lead += ":";
  return [lead, after.replace(/^\)?[.,;:]?/, "")];
}

function findCommands(parts: readonly RenderedPart[]): { commands: Command[]; rest: string } {
  const whole = parts.map(({ text }) => text).join("");
  // Nothing inside a typed part can end a command.
  const masked = parts
    .map(({ part, text }) => (typeof part === "string" ? text : maskOf(part, text)))
    .join("");
  const commands: Command[] = [];
  let position = 0;
  let consumed = 0;
  for (const { part, text } of parts) {
    const start = position;
    position += text.length;
    if (start < consumed || typeof part === "string") continue;
    const before = whole.slice(consumed, start);
    if (!startsCommand(part, before, whole.slice(position))) continue;
    const tail = masked.slice(position);
    const continues = part.kind === "tool" || /^ (?:&& |\| |< |--)/.test(tail);
    consumed = position + (continues ? lengthOfArguments(tail) : 0);
    commands.push({ before, first: part, text: whole.slice(start, consumed) });
  }
  return { commands, rest: whole.slice(consumed) };
}

function maskOf({ kind }: Command["first"], text: string): string {
  return kind === "and" ? text : "x".repeat(text.length);
}

function startsCommand({ kind }: Command["first"], before: string, after: string): boolean {
  // The end of a chain or a pipe must not be pasted without its start.
  if (/(?:&&|\|) $/.test(before)) return false;
  // As the subject of a sentence, `pulumi up` is nothing to paste.
  if (kind === "pulumi") return /\brun $/i.test(before) || !/^ [a-z]/.test(after);
  return kind === "config" || kind === "cli" || kind === "tool";
}

/**
 * Arguments end with their clause: outside quotes, at the first punctuation or capitalized word. The word after a
 * verb is exempt, because it may be a Kubernetes kind.
 */
function lengthOfArguments(text: string): number {
  const tokens =
    /\\.|'[^']*'|"[^"]*"|(?<end>[.,;:](?=\s|$)| \(|\)|\n|(?<!(?:^|kubectl) \w+) [A-Z][a-z]*,? )/g;
  for (const token of text.matchAll(tokens)) {
    if (token.groups?.["end"] !== undefined) return token.index;
  }
  return text.length;
}

/** The `&&` stays, because half of a chain can do harm: a rollback without its hold would continue the upgrade. */
function breakChain(command: string): string {
  return command.replace(/\\.|'[^']*'|"[^"]*"| && /g, (token) =>
    token === " && " ? " &&\n  " : token,
  );
}
