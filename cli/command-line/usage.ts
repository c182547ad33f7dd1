// How commands, flags and examples are written, in the help and in the manual.
import type { Command, Flag } from "./command";
import { wrapLine } from "../../provider/errors/wrap";

export const programName = "pulumi-talos-upgrade";

/** How to run the program in a project, where it is not on PATH. */
export const invocation = `npx --no-install ${programName}`;

export const defaultExitCodes =
  "0 when nothing is pending, 2 when something is, 1 when it is refused or fails.";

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

/** What follows the flags in a command's help. */
export function helpFooter(
  { examples, exitCodes = defaultExitCodes }: Command,
  columns: number,
): string {
  return [
    "",
    "Examples:",
    ...examples.flatMap(([line, description]) => [
      ...wrapLine(description, columns - 4).map((part) => `  # ${part}`),
      ...exampleLines(line, columns),
    ]),
    "",
    ...wrapLine(`Exit codes: ${exitCodes}`, columns),
  ].join("\n");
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
