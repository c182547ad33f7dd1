import { z } from "zod";
import type { Parallelism } from "../model/request";

const secondsOfAWeek = 604_800;

/** A number of seconds, given as number or, as stack configuration gives it, as text; undefined when it is none. */
export function positiveSeconds(value: unknown): number | undefined {
  const seconds = readNumber(value);
  if (seconds === undefined) return undefined;
  return seconds > 0 && seconds <= secondsOfAWeek ? seconds : undefined;
}

/** A whole number within the bounds, given as number or text; undefined when it is none. */
export function wholeNumber(value: unknown, least: number, most: number): number | undefined {
  const number = readNumber(value);
  if (number === undefined || !Number.isInteger(number)) return undefined;
  return number >= least && number <= most ? number : undefined;
}

/** `3`, `"3"` or `"25%"`; undefined when it is none of these. */
export function readParallelism(value: unknown): Parallelism | undefined {
  const text = typeof value === "string" ? value.trim() : undefined;
  const share = text?.endsWith("%") === true ? text.slice(0, -1) : undefined;
  const number = readNumber(share ?? value);
  if (number === undefined || !Number.isInteger(number) || number < 1) return undefined;
  if (share === undefined) return { kind: "count", count: number };
  return number <= 100 ? { kind: "percent", percent: number } : undefined;
}

function readNumber(value: unknown): number | undefined {
  if (typeof value === "number") return Number.isFinite(value) ? value : undefined;
  if (typeof value !== "string" || !/^\s*\d{1,9}(?:\.\d{1,9})?\s*$/.test(value)) return undefined;
  return Number(value);
}

/** An argument that is a text, and says something. */
export const text = z
  .string({
    error: ({ input }) =>
      typeof input === "number" ? "must be text: write it in quotes" : "must be text",
  })
  .refine((value) => value.trim() !== "", "is empty: give it a value or leave it out");

/** Longer than any path that people write; the Base64 of a talosconfig has some thousand characters. */
const longestPath = 500;

/** Whether a text is the content of a file and not its path. It may be secret, and messages quote paths. */
export function isContent(value: string): boolean {
  return value.length > longestPath || /[\r\n]|^\s*\{|AGE-SECRET-KEY-/i.test(value.trim());
}

/** The path of a file or folder. */
export const path = text
  .refine((value) => !isContent(value), "is the content of a file, not its path: write the path")
  .refine(
    (value) => !/^[a-z][a-z0-9+.-]*:\/\//i.test(value.trim()),
    "is an address, not a path: write a path of this machine",
  );
