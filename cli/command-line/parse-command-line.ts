import { parseArgs } from "node:util";
import { closestName, type ValidationError } from "../../provider/inputs/validation-error";
import type { Command, Flag, ParsedArguments } from "./command";
import { wrapLine } from "./wrap";
import { groupBy } from "../../provider/model/text";

/** A parsed command line. Only its syntax has been checked. */
type CommandLine =
  /** Help, version or completions. */
  | { readonly kind: "text"; readonly text: string }
  | {
      readonly kind: "command";
      readonly command: Command;
      readonly given: ParsedArguments;
      readonly validationErrors: readonly ValidationError[];
    }
  | { readonly kind: "no-command"; readonly validationErrors: readonly ValidationError[] };

export interface Program {
  readonly commands: readonly Command[];
  readonly version: string;
  /** Width of the help text, in columns. */
  readonly columns: number;
}

/** Parses the arguments after the executable's name, and collects all validation errors. */
export function parseCommandLine(words: readonly string[], program: Program): CommandLine {
  const { commands, version, columns } = program;
  if (words[0] === completionKey) {
    const candidates = complete(words.slice(2), commands);
    return { kind: "text", text: candidates.map((candidate) => `${candidate}\n`).join("") };
  }
  if (words[0] === "help") return parseCommandLine([...words.slice(1), "--help"], program);
  const at = words.findIndex(
    (word, index) => !word.startsWith("-") && !["-s", "--stack"].includes(words[index - 1] ?? ""),
  );
  const command = commands.find(({ name }) => name === words[at]);
  const found = command === undefined ? words : words.toSpliced(at, 1);
  const tokens = tokensOf(found, command?.flags ?? {});
  const hasFlag = (name: string) =>
    tokens.some((each) => each.kind === "option" && each.name === name);
  if (hasFlag("version")) return { kind: "text", text: `${version}\n` };
  if (hasFlag("help") || words.length === 0) {
    const text =
      command === undefined ? programHelp(commands, columns) : commandHelp(command, columns);
    return { kind: "text", text };
  }
  if (command === undefined)
    return { kind: "no-command", validationErrors: [commandError(words[at], commands)] };
  return { kind: "command", command, ...read(tokens, command) };
}

type Token = NonNullable<ReturnType<typeof parseArgs>["tokens"]>[number];

function tokensOf(words: readonly string[], flags: Command["flags"]): readonly Token[] {
  const kinds = Object.entries(flags).map(
    ([name, { kind }]) => [name, { type: kind === "switch" ? "boolean" : "string" }] as const,
  );
  const takesValue = (word: string) =>
    kinds.some(([name, { type }]) => type === "string" && word === `--${name}`);
  const args = words
    .map((word) => ("stack" in flags ? word.replace(/^-s(?==|$)/, "--stack") : word))
    // Keeps parseArgs from consuming the next flag as this flag's value.
    .map((word, at) =>
      takesValue(word) && words[at + 1]?.startsWith("--") === true ? `${word}=` : word,
    );
  const options = { ...Object.fromEntries(kinds), help: { type: "boolean", short: "h" } } as const;
  return parseArgs({ args, options, strict: false, allowPositionals: true, tokens: true }).tokens;
}

function read(
  tokens: readonly Token[],
  command: Command,
): { readonly given: ParsedArguments; readonly validationErrors: readonly ValidationError[] } {
  const options = tokens.filter((token) => token.kind === "option");
  const unknown = options.filter(({ name }) => !Object.hasOwn(command.flags, name));
  // A word after an unknown flag is assumed to be its value.
  const words = tokens.flatMap((token, at) =>
    token.kind === "positional" && !unknown.some((option) => option === tokens[at - 1])
      ? token.value
      : [],
  );
  const flags = Object.entries(command.flags).map(([name, flag]) => {
    const values = options.filter((option) => option.name === name).map(({ value }) => value);
    return { name, flag, values, isGiven: values.length > 0 };
  });
  const of = (kind: Flag["kind"]) =>
    flags.filter(({ flag, isGiven }) => flag.kind === kind && isGiven);
  const stray = command.positional === undefined ? words : words.slice(1);
  return {
    given: {
      texts: new Map(
        of("text").flatMap(({ name, values: [text] }) => (text ? [[name, text]] : [])),
      ),
      lists: new Map(of("list").map(({ name, values }) => [name, values.flatMap(splitValues)])),
      switches: new Set(of("switch").map(({ name }) => name)),
      positional: command.positional && words[0],
    },
    validationErrors: [
      ...stray.map((word) => ({
        property: JSON.stringify(word),
        reason: `is not expected after ${command.name}`,
      })),
      ...unknown.map(({ rawName }) => unknownFlag(rawName, command)),
      ...flags.flatMap(({ name, flag, values }) => flagErrors(`--${name}`, flag, values)),
      ...(command.exclusive ?? []).flatMap((group) =>
        conflicts(group.filter((name) => options.some((option) => option.name === name))),
      ),
    ],
  };
}

function conflicts([first = "", ...others]: readonly string[]): ValidationError[] {
  const reason = `cannot be combined with --${first}: pass only one of them`;
  return others.map((name) => ({ property: `--${name}`, reason }));
}

/** Splits comma-separated values: `--allow a,b` equals `--allow a --allow b`. */
function splitValues(text = ""): string[] {
  return text.split(",").flatMap((part) => part.trim() || []);
}

function flagErrors(
  property: string,
  { kind }: Flag,
  values: readonly (string | undefined)[],
): ValidationError[] {
  if (values.length === 0) return [];
  if (kind === "switch") {
    return values.some((value) => value !== undefined)
      ? [{ property, reason: "takes no value" }]
      : [];
  }
  if (values.some((value) => !value)) return [{ property, reason: "needs a value" }];
  return kind === "text" && values.length > 1
    ? [{ property, reason: "is given more than once" }]
    : [];
}

function unknownFlag(property: string, { name, flags }: Command): ValidationError {
  const known = [...Object.entries(flags).map(([flag]) => flag), "help", "version"];
  const suggestion = closestName(property.replace(/^-+/, ""), known);
  const hint =
    suggestion === undefined
      ? `its flags are ${known.map((each) => `--${each}`).join(", ")}`
      : `did you mean --${suggestion}?`;
  return { property, reason: `is not a flag of ${name}: ${hint}` };
}

function commandError(word: string | undefined, commands: readonly Command[]): ValidationError {
  const names = commands.map(({ name }) => name);
  const all = `the commands are ${names.join(", ")}`;
  if (word === undefined) return { property: "a command", reason: `is missing: ${all}` };
  const suggestion = closestName(word, names);
  const hint = suggestion === undefined ? all : `did you mean ${suggestion}?`;
  return { property: JSON.stringify(word), reason: `is not a command: ${hint}` };
}

/**
 * The first argument of a completion request, which prints the candidates for the last word. Installed completion
 * scripts contain it, so it must not change.
 */
export const completionKey = "--get-yargs-completions";

/** Completion candidates. Empty for a free-form value, so that the shell completes file names. */
function complete(words: readonly string[], commands: readonly Command[]): readonly string[] {
  const current = words.at(-1) ?? "";
  const before = words.slice(0, -1);
  const command = commands.find(({ name }) => name === before[0]);
  const candidates =
    command === undefined
      ? commands.map(({ name }) => name)
      : completeArguments(command, before.slice(1), current);
  return candidates.filter((candidate) => candidate.startsWith(current));
}

function completeArguments(
  { flags, positional }: Command,
  before: readonly string[],
  current: string,
): readonly string[] {
  const flag = Object.entries(flags).find(([name]) => `--${name}` === before.at(-1))?.[1];
  if (flag !== undefined && flag.kind !== "switch") return flag.choices ?? [];
  if (positional !== undefined && !current.startsWith("-")) return positional.choices ?? [];
  return Object.entries(flags)
    .filter(([name, { kind }]) => kind === "list" || !before.includes(`--${name}`))
    .map(([name]) => `--${name}`)
    .concat("--help");
}

export const programName = "pulumi-talos-upgrade";

/** How to run the program in a project, where it is not on PATH. */
export const invocation = `npx --no-install ${programName}`;

function programHelp(commands: readonly Command[], columns: number): string {
  return paragraphs(columns, [
    `${programName} <command> [flags]`,
    "Plans and checks upgrades of Talos Linux clusters. Only stop, pause, resume and unlock change anything in a cluster.",
    ...[...groupBy(commands, ({ group = "Commands" }) => group)].map(([group, members]) => [
      `${group}:`,
      ...rows(
        members.map((command) => [usage(command), command.summary]),
        columns,
      ),
    ]),
    `For flags and examples, run: ${invocation} help <command>`,
  ]);
}

export const defaultExitCodes =
  "0 when nothing is pending, 2 when something is, 1 when it is refused or fails.";

function commandHelp(command: Command, columns: number): string {
  const { summary, positional, flags, examples } = command;
  const listed = Object.entries(flags).map(
    ([name, flag]) => [flagUsage(name, flag), flag.description] as const,
  );
  return paragraphs(columns, [
    `${programName} ${usage(command)} [flags]`,
    `${summary.slice(0, 1).toUpperCase()}${summary.slice(1)}.`,
    ...(positional === undefined
      ? []
      : [["Arguments:", ...rows([[positional.name, positional.description]], columns)]]),
    ["Flags:", ...rows([...listed, ["-h, --help", "show this help"]], columns)],
    [
      "Examples:",
      ...examples.flatMap(([line, description]) => [
        ...wrapLine(description, columns - 4).map((part) => `  # ${part}`),
        ...exampleLines(line, columns),
      ]),
    ],
    `Exit codes: ${command.exitCodes ?? defaultExitCodes}`,
  ]);
}

/** `plan`, `verify-backup <file>` or `report [file]`. */
export function usage({ name, positional }: Command): string {
  if (positional === undefined) return name;
  return positional.isOptional ? `${name} [${positional.name}]` : `${name} <${positional.name}>`;
}

/** `--json`, `--talosconfig <file>` or `-s, --stack <stack>`. */
export function flagUsage(name: string, { kind, value = name }: Flag): string {
  const short = name === "stack" ? "-s, " : "";
  return kind === "switch" ? `--${name}` : `${short}--${name} <${value}>`;
}

/** Wraps strings to the width. Arrays are already formatted. */
function paragraphs(columns: number, parts: readonly (string | readonly string[])[]): string {
  const lines = parts.map((part) => (typeof part === "string" ? wrapLine(part, columns) : part));
  return `${lines.map((each) => each.join("\n")).join("\n\n")}\n`;
}

/** Formats names and descriptions in two columns. */
function rows(entries: readonly (readonly [string, string])[], columns: number): readonly string[] {
  const width = Math.max(...entries.map(([name]) => name.length)) + 4;
  return entries.flatMap(([name, means]) => {
    const [first = "", ...rest] = wrapLine(means, Math.max(columns - width, 30));
    return [`  ${name}`.padEnd(width) + first, ...rest.map((line) => " ".repeat(width) + line)];
  });
}

/** Long examples continue after a backslash, so that they can still be pasted. */
function exampleLines(line: string, columns: number): readonly string[] {
  const lines: string[] = [];
  let current = `  ${invocation}`;
  // A flag stays with its value, and a redirection with its file.
  for (const part of line.match(/(?:--\S+|>+) [^\s>-]\S*|\S+/g) ?? []) {
    const fits = `${current} ${part} \\`.length <= columns;
    if (!fits) lines.push(`${current} \\`);
    current = fits ? `${current} ${part}` : `    ${part}`;
  }
  return [...lines, current];
}
