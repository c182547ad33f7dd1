import { z } from "zod";
import type { AlertMatcher } from "../model/request";
import { parseAlertMatcher } from "./alert-matcher";
import { headers, httpUrl } from "./external-fields";
import { text } from "./fields";

const alertMatcher = text.transform((value, context): AlertMatcher => {
  const matcher = parseAlertMatcher(value);
  if (typeof matcher !== "string") return matcher;
  context.addIssue(matcher);
  return z.NEVER;
});

export const silence = z.strictObject(
  {
    alertmanager: httpUrl,
    headers: headers.optional(),
    matchers: z
      .array(alertMatcher, { error: "must be a list of matchers" })
      .min(1, "has no matcher: it would silence every alert"),
  },
  { error: "must be an object with alertmanager and matchers" },
);

/** A run polls each silence every few seconds, so their number is limited. */
const maxSilences = 20;

/** `coerce` turns a single silence into a list. */
export const silences = z
  .array(silence, { error: "must be an object with alertmanager and matchers, or a list of them" })
  .max(maxSilences, `has more than ${maxSilences} silences`);
