import { type ErrorCode, explain, type ValuesOf } from "./catalogue";
import { withAllowCommand } from "./config-command";
import type { ErrorValues } from "./error-entry";
import { messageOf } from "./message-of";
import { redact, redactJson } from "./redact";

export interface UpgradeErrorOptions<Values = ErrorValues> {
  /** Not ES2022's ErrorOptions: programs with an older `lib` also compile against these types. */
  readonly cause?: unknown;
  readonly values?: Values;
  /** What this run has changed on the cluster so far, one sentence each. */
  readonly changed?: readonly string[];
  /** The cluster's nodes, so that talosctl commands in the advice use their addresses. */
  readonly nodes?: readonly NodeAddress[];
}

/** Each code with its options, which can be omitted only if its message takes no values. */
type ErrorArguments = {
  [Code in ErrorCode]: keyof ValuesOf<Code> extends never
    ? [code: Code, options?: UpgradeErrorOptions<never>]
    : [code: Code, options: UpgradeErrorOptions<ValuesOf<Code>> & { readonly values: unknown }];
}[ErrorCode];

/**
 * The only error that this package throws on purpose. Its message is self-contained, because the Pulumi engine
 * passes on nothing else.
 */
export class UpgradeError extends Error {
  declare readonly code: ErrorCode;
  /** Not redacted, because a run continues with some of them. Only the message is redacted. */
  declare readonly values: ErrorValues;
  declare readonly changed: readonly string[];

  constructor(...[code, options = {}]: ErrorArguments) {
    const { values = {}, changed = [], nodes = [], cause } = options as UpgradeErrorOptions;
    // A reason often comes from a library, server or command, which may quote its input.
    const redacted = redactJson(JSON.stringify(values)) as ErrorValues;
    const text = renderError(code, redacted, changed.map(redact));
    super(shorten(withAddresses(text, nodes)), { cause });
    this.name = "UpgradeError";
    this.code = code;
    this.values = values;
    this.changed = changed;
  }

  /** A copy whose advice, if it names a hazard, includes the command that adds the hazard to `allow`. */
  withAllowed(allow: readonly string[]): UpgradeError {
    return copy(this, { values: { allowed: allow.join(" ") } });
  }

  /** A copy whose advice ends with this text, if there is any. */
  withAdvice(moreAdvice: string | undefined): UpgradeError {
    return copy(this, { values: moreAdvice ? { moreAdvice } : {} });
  }

  /** A copy that lists what the run changed before it failed. */
  withChanged(changed: readonly string[], nodes: readonly NodeAddress[] = []): UpgradeError {
    return copy(this, { changed, nodes });
  }
}

/** Whether the error is an UpgradeError with one of these codes. */
export function hasCode<Code extends ErrorCode>(
  error: unknown,
  ...codes: Code[]
): error is UpgradeError & { code: Code } {
  return error instanceof UpgradeError && codes.includes(error.code as Code);
}

/** A copy in which these values are added or replaced. */
export function withValues<Code extends ErrorCode>(
  error: UpgradeError & { code: Code },
  values: Partial<ValuesOf<Code>>,
  cause = error.cause,
): UpgradeError {
  return copy(error, { values: values as ErrorValues, cause });
}

function copy(
  { code, values, changed, cause }: UpgradeError,
  more: UpgradeErrorOptions,
): UpgradeError {
  const options = { changed, cause, ...more, values: { ...values, ...more.values } };
  return new UpgradeError(...([code, options] as unknown as ErrorArguments));
}

/** Renders the message: title, cause, changes so far, advice and code. */
export function renderError(
  code: ErrorCode,
  values: ErrorValues,
  changed: readonly string[],
): string {
  const { title, why } = explain(code, values);
  return [
    title,
    `Why: ${collapseFullStops(why)}`,
    `Changed so far: ${changed.length === 0 ? "nothing." : changed.join("; ") + "."}`,
    `Do next: ${adviceOf(code, values)}`,
    `Code: ${code}`,
  ].join("\n");
}

/** What to do next. After `withAllowed`, advice that names a hazard ends with the command that allows it. */
export function adviceOf(code: ErrorCode, values: ErrorValues): string {
  const { next } = explain(code, values);
  const { allowed, moreAdvice } = values;
  const advice =
    allowed === undefined ? next : withAllowCommand(next, String(allowed).match(/\S+/g) ?? []);
  return moreAdvice === undefined ? advice : `${advice}\n${moreAdvice}`;
}

/** The message without "Changed so far", for warnings: the changes are known only when the run ends. */
export function withoutChanges({ message }: UpgradeError): string {
  return message.replace(/^Changed so far: .*\n/m, "");
}

/** A quoted reason may end with a full stop already. */
export function collapseFullStops(text: string): string {
  return text.replace(/(?<=[^\s.])\.\.(?=\s|$)/g, ".");
}

/** Pulumi receives an error in one HTTP/2 header. Node.js does not send headers over 64 KiB, so the engine would hang. */
const maxHeadLength = 5_000;
const maxTailLength = 3_000;

/** Truncates the middle of a long message, keeping what happened (head) and what to do next (tail). */
function shorten(text: string): string {
  if (text.length <= maxHeadLength + maxTailLength) return text;
  // Cut between words, so that no surrogate pair is split.
  const head = text.slice(0, maxHeadLength).replace(/\S+$/, "");
  const tail = text.slice(-maxTailLength).replace(/^\S+/, "");
  const omitted = text.length - head.length - tail.length;
  return `${head}… (${String(omitted)} characters omitted) …${tail}`;
}

/** What is known of a node that cannot be read. */
interface Unreadable {
  readonly name: string;
  readonly address: string;
  readonly role: string | undefined;
  readonly reason: string;
  readonly cause?: string;
}

type UnreadableCode = "NODE_UNREADABLE" | "NODE_UNREGISTERED" | "WORKER_MISSING";

const codes: Readonly<Record<string, UnreadableCode>> = {
  unregistered: "NODE_UNREGISTERED",
  "never-registers": "NODE_UNREGISTERED",
  away: "WORKER_MISSING",
  skipped: "WORKER_MISSING",
};

/** The error code and values for an unreadable node. */
export function unreadableNodeError({ name, address, role = "", reason, cause = "" }: Unreadable): {
  readonly code: UnreadableCode;
  readonly values: Required<ValuesOf<"NODE_UNREADABLE">>;
} {
  return {
    code: codes[cause] ?? "NODE_UNREADABLE",
    values: { node: name, address, reason, role, cause },
  };
}

interface NodeAddress {
  readonly name: string;
  readonly address: string;
}

/** Replaces node names with addresses in commands: `talosctl -n <name>` fails if the name does not resolve. */
export function withAddresses(text: string, nodes: readonly NodeAddress[]): string {
  const addresses = new Map(nodes.map(({ name, address }) => [name, address]));
  return text.replace(/(?<= -n )[\w.-]*\w/g, (name) => addresses.get(name) ?? name);
}

/** The reason for a failure, as a clause. For an UpgradeError, this omits the title and advice. */
export function reasonOf(error: unknown): string {
  if (error instanceof UpgradeError) {
    const { reason } = error.values;
    return reason === undefined ? error.code : String(reason);
  }
  return messageOf(error);
}
