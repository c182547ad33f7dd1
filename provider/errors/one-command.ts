import { introduceEntries } from "./allow-entries";
import { fromParts, type Message, toParts } from "./message";
import type { ConfigEdit, Part } from "./message-parts";
import { combineEdits } from "./screen";
import { isLink } from "./steps";

/** A command in a chain is an alternative to the rest of its message. */
function editsAllow(part: Part, index: number, parts: readonly Part[]): part is ConfigEdit {
  if (typeof part === "string" || part.kind !== "config" || part.path !== "allow") return false;
  return !isLink(parts[index - 1]) && !isLink(parts[index + 1]);
}

/** One command for all that the remedies add to `allow` or remove from it. Undefined unless they have several. */
export function oneAllowCommand(remedies: readonly Message[]): Message | undefined {
  const [first, ...others] = remedies.flatMap((remedy) => toParts(remedy).filter(editsAllow));
  if (first === undefined || others.length === 0) return undefined;
  const change = others.reduce((all, edit) => combineEdits(all, edit) ?? all, first.change);
  return fromParts([{ ...first, change }]);
}

export function countAllowCommands(messages: readonly Message[]): number {
  return messages.flatMap((message) => toParts(message).filter(editsAllow)).length;
}

/** Replaces the message's commands for `allow` with a reference to the one that follows. */
export function deferAllowCommands(message: Message): Message {
  const reference = "the last command below";
  const parts = toParts(message).map((part, index, all) => {
    // The sentence that introduces the command refers to it instead, and gets its full stop below.
    if (isPermission(part) && editsAllow(all[index + 1] ?? "", index + 1, all)) {
      const { entries, limit } = part;
      return introduceEntries(entries, { limit, action: `run ${reference}` }).slice(0, -1);
    }
    if (!editsAllow(part, index, all)) return part;
    const next = all[index + 1];
    const fullStop = typeof next === "string" && /^[.,;)]/.test(next) ? "" : ".";
    return `${isPermission(all[index - 1]) ? "" : reference}${fullStop}`;
  });
  return fromParts(parts);
}

function isPermission(part: Part | undefined): part is Extract<Part, { kind: "permission" }> {
  return typeof part === "object" && part.kind === "permission";
}
