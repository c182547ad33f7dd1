import { Command as Parser, CommanderError, Option } from "commander";
import type { Command, Flag, ParsedArguments } from "./command";
import { complete, completionKey } from "./complete";
import { flagUsage, helpFooter, invocation, programName, usage } from "./usage";

/** A parsed command line. Only its syntax has been checked. */
type CommandLine =
  /** Help, version or completions. */
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "command"; readonly command: Command; readonly given: ParsedArguments }
  | { readonly kind: "invalid"; readonly command: Command | undefined; readonly problem: string };

export interface Program {
  readonly commands: readonly Command[];
  readonly version: string;
  /** Width of the help text, in columns. */
  readonly columns: number;
}

/** Parses the arguments after the executable's name. */
export function parseCommandLine(words: readonly string[], program: Program): CommandLine {
  if (words[0] === completionKey) {
    const candidates = complete(words.slice(2), program.commands);
    return { kind: "text", text: candidates.map((candidate) => `${candidate}\n`).join("") };
  }
  const ordered = withCommandFirst(words.length === 0 ? ["--help"] : words);
  const command = program.commands.find(({ name }) => name === ordered[0]);
  const problem = command && findMisreadFlag(ordered, command);
  if (problem !== undefined) return { kind: "invalid", command, problem };
  const output: string[] = [];
  const parser = programParser(program, (text) => output.push(text));
  try {
    parser.parse(ordered, { from: "user" });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.exitCode === 0) return { kind: "text", text: output.join("") };
    return { kind: "invalid", command, problem: describeProblem(error) };
  }
  const parsed = parser.commands.find((each) => each.name() === command?.name);
  if (command === undefined || parsed === undefined)
    return { kind: "invalid", command, problem: "a command must come first" };
  return { kind: "command", command, given: readArguments(parsed, command) };
}

/** As with pulumi, flags may precede the command: `-s prod status` or `-s=prod status`. */
function withCommandFirst(given: readonly string[]): readonly string[] {
  const words = given.map((word) => word.replace(/^-s=/, "--stack="));
  const at = words.findIndex(
    (word, index) => !word.startsWith("-") && !["-s", "--stack"].includes(words[index - 1] ?? ""),
  );
  return at <= 0 ? words : [words[at] ?? "", ...words.toSpliced(at, 1)];
}

/** Invalid flags that the parser would accept, or report as something else. A value is never quoted: it may be a secret. */
function findMisreadFlag(words: readonly string[], { flags }: Command): string | undefined {
  const remaining = [...words];
  for (
    let word = remaining.shift();
    word !== undefined && word !== "--";
    word = remaining.shift()
  ) {
    if (/^-s./.test(word)) return "a long flag needs two dashes, and -s a space before the stack";
    const [, name = "", equals] = /^--([^=]+)(=)?/.exec(word === "-s" ? "--stack" : word) ?? [];
    if (!Object.hasOwn(flags, name)) continue;
    const isSwitch = flags[name]?.kind === "switch";
    if (isSwitch && equals !== undefined) return `--${name} takes no value`;
    // The next flag would become the value.
    if (!isSwitch && equals === undefined && remaining.shift()?.startsWith("--"))
      return `--${name} needs a value`;
  }
  return undefined;
}

function programParser(
  { commands, version, columns }: Program,
  print: (text: string) => void,
): Parser {
  const parser = new Parser(programName)
    .description(
      "Plans and checks upgrades of Talos Linux clusters. Only stop, pause, resume and unlock change anything in a cluster.",
    )
    .version(version, "--version", "print the version")
    .helpOption("-h, --help", "show this help")
    .commandsGroup("Help:")
    .helpCommand("help [command]", "show the flags and examples of a command")
    .addHelpText("after", `\nRun it in your project as: ${invocation}`)
    .configureHelp({
      helpWidth: columns,
      minWidthToWrap: 20,
      subcommandTerm: (each) =>
        `${each.name()} ${each.usage().replace(/ ?\[options\] ?/, "")}`.trimEnd(),
    })
    .configureOutput({ writeOut: print, writeErr: () => undefined })
    .exitOverride();
  for (const command of commands) addCommand(parser, command, columns);
  return parser;
}

function addCommand(program: Parser, command: Command, columns: number): void {
  const { name, summary, group = "Commands", positional, flags, exclusive = [] } = command;
  const parser = program
    .command(name)
    .summary(summary)
    .description(`${summary.slice(0, 1).toUpperCase()}${summary.slice(1)}.`)
    .usage(`${usage(command).slice(name.length)} [options]`.trim())
    .helpGroup(`${group}:`)
    .addHelpText("after", () => helpFooter(command, columns));
  // A command reports a missing argument itself, with what it accepts.
  if (positional) parser.argument(`[${positional.name}]`, positional.description);
  for (const [flagName, flag] of Object.entries(flags)) {
    const rivals = exclusive.filter((names) => names.includes(flagName)).flat();
    const conflicts = rivals.filter((each) => each !== flagName).map(attributeOf);
    parser.addOption(optionOf(flagName, flag).conflicts(conflicts));
  }
}

function optionOf(name: string, flag: Flag): Option {
  const option = new Option(flagUsage(name, flag), flag.description);
  if (flag.kind === "switch") return option;
  return option.argParser((value: string, earlier: readonly string[] | undefined) => {
    if (value === "") throw syntaxError(`--${name} needs a value`);
    // By default a second `--stack` would replace the first.
    if (flag.kind === "text" && earlier) throw syntaxError(`--${name} is given more than once`);
    return [...(earlier ?? []), value];
  });
}

function syntaxError(message: string): CommanderError {
  return new CommanderError(1, "invalidValue", message);
}

function attributeOf(flagName: string): string {
  return new Option(`--${flagName}`).attributeName();
}

function describeProblem({ code, message }: CommanderError): string {
  if (code === "commander.help") return "the command is missing or unknown";
  // The value of an unknown flag may be a secret.
  const withoutValue = message.replace(/^(error: unknown option '[^=]*)=[^]*'/, "$1'");
  return withoutValue.replace(/^error: /, "").replace("\n", " ");
}

function readArguments(parser: Parser, { flags }: Command): ParsedArguments {
  const given = (kind: Flag["kind"]): readonly string[] =>
    Object.keys(flags).filter(
      (name) =>
        flags[name]?.kind === kind && parser.getOptionValueSource(attributeOf(name)) === "cli",
    );
  const valuesOf = (name: string): readonly string[] =>
    parser.getOptionValue(attributeOf(name)) as string[];
  return {
    texts: new Map(given("text").map((name) => [name, valuesOf(name).join()])),
    lists: new Map(given("list").map((name) => [name, valuesOf(name).flatMap(splitValues)])),
    switches: new Set(given("switch")),
    positional: parser.args[0],
  };
}

/** Splits comma-separated values: `--allow a,b` equals `--allow a --allow b`. */
function splitValues(text: string): string[] {
  return text.split(",").flatMap((part) => part.trim() || []);
}
