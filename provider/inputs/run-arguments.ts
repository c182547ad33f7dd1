import { z } from "zod";
import { type MaintenanceWindow, weekdays } from "../model/request";
import { integerInRange, readSeconds } from "./fields";
import { unlessThrown } from "../errors/unless-thrown";
import { expandDays } from "./weekdays";

const day = z.enum(weekdays, { error: `must be one of ${weekdays.join(", ")}` });

/** In minutes since midnight. */
const timeOfDay = z.unknown().transform((value, context) => {
  const text = typeof value === "string" ? value.trim() : "";
  const [, hours, minutes] = /^([01]?\d|2[0-4]):([0-5]\d)$/.exec(text) ?? [];
  const minute = Number(hours) * 60 + Number(minutes);
  if (minute <= 1_440) return minute;
  const problem = value === undefined ? "is required" : "is invalid";
  context.addIssue(`${problem}: write a time of day, such as "22:00"`);
  return z.NEVER;
});

const timeZone = z
  .string({ error: "must be text" })
  .refine(isTimeZone, 'must be the name of a time zone, such as "Europe/Berlin"');

export const maintenanceWindow = z.strictObject(
  {
    days: z
      .array(z.string({ error: "must be the name of a day" }), {
        error: 'must be a list of days, such as ["sat", "sun"]',
      })
      .min(1, "is empty: omit it to allow every day")
      .transform((entries) => entries.flatMap(expandDays))
      .pipe(z.array(day))
      .optional(),
    start: timeOfDay,
    end: timeOfDay,
    timeZone: timeZone.optional(),
  },
  { error: "must be an object" },
);

/** When changes may begin; every day and UTC are the defaults. */
export const maintenanceWindows = z.array(maintenanceWindow.transform(withDefaults), {
  error: "must be a list of windows, each with start and end",
});

function withDefaults(window: z.output<typeof maintenanceWindow>): MaintenanceWindow {
  const { days = weekdays, start, end, timeZone: zone = "UTC" } = window;
  return { days, start, end, timeZone: zone };
}

function isTimeZone(name: string): boolean {
  return unlessThrown(() => new Intl.DateTimeFormat("en", { timeZone: name })) !== undefined;
}

// The duration must allow several renewal attempts, but a killed run must not block the cluster forever.
const minDuration = 15;
const maxDuration = 3_600;

/** A DNS subdomain, as names of Leases are (Kubernetes: Object Names and IDs). */
export const leaseName = z
  .string({ error: "must be text" })
  .regex(
    /^(?=.{1,253}$)[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/,
    "must be the name of a Kubernetes object: lower-case letters, digits, - and . only",
  );

/** A DNS label, as names of namespaces are (Kubernetes: Object Names and IDs). */
export const leaseNamespace = z
  .string({ error: "must be text" })
  .regex(
    /^(?=.{1,63}$)[a-z0-9]([-a-z0-9]*[a-z0-9])?$/,
    "must be the name of a namespace: lower-case letters, digits and - only",
  );

/** In milliseconds. */
export const leaseSeconds = z.unknown().transform((value, context) => {
  const seconds = integerInRange(readSeconds(value), minDuration, maxDuration);
  if (seconds !== undefined) return seconds * 1000;
  context.addIssue(
    `must be a whole number of seconds from ${minDuration} to ${maxDuration}, such as 120 or "2m"`,
  );
  return z.NEVER;
});
