import { shellCommand } from "./shell-commands";
import {
  afterParagraph,
  fromParts,
  joinMessages,
  mapParts,
  type Message,
  msg,
  toParts,
} from "./message";
import type { CliCommand, ConfigEdit, Part, Placeholder } from "./message-parts";
import { withVersion, missingPart, splitEntry } from "./allow-entries";

/** A command of the Pulumi CLI, for the stack that the message is about. */
export function pulumiCommand(...words: readonly string[]): Message {
  return fromParts([{ kind: "pulumi", words }]);
}

export const pulumiUp: Message = pulumiCommand("up");
export const pulumiPreview: Message = pulumiCommand("preview");

/** A command of this package, for the stack that the message is about. */
export function cliCommand(
  name: string,
  { words = [], needsAccess = false }: Partial<Pick<CliCommand, "words" | "needsAccess">> = {},
): Message {
  return fromParts([{ kind: "cli", name, words, needsAccess }]);
}

export function placeholder(name: string): Placeholder {
  return { placeholder: name };
}

function configCommand(path: string, change: ConfigEdit["change"]): Message {
  return fromParts([{ kind: "config", path, change }]);
}

/** Sets an argument or a property path. A list is written as JSON and replaces the existing value. */
export function configSetCommand(
  path: string,
  value: string | number | boolean | readonly string[] | Placeholder,
): Message {
  if (typeof value !== "object") return configCommand(path, { kind: "set", value: String(value) });
  if ("placeholder" in value) return configCommand(path, { kind: "set", value });
  return configCommand(path, { kind: "set", value: JSON.stringify(value) });
}

/** Sets a timeout, whose argument is in seconds, to twice the time that was not enough. */
export function doubleTimeoutCommand(path: string, waitedMs: number): Message {
  return configSetCommand(path, (2 * waitedMs) / 1_000);
}

/** Sets a list to these entries, and keeps those that the stack has, except `without`. */
export function configMergeCommand(
  path: string,
  entries: readonly string[],
  without: readonly string[] = [],
): Message {
  return configCommand(path, { kind: "merge", entries, without });
}

/** Sets an argument to a secret from stdin. */
export function configSecretCommand(name: string): Message {
  return configCommand(name, { kind: "set-secret" });
}

/** Sets an argument to the content of a file, as a secret. `file` is quoted for a shell. */
export function storeSecretCommand(name: string, file: string): Message {
  return shellCommand`${configSecretCommand(name)} < ${file}`;
}

export function configRemoveCommand(path: string): Message {
  return configCommand(path, { kind: "remove" });
}

/** Commands that are pasted together. Each runs only if the previous one succeeded. */
export function chain(commands: readonly Message[]): Message {
  return joinMessages(commands, fromParts([{ kind: "and" }]));
}

/** The command that adds entries to `allow` and keeps those that it has, except incomplete ones of the same kind. */
export function allowCommand(allowed: readonly string[], ...added: readonly string[]): Message {
  const kinds = added.map((entry) => splitEntry(entry).name);
  const without = allowed.filter(
    (entry) =>
      missingPart(entry) && kinds.includes(splitEntry(entry).name) && !added.includes(entry),
  );
  return replaceEntriesCommand(allowed, { without, added });
}

export function replaceEntriesCommand(
  allowed: readonly string[],
  { without, added }: Readonly<Record<"without" | "added", readonly string[]>>,
): Message {
  return configCommand("allow", { kind: "merge", entries: [...allowed, ...added], without, added });
}

/** The entries that the commands of a message add to `allow`. */
export function addedEntries(message: Message): readonly string[] {
  return toParts(message).flatMap((part) => {
    const isEdit = typeof part !== "string" && part.kind === "config";
    return isEdit && part.change.kind === "merge" ? (part.change.added ?? []) : [];
  });
}

/** An `allowCommand`, after what its entries permit and risk. Names at most `limit` objects of a kind. */
export function explainAllow(command: Message, limit?: number): Message {
  const entries = addedEntries(command);
  return msg`${fromParts([{ kind: "permission", entries, ...(limit && { limit }) }])}${command}`;
}

/** The words `add "x" to allow`, for code that does not know what is allowed already. See `withAllowCommand`. */
export function addToAllow(name: string): Message {
  return fromParts([{ kind: "hazard", name }]);
}

/**
 * Limits the entry that the advice suggests to the upgrade that installs `versions`, and appends its command,
 * unless it has such a command.
 */
export function withAllowCommand(
  unlimited: Message,
  allowed: readonly string[],
  versions: readonly string[] = [],
): Message {
  const advice = mapParts(unlimited, (part) =>
    typeof part !== "string" && part.kind === "hazard"
      ? { ...part, name: withVersion(part.name, versions) }
      : part,
  );
  const parts = toParts(advice);
  const commands = parts.filter((part) => typeof part !== "string");
  const hazard = commands.find((part) => part.kind === "hazard");
  const hasCommand = commands.some((part) => part.kind === "config" && part.path === "allow");
  if (hazard === undefined || hasCommand) return advice;
  const offer = explainAllow(allowCommand(allowed, hazard.name));
  // Later lines are about something else.
  return afterParagraph(advice, parts.indexOf(hazard), msg` ${offer}`);
}

/** The `-n` flag of talosctl, for code that knows only the node's name. See `withAddresses`. */
export function nodeFlag(name: string): Message {
  return fromParts([{ kind: "node", target: name }]);
}

export interface NodeAddress {
  readonly name: string;
  readonly address: string;
  readonly role?: string | undefined;
}

/** Gives the commands the addresses that they need. talosctl fails if a node's name does not resolve. */
export function withAddresses(message: Message, nodes: readonly NodeAddress[]): Message {
  const [controlPlane] = nodes
    .filter(({ role }) => role === "controlplane")
    .map(({ address }) => address)
    .toSorted();
  return mapParts(message, (part) => {
    if (typeof part === "string") return part;
    if (part.kind === "cluster-flags" && controlPlane !== undefined)
      return { ...part, controlPlane };
    if (part.kind !== "node") return part;
    const node = nodes.findLast(({ name }) => name === part.target);
    return { kind: "node", target: node?.address ?? part.target };
  });
}

/** The name of an override in messages, which is also its path in the stack's configuration. */
export function overrideName(index: number): string {
  return `overrides[${index}]`;
}

const overridableSettings = ["talosVersion", "schematicId", "schematic", "installerImage"];

/** Redirects the commands that set a version or an image to the override from which the value comes. */
export function inOverride(advice: Message, index: number): Message {
  const parts = toParts(advice).map((part): Part => {
    if (typeof part === "string" || part.kind !== "config") return part;
    if (!overridableSettings.includes(part.path)) return part;
    return { ...part, path: `${overrideName(index)}.${part.path}` };
  });
  return fromParts(parts);
}
