import type { Command } from "./command";

/**
 * The first argument of a completion request, which prints the candidates for the last word. Installed completion
 * scripts contain it, so it must not change.
 */
export const completionKey = "--get-yargs-completions";

/** Completion candidates. Empty for a free-form value, so that the shell completes file names. */
export function complete(
  words: readonly string[],
  commands: readonly Command[],
): readonly string[] {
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
