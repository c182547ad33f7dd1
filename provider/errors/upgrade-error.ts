import { catalogue, type ErrorCode } from "./catalogue";
import { withAllowCommand } from "./config-command";
import type { ErrorEntry, ErrorValues } from "./error-entry";
import { redact, redactJson } from "./redact";

export interface UpgradeErrorOptions {
  /** Not the ErrorOptions of ES2022: programs with an older `lib` read these types too. */
  readonly cause?: unknown;
  readonly values?: ErrorValues;
  /** What this run has changed on the cluster so far, one sentence each. */
  readonly changed?: readonly string[];
  /** Those of the cluster, so that advice for talosctl names their addresses. */
  readonly nodes?: readonly NodeAddress[];
}

/**
 * The only error that this package throws on purpose. Its message stands alone, since nothing but the message
 * of an error survives the way through the Pulumi engine.
 */
export class UpgradeError extends Error {
  declare readonly code: ErrorCode;
  /** As they were given, since a run goes on with some of them: only the message is without secrets. */
  declare readonly values: ErrorValues;
  declare readonly changed: readonly string[];

  constructor(code: ErrorCode, options: UpgradeErrorOptions = {}) {
    const { values = {}, changed = [], nodes = [], cause } = options;
    // A reason is often what a library, a server or a program says, and these quote what they were given.
    const told = redactJson(JSON.stringify(values)) as ErrorValues;
    const text = renderError(code, told, changed.map(redact));
    super(shorten(withAddresses(text, nodes)), { cause });
    this.name = "UpgradeError";
    this.code = code;
    this.values = values;
    this.changed = changed;
  }

  /** The same failure. If its advice names a hazard, it prints the command that adds it to these. */
  withAllowed(allow: readonly string[]): UpgradeError {
    const values = { ...this.values, allowed: allow.join(" ") };
    return new UpgradeError(this.code, { values, changed: this.changed, cause: this.cause });
  }

  /** The same failure, told together with what the run had changed before it. */
  withChanged(changed: readonly string[], nodes: readonly NodeAddress[] = []): UpgradeError {
    return new UpgradeError(this.code, { values: this.values, changed, nodes, cause: this.cause });
  }
}

/** Title, why, what has been changed so far, what to do next, code: one text for people. */
export function renderError(
  code: ErrorCode,
  values: ErrorValues,
  changed: readonly string[],
): string {
  const entry: ErrorEntry = catalogue[code];
  return [
    entry.title,
    `Why: ${withSingleStops(entry.why(values))}`,
    `Changed so far: ${changed.length === 0 ? "nothing." : changed.join("; ") + "."}`,
    `Do next: ${adviceOf(code, values)}`,
    `Code: ${code}`,
  ].join("\n");
}

/** What to do next. After `withAllowed`, advice that names a hazard ends with the command that allows it. */
export function adviceOf(code: ErrorCode, values: ErrorValues): string {
  const { next }: ErrorEntry = catalogue[code];
  const { allowed } = values;
  if (allowed === undefined) return next(values);
  return withAllowCommand(next(values), String(allowed).match(/\S+/g) ?? []);
}

/** For a warning in the middle of a run: only the error at its end knows what has been changed. */
export function withoutChanges({ message }: UpgradeError): string {
  return message.replace(/^Changed so far: .*\n/m, "");
}

/** A quoted reason may end with a full stop already. */
export function withSingleStops(text: string): string {
  return text.replace(/(?<=[^\s.])\.\.(?=\s|$)/g, ".");
}

/** Pulumi gets an error in one HTTP/2 header, and Node.js sends none above 64 KiB: the engine would wait for ever. */
const longestBegin = 5_000;
const longestEnd = 3_000;

/** Without its middle where it is long: what happened stands at the begin, and what to do next at the end. */
function shorten(text: string): string {
  if (text.length <= longestBegin + longestEnd) return text;
  // Between words, so that no character is cut in two.
  const begin = text.slice(0, longestBegin).replace(/\S+$/, "");
  const end = text.slice(-longestEnd).replace(/^\S+/, "");
  const left = text.length - begin.length - end.length;
  return `${begin}… (${String(left)} characters are left out here) …${end}`;
}

/** What is known of a node that cannot be read. */
interface Unreadable {
  readonly name: string;
  readonly address: string;
  readonly role: string | undefined;
  readonly reason: string;
  readonly cause?: string;
}

const codes: Readonly<Record<string, ErrorCode>> = {
  unregistered: "NODE_UNREGISTERED",
  "never-registers": "NODE_UNREGISTERED",
  away: "WORKER_MISSING",
  spared: "WORKER_MISSING",
};

/** The error that such a node is, by what keeps us from reading it. */
export function whyUnreadable({ name, address, role = "", reason, cause = "" }: Unreadable): {
  readonly code: ErrorCode;
  readonly values: ErrorValues;
} {
  return {
    code: codes[cause] ?? "NODE_UNREADABLE",
    values: { node: name, address, reason, role, cause },
  };
}

/** A node as far as talosctl is told of it. */
interface NodeAddress {
  readonly name: string;
  readonly address: string;
}

/** The text with addresses in what is to be typed: `talosctl -n <name>` fails where DNS does not know the name. */
export function withAddresses(text: string, nodes: readonly NodeAddress[]): string {
  const addresses = new Map(nodes.map(({ name, address }) => [name, address]));
  return text.replace(/(?<= -n )[\w.-]*\w/g, (name) => addresses.get(name) ?? name);
}

/**
 * Why something failed, for a sentence of ours: of an error of the catalogue its reason alone, without title and
 * advice.
 */
export function reasonOf(error: unknown): string {
  if (error instanceof UpgradeError) {
    const { reason } = error.values;
    return reason === undefined ? error.code : String(reason);
  }
  return error instanceof Error ? error.message : String(error);
}
