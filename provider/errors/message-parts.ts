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
  | ShellCommand
  | ClusterFlags
  /** The `-n` flag of talosctl. */
  | { readonly kind: "node"; readonly target: string }
  /** The suggestion to add an entry to `allow`. */
  | { readonly kind: "hazard"; readonly name: string }
  /** Says what these entries of `allow` permit, before the command that adds them. Names at most `limit` objects of a kind. */
  | {
      readonly kind: "permission";
      readonly entries: readonly string[];
      readonly limit?: number;
      /** Default: `run this`. */
      readonly action?: string;
    }
  /** The `&&` between two commands. */
  | { readonly kind: "and" };

/** The file from which a tool takes its cluster. */
export type ConfigFile = "talosconfig" | "kubeconfig";

/** Within a `ShellCommand`: the flags that point its tool at the stack's cluster. */
export interface ClusterFlags {
  readonly kind: "cluster-flags";
  readonly file: ConfigFile;
  /** The address of a node that can issue a kubeconfig. See `withAddresses`. */
  readonly controlPlane?: string | undefined;
}

/** Any other line for a shell. Its text is quoted already. */
export interface ShellCommand {
  readonly kind: "shell";
  readonly parts: readonly Part[];
}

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
