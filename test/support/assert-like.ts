import assert from "node:assert/strict";
import { hasCommands } from "../../provider/errors/message";
import { render } from "../../provider/errors/render";

/**
 * `assert.deepEqual` for values that contain messages. In an expected string, `…` stands for any text within one line,
 * so a spec can state the names, numbers and commands of a message without its wording. The rest must match exactly and
 * in whole words: `… 1.13 …` matches neither `1.130` nor `1.13.0`.
 */
export function assertLike(actual: unknown, expected: unknown, message?: string): void {
  const abbreviated = abbreviate(actual, expected);
  // Node.js 26 rejects an undefined message.
  if (message === undefined) assert.deepEqual(abbreviated, expected);
  else assert.deepEqual(abbreviated, expected, message);
}

/** Replaces each string that matches its pattern with that pattern, so that a diff shows only real differences. */
function abbreviate(actual: unknown, expected: unknown): unknown {
  if (hasCommands(actual) && typeof expected === "string")
    return abbreviate(render(actual), expected);
  if (typeof actual === "string" && typeof expected === "string")
    return toRegExp(expected).test(actual) ? expected : actual;
  if (Array.isArray(actual) && Array.isArray(expected))
    return actual.map((item, index) => abbreviate(item, expected[index]));
  if (!isPlainObject(actual) || !isPlainObject(expected)) return actual;
  return Object.fromEntries(
    Object.entries(actual).map(([key, value]) => [key, abbreviate(value, expected[key])]),
  );
}

function toRegExp(pattern: string): RegExp {
  const parts = pattern.split(/ ?… ?/).map((part) => {
    const start = /^\w/.test(part) ? String.raw`(?<!\w[-./]?)` : "";
    const end = /\w$/.test(part) ? String.raw`(?![-./]?\w)` : "";
    return start + part.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&") + end;
  });
  return new RegExp(`^${parts.join(".*")}$`);
}

function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return value instanceof Object && Object.getPrototypeOf(value) === Object.prototype;
}
