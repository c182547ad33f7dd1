import { introduceEntries } from "./allow-entries";
import { type ClusterFiles, clusterFlags } from "./cluster-files";
import type { CliCommand, ConfigEdit, Message, Part, Placeholder } from "./message-parts";
import { redact } from "./redact";
import { shellQuote } from "./shell-quote";

/** What a printed command must know about the stack that it is for. */
export interface CurrentStack {
  /** The value of `--stack`. Absent if flags name the cluster instead. */
  readonly name?: string | undefined;
  /** The value of `--stack-file`, if the command line has that instead. */
  readonly file?: string | undefined;
  /** The namespace of the cluster's settings, unless it is the project's. */
  readonly namespace?: string | undefined;
  /** By name, without the namespace. */
  readonly settings?: ReadonlyMap<string, WrittenSetting>;
  /** Absent until the credentials are read. */
  readonly clusterFiles?: ClusterFiles | undefined;
}

export interface WrittenSetting {
  /** Undefined if it is encrypted as a whole. */
  readonly value: unknown;
  /** False if it is inherited from Pulumi.yaml or is one string. `pulumi config set --path` then discards it. */
  readonly isEditable: boolean;
}

/**
 * Writes a message for a POSIX shell. With a stack, its commands are safe to paste: each names that stack or its
 * cluster, whichever is selected, and keeps the settings that the stack has. The result is not redacted. Commands stay
 * in their sentences, as JSON and Markdown need them. For a terminal, see `openScreen`.
 */
export function render(message: Message, stack?: CurrentStack): string {
  return renderAfterEdits(message, stack, new Set());
}

/** What the commands so far have done. */
interface Earlier {
  /** The settings that this chain has copied into the stack. */
  readonly copied: Set<string>;
  /** The paths that were edited. Copying their old values would undo that. */
  readonly edited: ReadonlySet<string>;
}

/** `edited` has the paths that earlier commands edit. Those of this message are added. */
export function renderAfterEdits(
  message: Message,
  stack: CurrentStack | undefined,
  edited: Set<string>,
): string {
  if (typeof message === "string") return message;
  const copied = new Set<string>();
  let text = "";
  let isChained = false;
  for (const part of message.parts) {
    const isLink = typeof part !== "string" && part.kind === "and";
    if (!isLink && !isChained) copied.clear();
    isChained = isLink;
    if (typeof part !== "string" && part.kind === "config") edited.add(part.path);
    text += renderPart(part, stack, { copied, edited });
  }
  return text;
}

function renderPart(part: Part, stack: CurrentStack | undefined, earlier: Earlier): string {
  if (typeof part === "string") return part;
  switch (part.kind) {
    case "and":
      return " && ";
    case "hazard":
      return `add "${part.name}" to allow`;
    case "permission":
      return `${introduceEntries(part.entries, part)} `;
    case "shell":
      return part.parts.map((each) => renderPart(each, stack, earlier)).join("");
    case "cluster-flags":
      return ["", ...clusterFlags(part.file, stack?.clusterFiles)].join(" ");
    case "node":
      return `-n ${part.target}`;
    case "pulumi":
      return commandLine(["pulumi", ...part.words, ...stackFlag(stack)]);
    case "cli":
      return renderCliCommand(part, stack);
    case "config":
      return stack === undefined ? formatEdit(part, stack) : keepingSettings(part, stack, earlier);
  }
}

type Word = string | Placeholder;

function commandLine(words: readonly Word[]): string {
  return words
    .map((word) => (typeof word === "string" ? shellQuote(word) : plainWord(word)))
    .join(" ");
}

function plainWord(word: Word): string {
  return typeof word === "string" ? word : `<${word.placeholder}>`;
}

function stackFlag(stack: CurrentStack | undefined): string[] {
  return stack?.name === undefined ? [] : ["--stack", stack.name];
}

const accessSettings = ["talosconfig", "talosconfigPath", "clusterStack"];

function renderCliCommand(command: CliCommand, stack: CurrentStack | undefined): string {
  const words: Word[] = ["npx", "--no-install", "pulumi-talos-upgrade", command.name];
  const hasAccess = accessSettings.some((name) => stack?.settings?.has(name));
  if (command.needsAccess && !hasAccess) words.push("--talosconfig", { placeholder: "file" });
  if (stack?.file === undefined) words.push(...stackFlag(stack));
  else words.push("--stack-file", stack.file);
  return commandLine([...words, ...command.words]);
}

function keepingSettings(
  edit: ConfigEdit,
  stack: CurrentStack,
  { copied, edited }: Earlier,
): string {
  const name = edit.path.replace(/[.[].*/, "");
  const setting = stack.settings?.get(name);
  if (setting === undefined || name === edit.path) return formatEdit(edit, stack);
  if (setting.isEditable || copied.has(name)) return formatEdit(edit, stack);
  const fields = fieldsIn(name, setting.value).filter(({ path }) => !isEdited(path, edited));
  const pairs = fields.map(({ path, text }) => `${keyOf(path, stack)}=${text}`);
  if (setting.value === undefined || pairs.some(mayBeSecret)) return editInPipe(edit, name, stack);
  copied.add(name);
  if (pairs.length === 0) return formatEdit(edit, stack);
  const values = pairs.flatMap((pair) => ["--plaintext", pair]);
  const copy = commandLine([
    "pulumi",
    "config",
    "set-all",
    "--path",
    ...values,
    ...stackFlag(stack),
  ]);
  return `${copy} && ${formatEdit(edit, stack)}`;
}

function isEdited(field: string, edited: ReadonlySet<string>): boolean {
  return [...edited].some(
    (path) => field === path || field.startsWith(`${path}.`) || field.startsWith(`${path}[`),
  );
}

function formatEdit(edit: ConfigEdit, stack: CurrentStack | undefined): string {
  const { path, change } = edit;
  const words = ["pulumi", "config", change.kind === "remove" ? "rm" : "set"];
  if (change.kind === "set-secret") words.push("--secret");
  if (/[.[]/.test(path)) words.push("--path");
  words.push(keyOf(path, stack));
  const value = newValue(edit, stack);
  if (value === undefined) return commandLine([...words, ...stackFlag(stack)]);
  // Pulumi would parse the value as a flag. Everything after `--` is a value.
  if (plainWord(value).startsWith("-"))
    return commandLine([...words, ...stackFlag(stack), "--", value]);
  return commandLine([...words, value, ...stackFlag(stack)]);
}

function keyOf(path: string, stack: CurrentStack | undefined): string {
  return stack?.namespace === undefined ? path : `${stack.namespace}:${path}`;
}

function newValue({ path, change }: ConfigEdit, stack: CurrentStack | undefined): Word | undefined {
  if (change.kind === "set") return change.value;
  if (change.kind !== "merge") return undefined;
  const entries = new Set(change.entries);
  // A list can also be written as one string, with commas.
  for (const written of [stack?.settings?.get(path)?.value].flat()) {
    if (typeof written !== "string") continue;
    for (const entry of written.match(/[^\s,]+/g) ?? []) entries.add(entry);
  }
  for (const entry of change.without) entries.delete(entry);
  return JSON.stringify([...entries]);
}

/** Every scalar in a value, with its property path. An empty list or object is written as JSON. */
function fieldsIn(path: string, value: unknown): { path: string; text: string }[] {
  if (value === undefined || value === null) return [];
  if (typeof value === "string") return [{ path, text: value }];
  const entries = typeof value === "object" ? Object.entries(value) : [];
  if (entries.length === 0) return /[.[]/.test(path) ? [{ path, text: JSON.stringify(value) }] : [];
  return entries.flatMap(([key, part]) => {
    if (Array.isArray(value)) return fieldsIn(`${path}[${key}]`, part);
    return fieldsIn(/^\w+$/.test(key) ? `${path}.${key}` : `${path}[${JSON.stringify(key)}]`, part);
  });
}

/** A schematic and the options of a backup store are secret, wherever they are written. */
function mayBeSecret(pair: string): boolean {
  return /\.(?:schematic|options)\b|\n/.test(pair) || redact(pair) !== pair;
}

/** Edits a setting that cannot be printed. Its value passes only through pipes. */
function editInPipe(edit: ConfigEdit, name: string, stack: CurrentStack): string {
  const steps = edit.path.slice(name.length).match(/\.\w+|\[\d+\]/g) ?? [];
  const target = steps.reduce((parent, step, at) => {
    const next = steps[at + 1];
    if (next === undefined) return parent + step;
    return `(${parent}${step}??=${next.startsWith("[") ? "[]" : "{}"})`;
  }, "v");
  const value = newValue(edit, stack);
  const change =
    value === undefined ? `delete ${target}` : `${target}=${JSON.stringify(plainWord(value))}`;
  const script = `v=JSON.parse(fs.readFileSync(0));${change};JSON.stringify(v)`;
  const key = commandLine([keyOf(name, stack), ...stackFlag(stack)]);
  return `pulumi config get ${key} | node -p ${shellQuote(script)} | pulumi config set --secret ${key}`;
}
