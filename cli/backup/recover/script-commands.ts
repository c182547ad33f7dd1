import { debugArguments } from "../../../provider/adapters/talosctl/restore-commands";
import { shellQuote } from "../../../provider/errors/shell-quote";
import type { RestorePlan } from "./plan";

/** What the operator has consented to, with the script's variables. */
export interface Consent {
  /** ROLL_BACK=yes: restore although etcd is healthy. */
  readonly isRollback: boolean;
  /** ABSENT_ARE_GONE=yes: restore without the nodes that cannot be reached. */
  readonly areAbsentGone: boolean;
  /** WIPE_EPHEMERAL: names of the nodes whose EPHEMERAL partition may be wiped if there is no other way. */
  readonly wipeable: readonly string[];
}

export function readConsent(variables: Readonly<Record<string, string | undefined>>): Consent {
  return {
    isRollback: variables["ROLL_BACK"] === "yes",
    areAbsentGone: variables["ABSENT_ARE_GONE"] === "yes",
    wipeable: (variables["WIPE_EPHEMERAL"] ?? "").split(/[\s,]+/).filter((name) => name !== ""),
  };
}

/** Shell commands for the operator. */
export interface ScriptCommands {
  /** Runs the script again, with the variables that are set now and with these. */
  readonly again: (more?: Partial<Consent>) => string;
  readonly talosctl: (address: string, ...args: readonly string[]) => string;
  /** Runs a command in a debug container. */
  readonly debug: (address: string, image: string, command: readonly string[]) => string;
  /** Reboots the nodes one at a time: talosctl waits until each is back. */
  readonly rebootEach: (addresses: readonly string[]) => string;
  /** Runs a command of this package for the script's cluster. */
  readonly cli: (...args: readonly string[]) => string;
}

/** Stands for a value that the operator fills in, such as `<its address>`. */
const placeholder = /^<[a-z ]+>$/;

function shellLine(...args: readonly string[]): string {
  return args.map((word) => (placeholder.test(word) ? word : shellQuote(word))).join(" ");
}

/** `path` is that of the script; undefined if it is not known. */
export function scriptCommands(
  { directory, flags }: Pick<RestorePlan, "directory" | "flags">,
  path = "<this file>",
  consent: Consent = readConsent({}),
): ScriptCommands {
  const script = shellLine("sh", path);
  const talosctl: ScriptCommands["talosctl"] = (address, ...args) =>
    `${script} ${shellLine("talosctl", "--nodes", address, ...args)}`;
  const selection = Object.entries(flags).map(([flag, text]) => `--${flag}=${text}`);
  return {
    again: (more) => [...assignments({ ...consent, ...more }), script].join(" "),
    talosctl,
    debug: (address, image, command) => talosctl(address, ...debugArguments({ image, command })),
    rebootEach: (addresses) =>
      `for node in ${shellLine(...addresses)}; do ${script} talosctl --nodes "$node" reboot || break; done`,
    cli: (...args) =>
      `${shellLine("cd", directory)} && ${shellLine("npx", "--no-install", "pulumi-talos-upgrade", ...args, ...selection)}`,
  };
}

function assignments({ isRollback, areAbsentGone, wipeable }: Consent): readonly string[] {
  return [
    ...(isRollback ? ["ROLL_BACK=yes"] : []),
    ...(areAbsentGone ? ["ABSENT_ARE_GONE=yes"] : []),
    ...(wipeable.length > 0 ? [`WIPE_EPHEMERAL=${shellQuote(wipeable.join(","))}`] : []),
  ];
}

/** A sentence that ends with a colon, and its command on a line of its own. */
export function withCommand(lead: string, ...commands: readonly string[]): string {
  return [lead, ...commands.map((command) => `  ${command}`)].join("\n");
}
