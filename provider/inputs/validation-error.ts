import { redact } from "../errors/redact";
import { UpgradeError } from "../errors/upgrade-error";
import { describeInvisible, invisibleInYaml } from "../model/invisible-characters";

/** One thing that is wrong with the arguments. */
export interface ValidationError {
  /** Path of the argument, such as `workers.parallel`. */
  readonly property: string;
  /** What is wrong and what to write instead. Any value may be a secret: it is quoted only where it is nearly right. */
  readonly reason: string;
}

/** Names an invisible character in the rejected value, which would otherwise look correct. */
export function withInvisibleCharacter(invalid: ValidationError, given: unknown): ValidationError {
  const value = (invalid.property.match(/[^.[\]]+/g) ?? []).reduce<unknown>(
    (holder, key) => (holder as Readonly<Record<string, unknown>> | undefined)?.[key],
    given,
  );
  if (typeof value !== "string" || invalid.reason.includes("(U+")) return invalid;
  const name = describeInvisible(value);
  const note = value.includes("\n") ? invisibleInYaml(value) : name && `it contains ${name}`;
  return note === undefined ? invalid : { ...invalid, reason: `${invalid.reason}; ${note}` };
}

/** With more mistakes something else than arguments was given. */
const mostErrors = 50;
const longestError = 300;

/** All mistakes as one error, for the calls in which the engine takes no list of them. */
export function mistakesError(validationErrors: readonly ValidationError[]): UpgradeError {
  const told = validationErrors
    .slice(0, mostErrors)
    // Before it is cut: half a secret would not be known for one.
    .map(({ property, reason }) => cut(redact(`${property} ${reason}`)));
  const more = validationErrors.length - told.length;
  const list = [...told, ...(more === 0 ? [] : [`and ${String(more)} more`])].join("; ");
  return new UpgradeError("INPUTS_WRONG", { values: { list, count: validationErrors.length } });
}

function cut(text: string): string {
  return text.length <= longestError ? text : `${text.slice(0, longestError)}…`;
}

/**
 * An unknown key as messages show it. YAML reads `{ value:hunter2 }`, without a space, as one key: it may hold a
 * secret.
 */
export function nameOfKey(key: string): string {
  return key.replace(/[\s:=].*$/s, "…");
}

/**
 * The one of the names that the text was probably meant to be; undefined when none is near: more than a quarter of its
 * letters would have to change, a last word that both share left out. Case is ignored.
 */
export function closestName(text: string, names: readonly string[]): string | undefined {
  return (
    names
      .map((name) => {
        const [, shared = ""] = /.([A-Z][a-z]+)$/.exec(name) ?? [];
        const end = text.endsWith(shared) ? -shared.length || undefined : undefined;
        return { name, wanted: text.slice(0, end), known: name.slice(0, end) };
      })
      // So many letters are added or removed at least.
      .filter(
        ({ wanted, known }) => Math.abs(known.length - wanted.length) <= tolerated(wanted, known),
      )
      .map(({ name, wanted, known }) => ({
        name,
        distance: editDistance(wanted.toLowerCase(), known.toLowerCase()),
        most: tolerated(wanted, known),
      }))
      .filter(({ distance, most }) => distance <= most)
      .sort((left, right) => left.distance - right.distance)[0]?.name
  );
}

function tolerated(text: string, name: string): number {
  return Math.max(1, Math.floor(Math.max(text.length, name.length) / 4));
}

/** How many letters must be added, removed or replaced to make one text the other (Levenshtein). */
export function editDistance(left: string, right: string): number {
  const start = Array.from({ length: right.length + 1 }, (_, index) => index);
  const last = Array.from(left).reduce((above, letter, row) => {
    const line = [row + 1];
    for (let column = 0; column < right.length; column++) {
      const replaced = at(above, column) + (letter === right[column] ? 0 : 1);
      line.push(Math.min(replaced, at(above, column + 1) + 1, at(line, column) + 1));
    }
    return line;
  }, start);
  return at(last, right.length);
}

function at(distances: readonly number[], index: number): number {
  return distances[index] ?? Number.POSITIVE_INFINITY;
}
