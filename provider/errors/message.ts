import type { CommandMessage, Message, Part } from "./message-parts";
import { redact } from "./redact";
import { type CurrentStack, render } from "./render";

export type { Message };

/** If it reaches a string or a stored format without an output's `render`, it is still readable text. */
class ComposedMessage implements CommandMessage {
  constructor(readonly parts: readonly Part[]) {}

  toString(): string {
    return render(this);
  }

  toJSON(): string {
    return render(this);
  }
}

export function hasCommands(value: unknown): value is CommandMessage {
  return value instanceof ComposedMessage;
}

export function toParts(message: Message): readonly Part[] {
  return typeof message === "string" ? [message] : message.parts;
}

/** Merges adjacent text. A message without commands is a plain string. */
export function fromParts(parts: readonly Part[]): Message {
  const merged: Part[] = [];
  let text = "";
  for (const part of parts) {
    if (typeof part === "string") {
      text += part;
      continue;
    }
    if (text !== "") merged.push(text);
    merged.push(part);
    text = "";
  }
  if (merged.length === 0) return text;
  if (text !== "") merged.push(text);
  return new ComposedMessage(merged);
}

/** The tag for a template that contains commands or other messages. */
export function msg(
  texts: TemplateStringsArray,
  ...values: readonly (Message | number)[]
): Message {
  const parts: Part[] = [];
  for (const [index, text] of texts.entries()) {
    const value = values[index] ?? "";
    parts.push(text, ...toParts(typeof value === "number" ? String(value) : value));
  }
  return fromParts(parts);
}

export function joinMessages(messages: readonly Message[], separator: Message): Message {
  const parts: Part[] = [];
  for (const [index, message] of messages.entries()) {
    if (index > 0) parts.push(...toParts(separator));
    parts.push(...toParts(message));
  }
  return fromParts(parts);
}

/** Keeps one of each group of messages that read the same, in order. */
export function uniqueMessages(messages: readonly Message[]): Message[] {
  return [...new Map(messages.map((message) => [render(message), message])).values()];
}

/** Replaces each part, including those within shell commands. */
export function mapParts(message: Message, change: (part: Part) => Part): Message {
  const map = (part: Part): Part =>
    typeof part !== "string" && part.kind === "shell"
      ? { ...part, parts: part.parts.map(map) }
      : change(part);
  return fromParts(toParts(message).map(map));
}

/** Changes the text between the commands. */
export function mapText(message: Message, change: (text: string) => string): Message {
  return fromParts(
    toParts(message).map((part) => (typeof part === "string" ? change(part) : part)),
  );
}

/** For a sentence that continues, or that gets its full stop from a template. */
export function withoutFullStop(message: Message): Message {
  const parts = toParts(message);
  const last = parts.at(-1);
  return typeof last === "string" ? fromParts(parts.with(-1, last.replace(/\.$/, ""))) : message;
}

/** Inserts `addition` at the end of the line that has the part at `index`. */
export function afterParagraph(message: Message, index: number, addition: Message): Message {
  const parts = toParts(message);
  const at = parts.findIndex(
    (part, position) => position > index && typeof part === "string" && part.includes("\n"),
  );
  const text = parts[at];
  if (typeof text !== "string") return msg`${message}${addition}`;
  const end = text.indexOf("\n");
  const above = fromParts([...parts.slice(0, at), text.slice(0, end)]);
  const below = fromParts([text.slice(end), ...parts.slice(at + 1)]);
  return msg`${above}${addition}${below}`;
}

/** A command with a secret becomes text, since it no longer works when pasted. */
export function redactMessage(message: Message): Message {
  const parts = toParts(message).map((part) => {
    const text = render({ parts: [part] });
    const redacted = redact(text);
    return redacted === text ? part : redacted;
  });
  return fromParts(parts);
}

/** Like `slice`, at positions of the text without a stack. Omits a command that would be cut: the rest may do harm. */
export function sliceMessage(message: Message, start: number, end = Infinity): Message {
  const kept: Part[] = [];
  let position = 0;
  for (const part of toParts(message)) {
    const { length } = render({ parts: [part] });
    if (typeof part === "string") {
      kept.push(part.slice(Math.max(0, start - position), Math.max(0, end - position)));
    } else if (position >= start && position + length <= end) {
      kept.push(part);
    }
    position += length;
  }
  return fromParts(kept);
}

/** `JSON.stringify` that renders each message in the data for this stack. */
export function renderJson(data: unknown, stack: CurrentStack | undefined): string {
  return JSON.stringify(data, function (this: Record<string, unknown>, key, value: unknown) {
    // `value` is the result of `toJSON` already.
    const original = this[key];
    return hasCommands(original) ? render(original, stack) : value;
  });
}
