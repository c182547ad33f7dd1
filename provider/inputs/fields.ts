import { z } from "zod";
import type { Parallelism } from "../model/request";

const secondsOfAWeek = 604_800;

/** The spellings of each unit, and its length in seconds. Lower case only, because `1M` may mean a month. */
const units = [
  ["w|weeks?", secondsOfAWeek],
  ["d|days?", 86_400],
  ["h|hours?", 3_600],
  ["m|min|minutes?", 60],
  ["s|sec|seconds?", 1],
] as const;

const durationPattern = new RegExp(
  `^${units.map(([unit]) => String.raw`(?:(\d{1,9}(?:\.\d{1,9})?) ?(?:${unit}) ?)?`).join("")}$`,
);

/** Parses a duration with units, such as `90s`, `1h30m`, `48 h` or `1.5d`, to seconds. Undefined if invalid. */
export function readDuration(value: unknown): number | undefined {
  const [match, ...amounts] =
    durationPattern.exec(typeof value === "string" ? value.trim() : "") ?? [];
  if (!match) return undefined;
  const seconds = units.reduce(
    (sum, [, length], index) => sum + Number(amounts[index] ?? 0) * length,
    0,
  );
  // 1.1 * 3600 is not exactly 3960.
  return Math.round(seconds * 1000) / 1000;
}

/** Parses a number of seconds, which stack configuration may provide as a string, or a duration. Undefined if invalid. */
export function readSeconds(value: unknown): number | undefined {
  return readNumber(value) ?? readDuration(value);
}

/** Like `readSeconds`, for more than 0 and at most a week. */
export function positiveSeconds(value: unknown): number | undefined {
  const seconds = readSeconds(value);
  if (seconds === undefined) return undefined;
  return seconds > 0 && seconds <= secondsOfAWeek ? seconds : undefined;
}

/** An argument whose name ends in `Seconds`, in milliseconds. */
export const seconds = z.unknown().transform((value, context) => {
  const parsed = positiveSeconds(value);
  if (parsed !== undefined) return parsed * 1000;
  context.addIssue(
    'must be a number of seconds or a duration, above 0 and at most a week, such as 600 or "10m"',
  );
  return z.NEVER;
});

/** Like `seconds`, for a wait that 0 turns off. */
export const secondsOrZero = z.unknown().transform((value, context) => {
  const parsed = readSeconds(value) === 0 ? 0 : positiveSeconds(value);
  if (parsed !== undefined) return parsed * 1000;
  context.addIssue(
    'must be a number of seconds or a duration, from 0 to a week, such as 1800 or "30m"',
  );
  return z.NEVER;
});

/** Parses an integer within the bounds from a number or a string. Undefined if invalid. */
export function integerInRange(value: unknown, min: number, max: number): number | undefined {
  const number = readNumber(value);
  if (number === undefined || !Number.isInteger(number)) return undefined;
  return number >= min && number <= max ? number : undefined;
}

/** Parses `3`, `"3"` or `"25%"`. Undefined if invalid. */
export function readParallelism(value: unknown): Parallelism | undefined {
  const text = typeof value === "string" ? value.trim() : undefined;
  const percentage = text?.endsWith("%") === true ? text.slice(0, -1) : undefined;
  const number = readNumber(percentage ?? value);
  if (number === undefined || !Number.isInteger(number) || number < 1) return undefined;
  if (percentage === undefined) return { kind: "count", count: number };
  return number <= 100 ? { kind: "percent", percent: number } : undefined;
}

function readNumber(value: unknown): number | undefined {
  if (typeof value === "number") return Number.isFinite(value) ? value : undefined;
  if (typeof value !== "string" || !/^\s*\d{1,9}(?:\.\d{1,9})?\s*$/.test(value)) return undefined;
  return Number(value);
}

export const flag = z.boolean({ error: "must be true or false" });

/** A non-empty string argument. */
export const text = z
  .string({
    error: ({ input }) =>
      typeof input === "number" ? "must be text: write it in quotes" : "must be text",
  })
  .refine((value) => value.trim() !== "", "is empty: give it a value or omit it");

/** Longer than any realistic path, and shorter than a Base64-encoded talosconfig (several thousand characters). */
const maxPathLength = 500;

/** Whether a string is file content rather than a path. Content may be secret, and messages quote paths. */
export function isContent(value: string): boolean {
  return value.length > maxPathLength || /[\r\n]|^\s*\{|AGE-SECRET-KEY-/i.test(value.trim());
}

/** The path of a file or directory. */
export const path = text
  .refine((value) => !isContent(value), "is the content of a file, not its path: write the path")
  .refine(
    (value) => !/^[a-z][a-z0-9+.-]*:\/\//i.test(value.trim()),
    "is a URL, not a path: write a local path",
  );
