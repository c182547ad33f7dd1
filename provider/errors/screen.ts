import { withCreatedFiles } from "./create-files";
import { layOut } from "./layout";
import { fromParts, toParts } from "./message";
import type { ConfigEdit, ConfigFile, Message, Part } from "./message-parts";
import { type CurrentStack, render, renderAfterEdits } from "./render";
import { isLink } from "./steps";

/** Writes the messages that a user sees together, in the order in which they appear. The result is not redacted. */
export type Screen = (message: Message) => string;

/** Each command gets its own line, and keeps what the commands above it set, so that all can be pasted in order. */
export function openScreen(stack: CurrentStack | undefined): Screen {
  const complete = withEarlierCommands(stack);
  const edited = new Set<string>();
  const write = (piece: Message): string => renderAfterEdits(piece, stack, edited);
  return (message) =>
    typeof message === "string" ? message : withoutSecondRollback(layOut(complete(message), write));
}

/** Like `openScreen`, for Markdown, whose commands stay in their sentences. */
export function openPage(stack: CurrentStack | undefined): Screen {
  const complete = withEarlierCommands(stack);
  return (message) => render(complete(message), stack);
}

/** Completes each message, given those that are shown above it. */
function withEarlierCommands(stack: CurrentStack | undefined): (message: Message) => Message {
  const edits: Edits = new Map();
  const created = new Set<ConfigFile>();
  return (message) =>
    withCreatedFiles(fromParts(accumulate(toParts(message), edits)), stack?.clusterFiles, created);
}

/** What the commands so far set, by path. */
type Edits = Map<string, ConfigEdit["change"]>;

/** Rewrites the commands of a message, each of which would otherwise undo the earlier ones. Adds them to `edits`. */
function accumulate(parts: readonly Part[], edits: Edits): readonly Part[] {
  const ofOtherMessages = new Map(edits);
  const result: Part[] = [];
  for (const [index, part] of parts.entries()) {
    if (typeof part === "string" || part.kind !== "config") {
      result.push(part);
      continue;
    }
    // A chain is an alternative to the rest of its message. A rollback must not accept the failure that it undoes.
    const isChained = isLink(parts[index - 1]) || isLink(parts[index + 1]);
    let earlier = edits.get(part.path);
    if (isChained)
      earlier = allowsAndRuns(parts, index) ? ofOtherMessages.get(part.path) : undefined;
    const change = combineEdits(earlier, part) ?? part.change;
    if (!isChained) edits.set(part.path, change);
    const lead = result.at(-1);
    // The sentence describes only the command's own entries.
    if (lead !== undefined && hasMoreEntries(change, part.change))
      result[result.length - 1] = withNoteOnEntries(lead);
    result.push({ ...part, change });
  }
  return result;
}

function withNoteOnEntries(lead: Part): Part {
  const note = "(includes the entries above)";
  if (typeof lead === "string") return lead.replace(/:(\s*)$/, ` ${note}:$1`);
  return lead.kind === "permission" ? { ...lead, action: `run this ${note}` } : lead;
}

/** Whether the chain at this index only edits `allow` before it runs Pulumi. */
function allowsAndRuns(parts: readonly Part[], index: number): boolean {
  const [edit, , next] = parts.slice(index);
  const isOfAllow = typeof edit === "object" && edit.kind === "config" && edit.path === "allow";
  return (
    isOfAllow && !isLink(parts[index - 1]) && typeof next === "object" && next.kind === "pulumi"
  );
}

function hasMoreEntries(combined: ConfigEdit["change"], own: ConfigEdit["change"]): boolean {
  if (combined.kind !== "merge" || own.kind !== "merge") return false;
  return combined.entries.some(
    (entry) => !own.entries.includes(entry) && !combined.without.includes(entry),
  );
}

/** For a message that is the whole screen. */
export function renderScreen(message: Message, stack: CurrentStack | undefined): string {
  return openScreen(stack)(message);
}

/** Several remedies can need `talosctl rollback`. It switches between two boot entries, so a second one starts the failed system. */
function withoutSecondRollback(text: string): string {
  const printed = new Set<string>();
  return text.replace(/\n {2}talosctl rollback (?:--talosconfig .+ )?-n \S+$/gm, (line) => {
    if (printed.has(line)) return " the same rollback command as above, but only once.";
    printed.add(line);
    return line;
  });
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
