import { layOut } from "./layout";
import type { ConfigEdit, Message, Part } from "./message-parts";
import { type CurrentStack, renderParts } from "./render";

/** Writes the messages that a user sees together, in the order in which they appear. The result is not redacted. */
export type Screen = (message: Message) => string;

/** Each command gets its own line, and keeps what the commands above it set, so that all can be pasted in order. */
export function openScreen(stack: CurrentStack | undefined): Screen {
  const edits = new Map<string, ConfigEdit["change"]>();
  const edited = new Set<string>();
  const accumulate = (part: Part, index: number, parts: readonly Part[]): Part => {
    if (typeof part === "string" || part.kind !== "config") return part;
    // A chain is a complete alternative. A rollback must not accept the failure that it undoes.
    if (isLink(parts[index - 1]) || isLink(parts[index + 1])) return part;
    const change = combineEdits(edits.get(part.path), part) ?? part.change;
    edits.set(part.path, change);
    return { ...part, change };
  };
  return (message) => {
    if (typeof message === "string") return message;
    const text = layOut(renderParts(message.parts.map(accumulate), stack, edited));
    return withoutSecondRollback(text);
  };
}

/** For a message that is the whole screen. */
export function renderScreen(message: Message, stack: CurrentStack | undefined): string {
  return openScreen(stack)(message);
}

/** Several remedies can need `talosctl rollback`. It switches between two boot entries, so a second one starts the failed system. */
function withoutSecondRollback(text: string): string {
  const printed = new Set<string>();
  return text.replace(/\n {2}talosctl rollback -n \S+$/gm, (line) => {
    if (printed.has(line)) return " the same rollback command as above, but only once.";
    printed.add(line);
    return line;
  });
}

function isLink(part: Part | undefined): boolean {
  return typeof part === "object" && part.kind === "and";
}

/** Lists add up, and the longer of two waits covers both. Undefined for other values, which are alternatives. */
export function combineEdits(
  earlier: ConfigEdit["change"] | undefined,
  { path, change }: ConfigEdit,
): ConfigEdit["change"] | undefined {
  if (earlier?.kind === "merge" && change.kind === "merge") {
    return {
      kind: "merge",
      entries: [...earlier.entries, ...change.entries],
      without: [...earlier.without, ...change.without],
      added: [...(earlier.added ?? []), ...(change.added ?? [])],
    };
  }
  if (earlier?.kind === "set" && change.kind === "set" && path.endsWith("Seconds"))
    return Number(earlier.value) > Number(change.value) ? earlier : change;
  return undefined;
}
