/** Text for the user. The commands in it stay data until an output renders them for its stack. */
export type Message = string | CommandMessage;

/** Declares no `toString`, so that ESLint reports a template or a `join` that would turn its commands into text. */
export interface CommandMessage {
  readonly parts: readonly Part[];
}

export type Part =
  | string
  | ConfigEdit
  | CliCommand
  | { readonly kind: "pulumi"; readonly words: readonly string[] }
  /** The first word of another tool's command. Its arguments follow as text, up to the end of the clause. */
  | { readonly kind: "tool"; readonly name: string }
  /** The `-n` flag of talosctl. */
  | { readonly kind: "node"; readonly target: string }
  /** The suggestion to add an entry to `allow`. */
  | { readonly kind: "hazard"; readonly name: string }
  /** The `&&` between two commands. */
  | { readonly kind: "and" };

/** A value that the user fills in. */
export interface Placeholder {
  readonly placeholder: string;
}

/** A command of this package. */
export interface CliCommand {
  readonly kind: "cli";
  readonly name: string;
  /** What follows the stack: a positional argument, or flags and their values. */
  readonly words: readonly (string | Placeholder)[];
  /** Asks for `--talosconfig`, unless the stack has credentials. */
  readonly needsAccess: boolean;
}

/** A change to a setting of the stack. */
export interface ConfigEdit {
  readonly kind: "config";
  /** The name of an argument, or a property path such as `drain.timeoutSeconds`. */
  readonly path: string;
  readonly change:
    | { readonly kind: "set"; readonly value: string | Placeholder }
    /** Reads the value from stdin. */
    | { readonly kind: "set-secret" }
    /** Sets a list to these entries and those that the stack has, except `without`. */
    | {
        readonly kind: "merge";
        readonly entries: readonly string[];
        readonly without: readonly string[];
        /** The entries that this command is about. */
        readonly added?: readonly string[];
      }
    | { readonly kind: "remove" };
}
