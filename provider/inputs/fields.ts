import { z } from "zod";
import type { Parallelism } from "../model/request";

const secondsOfAWeek = 604_800;

/** Parses seconds from a number or, as stack configuration provides it, a string. Undefined if invalid. */
export function positiveSeconds(value: unknown): number | undefined {
  const seconds = readNumber(value);
  if (seconds === undefined) return undefined;
  return seconds > 0 && seconds <= secondsOfAWeek ? seconds : undefined;
}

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
