import type { ParsedArguments } from "../../../../cli/command-line/command";

/** Builds the parsed arguments of a command. */
export function given(parts: {
  readonly texts?: Readonly<Record<string, string>>;
  readonly lists?: Readonly<Record<string, readonly string[]>>;
  readonly switches?: readonly string[];
  readonly positional?: string;
}): ParsedArguments {
  return {
    texts: new Map(Object.entries(parts.texts ?? {})),
    lists: new Map(Object.entries(parts.lists ?? {})),
    switches: new Set(parts.switches ?? []),
    positional: parts.positional,
  };
}
