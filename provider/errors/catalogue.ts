import { backupErrors } from "./catalogue/backup-errors";
import { commandLineErrors } from "./catalogue/command-line-errors";
import { imageErrors } from "./catalogue/image-errors";
import { inputsErrors, planErrors } from "./catalogue/plan-errors";
import { leaseErrors, lifecycleErrors } from "./catalogue/lifecycle-errors";
import { observeErrors } from "./catalogue/observe-errors";
import { talosctlErrors } from "./catalogue/talosctl-errors";
import { rebootErrors, rollErrors } from "./catalogue/node-errors";
import { restoreErrors } from "./catalogue/restore-errors";
import { runErrors } from "./catalogue/run-errors";
import { joinMessages, type Message, msg } from "./message";
import type { EntryValues, ErrorEntry, ErrorValues } from "./error-entry";
import { rollbackErrors } from "./catalogue/rollback-errors";
import { withAllowCommand } from "./commands";

/** Every error of this package, by code. Codes never change. */
export const catalogue = {
  ...inputsErrors,
  ...observeErrors,
  ...planErrors,
  ...imageErrors,
  ...backupErrors,
  ...runErrors,
  ...rollErrors,
  ...rebootErrors,
  ...rollbackErrors,
  ...leaseErrors,
  ...talosctlErrors,
  ...lifecycleErrors,
  ...commandLineErrors,
  ...restoreErrors,
} satisfies Record<string, ErrorEntry<never>>;

export type ErrorCode = keyof typeof catalogue;

/** The values that the message of this code takes. */
export type ValuesOf<Code extends ErrorCode> = EntryValues<(typeof catalogue)[Code]>;

/** One of these codes with its values. */
export type CodeWithValues<Code extends ErrorCode = ErrorCode> = {
  [Each in Code]: { readonly code: Each; readonly values: ValuesOf<Each> };
}[Code];

/** The three parts of an error's message. The advice starts with the way back, and ends with accepting the damage. Not redacted. */
export function explain(
  code: ErrorCode,
  values: object,
): { readonly title: string; readonly why: Message; readonly next: Message } {
  const { title, why, next, accept } = catalogue[code] as ErrorEntry<object>;
  const { headline, otherCauses, allowed, allowedFor } = values as ErrorValues;
  const { firstAdvice = "", wayBack = "", moreAdvice = "" } = values as ErrorValues;
  // After `withAllowed`, advice that names a hazard ends with the command that allows it.
  const own =
    typeof allowed === "string"
      ? withAllowCommand(next(values), wordsOf(allowed), wordsOf(allowedFor))
      : next(values);
  const advice = [
    msg`${firstAdvice}`,
    msg`${wayBack}`,
    own,
    msg`${moreAdvice}`,
    accept?.(values) ?? "",
  ];
  return {
    title: typeof headline === "string" ? headline : title,
    why: otherCauses ? msg`${why(values)} ${otherCauses}` : why(values),
    next: joinMessages(
      advice.filter((each) => each !== ""),
      "\n",
    ),
  };
}

/** The remedy of the error itself, without a way back and without the offer to accept the damage. */
export function remedyOf(code: ErrorCode, values: object): Message {
  return (catalogue[code] as ErrorEntry<object>).next(values);
}

function wordsOf(value: unknown): readonly string[] {
  return typeof value === "string" ? (value.match(/\S+/g) ?? []) : [];
}
