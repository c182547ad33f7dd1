import { distance } from "fastest-levenshtein";
import { joinMessages, type Message, msg, redactMessage, sliceMessage } from "../errors/message";
import { render } from "../errors/render";
import { UpgradeError } from "../errors/upgrade-error";
import { describeInvisible, invisibleInYaml } from "../model/invisible-characters";

/** One problem with the arguments. */
export interface ValidationError {
  /** Path of the argument, such as `workers.parallel`. */
  readonly property: string;
  /** What is wrong and how to fix it. Any value may be a secret, so a value is quoted only if it is almost valid. */
  readonly reason: Message;
  /** Set by a command that read the value from a stack, not from a flag. */
  readonly isStackSetting?: true;
}

/** Names an invisible character in the rejected value, which would otherwise look correct. */
export function withInvisibleCharacter(invalid: ValidationError, given: unknown): ValidationError {
  const value = (invalid.property.match(/[^.[\]]+/g) ?? []).reduce<unknown>(
    (parent, key) => (parent as Readonly<Record<string, unknown>> | undefined)?.[key],
    given,
  );
  if (typeof value !== "string" || render(invalid.reason).includes("(U+")) return invalid;
  const name = describeInvisible(value);
  const note = value.includes("\n") ? invisibleInYaml(value) : name && `it contains ${name}`;
  return note === undefined ? invalid : { ...invalid, reason: msg`${invalid.reason}; ${note}` };
}

/** More errors than this mean that the input is not a set of arguments at all. */
const maxErrors = 50;
const maxErrorLength = 300;

/** Combines validation errors into one error, for provider calls that cannot return a list of failures. */
export function invalidInputsError(validationErrors: readonly ValidationError[]): UpgradeError {
  const shown = validationErrors
    .slice(0, maxErrors)
    // Redact before truncating: a partial secret would not be recognized.
    .map(({ property, reason }) => truncate(redactMessage(msg`${property} ${reason}`)));
  const more = validationErrors.length - shown.length;
  const list = joinMessages([...shown, ...(more === 0 ? [] : [`and ${String(more)} more`])], "; ");
  return new UpgradeError("INPUTS_WRONG", { values: { list } });
}

function truncate(text: Message): Message {
  if (render(text).length <= maxErrorLength) return text;
  return msg`${sliceMessage(text, 0, maxErrorLength)}…`;
}

/**
 * Formats an unknown key for messages. YAML reads `{ value:hunter2 }`, without a space, as one key, so it may contain a
 * secret.
 */
export function nameOfKey(key: string): string {
  return key.replace(/[\s:=].*$/s, "…");
}

/**
 * The name that the text is probably a misspelling of. Undefined if more than a quarter of the letters would have to
 * change, not counting a shared last word. Case is ignored.
 */
export function closestName(text: string, names: readonly string[]): string | undefined {
  return (
    names
      .map((name) => {
        const [, shared = ""] = /.([A-Z][a-z]+)$/.exec(name) ?? [];
        const end = text.endsWith(shared) ? -shared.length || undefined : undefined;
        return { name, wanted: text.slice(0, end), known: name.slice(0, end) };
      })
      // The length difference is a lower bound of the edit distance.
      .filter(
        ({ wanted, known }) => Math.abs(known.length - wanted.length) <= maxDistance(wanted, known),
      )
      .map(({ name, wanted, known }) => ({
        name,
        distance: typingDistance(wanted.toLowerCase(), known.toLowerCase()),
        limit: maxDistance(wanted, known),
      }))
      .filter(({ distance, limit }) => distance <= limit)
      .sort((left, right) => left.distance - right.distance)[0]?.name
  );
}

/** Two neighbouring letters in the wrong order are one typo, although they take two edits. */
function typingDistance(text: string, name: string): number {
  const at = Array.from(text).findIndex((letter, index) => letter !== name[index]);
  const swapped = text.slice(0, at) + text.charAt(at + 1) + text.charAt(at) + text.slice(at + 2);
  return at >= 0 && swapped === name ? 1 : distance(text, name);
}

function maxDistance(text: string, name: string): number {
  return Math.max(1, Math.floor(Math.max(text.length, name.length) / 4));
}
