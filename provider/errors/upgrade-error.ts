import { type ErrorCode, explain, type ValuesOf } from "./catalogue";
import { type NodeAddress, withAddresses } from "./commands";
import {
  hasCommands,
  joinMessages,
  mapText,
  type Message,
  msg,
  redactMessage,
  sliceMessage,
} from "./message";
import { render } from "./render";
import type { ErrorValues } from "./error-entry";
import { messageOf } from "./message-of";
import { redact } from "./redact";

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
  /** The message with its commands as data, for outputs and for quoting. In `message` they name no stack. @internal */
  declare readonly text: Message;
  /** Why it happened, redacted. @internal */
  declare readonly explanation: Message;
  /** @internal */
  declare readonly nodes: readonly NodeAddress[];

  constructor(...[code, options = {}]: ErrorArguments) {
    const { values = {}, changed = [], nodes = [], cause } = options as UpgradeErrorOptions;
    const redacted = redactValues(values);
    const text = shorten(withAddresses(describeError(code, redacted, changed.map(redact)), nodes));
    super(render(text), { cause });
    const explanation = mapText(explain(code, redacted).why, collapseFullStops);
    // Not enumerable, like `message`, so that a logged error does not repeat itself.
    Object.defineProperties(this, {
      text: { value: text },
      explanation: { value: explanation },
      nodes: { value: nodes },
    });
    this.name = "UpgradeError";
    this.code = code;
    this.values = values;
    this.changed = changed;
  }

  /** A copy whose advice, if it names a hazard, includes the command that adds it to `allow` for the upgrade to `versions`. */
  withAllowed(allow: readonly string[], versions: readonly string[] = []): UpgradeError {
    return copy(this, { values: { allowed: allow.join(" "), allowedFor: versions.join(" ") } });
  }

  /** A copy that starts with this sentence instead of its title, if there is one. @internal */
  withHeadline(headline: string | undefined): UpgradeError {
    return copy(this, { values: headline ? { headline } : {} });
  }

  /** A copy whose advice starts with the way back, if there is one. @internal */
  withWayBack(wayBack: Message | undefined): UpgradeError {
    return copy(this, { values: wayBack ? { wayBack } : {} });
  }

  /** A copy whose advice starts with this text, even before the way back. @internal */
  withFirstAdvice(firstAdvice: Message): UpgradeError {
    return copy(this, { values: { firstAdvice } });
  }

  /** A copy that stands for all these errors, and whose explanation continues with this text. @internal */
  withOtherCauses(otherCauses: Message, all: readonly UpgradeError[]): UpgradeError {
    return copy(this, { values: { otherCauses }, cause: new AggregateError(all) });
  }

  /** A copy whose advice continues with this text, if there is any. */
  withAdvice(moreAdvice: Message | undefined): UpgradeError {
    return copy(this, { values: moreAdvice ? { moreAdvice } : {} });
  }

  /** A copy that says why the changes were not rolled back, if there is such a sentence. @internal */
  withRollbackNote(rollbackNote: string | undefined): UpgradeError {
    return copy(this, { values: rollbackNote ? { rollbackNote } : {} });
  }

  /** A copy that says whether the cluster is serving. @internal */
  withCondition(clusterNow: string): UpgradeError {
    return copy(this, { values: { clusterNow } });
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
  { code, values, changed, nodes, cause }: UpgradeError,
  more: UpgradeErrorOptions,
): UpgradeError {
  const options = { changed, nodes, cause, ...more, values: { ...values, ...more.values } };
  return new UpgradeError(...([code, options] as unknown as ErrorArguments));
}

/** A reason often comes from a library, server or command, which may quote its input. */
function redactValues(values: ErrorValues): ErrorValues {
  const redacted = { ...values };
  for (const [name, value] of Object.entries(values)) {
    if (typeof value === "string" || hasCommands(value)) redacted[name] = redactMessage(value);
  }
  return redacted;
}

/** The message: title, cause, the changes and the cluster's condition if they are known, advice and code. */
export function describeError(
  code: ErrorCode,
  values: ErrorValues,
  changed: readonly string[] | undefined,
): Message {
  const { title, why } = explain(code, values);
  const lines = [title, msg`Why: ${mapText(why, collapseFullStops)}`];
  if (changed !== undefined) lines.push(`Changed so far: ${changed.join("; ") || "nothing"}.`);
  const { rollbackNote, clusterNow } = values;
  if (rollbackNote !== undefined) lines.push(msg`${rollbackNote}`);
  if (clusterNow !== undefined) lines.push(msg`Cluster now: ${clusterNow}.`);
  lines.push(msg`Do next: ${adviceOf(code, values)}`, `Code: ${code}`);
  return joinMessages(lines, "\n");
}

/** What to do next. */
export function adviceOf(code: ErrorCode, values: ErrorValues): Message {
  return explain(code, values).next;
}

/** What happened and why, for a warning or another error. It has no code, because a failure prints only one. */
export function quoteError(error: UpgradeError): Message {
  return shorten(msg`${explain(error.code, error.values).title} ${error.explanation}`);
}

/** `quoteError` with the remedy, where no other message gives it. */
export function quoteWithAdvice(error: UpgradeError): Message {
  const advice = adviceOf(error.code, redactValues(error.values));
  return shorten(withAddresses(msg`${quoteError(error)} ${advice}`, error.nodes));
}

/** The message without "Changed so far", which is known only when a run ends. */
export function withoutChanges(error: UpgradeError): Message {
  const { code, values, nodes } = error;
  return shorten(withAddresses(describeError(code, redactValues(values), undefined), nodes));
}

/** A value that holds no command, such as the name of a node. */
export function textValue(values: ErrorValues, name: string): string | undefined {
  const value = values[name];
  return value === undefined ? undefined : render(msg`${value}`);
}

/** The values that name what has failed. Unlike a reason, they depend on no wording, and hold no measurement. */
const subjectValues = [
  "node",
  "nodes",
  "pod",
  "pdb",
  "pdbs",
  "hook",
  "failingChecks",
  "image",
  "component",
  "path",
];

/** What the error is about. Two errors with the same code and subjects are the same failure. */
export function subjectsOf({ values }: UpgradeError): readonly string[] {
  return subjectValues.flatMap((name) => textValue(values, name) ?? []);
}

/** A quoted reason may end with a full stop or a question mark already. */
export function collapseFullStops(text: string): string {
  return text.replace(/(?<=[^\s.][.?])\.(?=\s|$)/g, "");
}

/** Pulumi receives an error in one HTTP/2 header. Node.js does not send headers over 64 KiB, so the engine would hang. */
const maxHeadLength = 5_000;
const maxTailLength = 3_000;

/** Truncates the middle of a long message, keeping what happened (head) and what to do next (tail). */
function shorten(message: Message): Message {
  const text = render(message);
  if (text.length <= maxHeadLength + maxTailLength) return message;
  // Cut between words, so that no surrogate pair is split.
  const head = text.slice(0, maxHeadLength).replace(/\S+$/, "");
  const tail = text.slice(-maxTailLength).replace(/^\S+/, "");
  const omitted = text.length - head.length - tail.length;
  const start = sliceMessage(message, 0, head.length);
  const end = sliceMessage(message, head.length + omitted);
  return msg`${start}… (${omitted} characters omitted) …${end}`;
}

/** What is known of a node that cannot be read. */
interface Unreadable {
  readonly name: string;
  readonly address: string;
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
export function unreadableNodeError({ name, address, reason, cause = "" }: Unreadable): {
  readonly code: UnreadableCode;
  readonly values: Required<ValuesOf<"NODE_UNREADABLE">>;
} {
  return {
    code: codes[cause] ?? "NODE_UNREADABLE",
    values: { node: name, address, reason, cause },
  };
}

/** The reason for a failure, as a clause. For an UpgradeError, this omits the title and advice. */
export function reasonOf(error: unknown): string {
  if (error instanceof UpgradeError) return textValue(error.values, "reason") ?? error.code;
  return messageOf(error);
}
