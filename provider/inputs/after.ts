import { z } from "zod";
import type { After } from "../model/gate";
import { text } from "./fields";

const maxStacks = 100;
const maxSoakMs = 365 * 86_400_000;

const stackName = text.refine(
  (value) => value.trim() === "" || /^[\w.-]{1,100}(?:\/[\w.-]{1,100}){0,2}$/.test(value),
  "is not the name of a stack: write organization/project/stack, or only the stack for one of this project",
);

/** A bare number is rejected: `7` could mean days or seconds. */
const soak = z.unknown().transform((value, context) => {
  const [match, days = 0, hours = 0, minutes = 0, seconds = 0] =
    /^(?:(\d{1,3})d)?(?:(\d{1,4})h)?(?:(\d{1,6})m)?(?:(\d{1,8})s)?$/.exec(
      typeof value === "string" ? value : "",
    ) ?? [];
  const allMinutes = (Number(days) * 24 + Number(hours)) * 60 + Number(minutes);
  const ms = (allMinutes * 60 + Number(seconds)) * 1000;
  if (match && ms <= maxSoakMs) return ms;
  context.addIssue('must be a duration of at most 365 days, such as "7d", "12h" or "0s"');
  return z.NEVER;
});

export const afterArguments = z.strictObject(
  {
    stacks: z
      .array(stackName, { error: "must be a list of stack names" })
      .min(1, "is empty: omit after to upgrade without waiting")
      .max(maxStacks, `has more than ${maxStacks} stacks`),
    soak,
  },
  { error: 'must be an object, such as { stacks: ["canary"], soak: "7d" }' },
);

export function afterOf({ stacks, soak: soakMs }: z.output<typeof afterArguments>): After {
  return { stacks: [...new Set(stacks)], soakMs };
}
