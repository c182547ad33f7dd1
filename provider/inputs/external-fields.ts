import { z } from "zod";
import type { HttpHeaders } from "../model/request";
import { readDuration, text } from "./fields";

// Fields of the arguments that run a command or send a request: health checks, hooks and silences.

/** A duration with a unit, parsed to milliseconds. */
export const timeout = z.unknown().transform((value, context) => {
  const ms = (readDuration(value) ?? 0) * 1000;
  if (ms > 0) return ms;
  context.addIssue('must be a duration such as "10m" or "90s"');
  return z.NEVER;
});

/** An executable and its arguments. It does not run in a shell. */
export const command = z
  .array(text, {
    error: 'must be a list of an executable and its arguments, such as ["sh", "-c", "…"]',
  })
  .min(1, "has no executable");

export const httpUrl = text.refine(
  (value) => URL.canParse(value) && /^https?:$/.test(new URL(value).protocol),
  "must be a URL that begins with https:// or http://",
);

/** Header names and values must follow RFC 9110. No error names a header: a typo can put a credential into its name. */
export const headers = z
  .record(z.string(), z.string({ error: "must be text" }), {
    error: "must be a map of header names to values",
  })
  .refine(
    (given) => Object.keys(given).every((name) => /^[\w!#$%&'*+.^`|~-]+$/.test(name)),
    "has an invalid header name: write each as Name: value",
  )
  .refine(
    (given) => Object.values(given).every((value) => /^[\t -~]+$/.test(value.trim())),
    "has a value that is empty, or is not one line of ASCII text",
  )
  .transform((given): HttpHeaders =>
    Object.fromEntries(
      Object.entries(given).map(([name, value]) => [name.toLowerCase(), value.trim()]),
    ),
  );
