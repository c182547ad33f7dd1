import { type MaintenanceWindow, type Weekday, weekdays } from "./request";

const minutesOfDay = 1_440;

const minutesOfWeek = 7 * minutesOfDay;

/**
 * When the next window opens: `sat 22:00 (Europe/Berlin)`. Undefined if changes may begin now. `now` is in
 * milliseconds since 1970.
 */
export function closedUntil(
  windows: readonly MaintenanceWindow[],
  now: number,
): string | undefined {
  if (windows.some((window) => isOpen(window, now))) return undefined;
  const openings = windows.flatMap((window) => openingsOf(window, now));
  return openings.toSorted((left, right) => left.wait - right.wait)[0]?.text;
}

/** Minutes available to a run that starts as early as allowed; undefined if there are no windows. */
export function firstWindow(
  windows: readonly MaintenanceWindow[],
  now: number,
): number | undefined {
  if (windows.length === 0) return undefined;
  const left = windows.map((window) => Math.max(...minutesLeft(window, now)));
  if (left.some((minutes) => minutes > 0)) return Math.max(...left);
  const openings = windows.flatMap((window) => openingsOf(window, now));
  return openings.toSorted((one, other) => one.wait - other.wait)[0]?.length;
}

/** The next opening on each of the window's days, with the wait and the length in minutes. */
function openingsOf(window: MaintenanceWindow, now: number) {
  const minute = minuteOfWeek(window, now);
  return window.days.map((day) => ({
    wait: minutesBetween(minute, opening(window, day)),
    length: lengthOf(window),
    text: `${day} ${timeOfDay(window.start)} (${window.timeZone})`,
  }));
}

function isOpen(window: MaintenanceWindow, now: number): boolean {
  return minutesLeft(window, now).some((minutes) => minutes > 0);
}

/** For each of the window's days, the minutes until it closes; zero or less if it has closed. */
function minutesLeft(window: MaintenanceWindow, now: number): readonly number[] {
  const minute = minuteOfWeek(window, now);
  return window.days.map((day) => lengthOf(window) - minutesBetween(opening(window, day), minute));
}

function lengthOf({ start, end }: MaintenanceWindow): number {
  return end > start ? end - start : end - start + minutesOfDay;
}

/** In minutes since Monday, 0:00. */
function opening({ start }: MaintenanceWindow, day: Weekday): number {
  return weekdays.indexOf(day) * minutesOfDay + start;
}

/** Minutes from one minute of the week to the next occurrence of another. */
function minutesBetween(from: number, to: number): number {
  return (to - from + 2 * minutesOfWeek) % minutesOfWeek;
}

/** Minutes since Monday, 0:00, in the window's time zone. */
function minuteOfWeek({ timeZone }: MaintenanceWindow, now: number): number {
  const format = new Intl.DateTimeFormat("en-GB", {
    timeZone,
    weekday: "short",
    hour: "2-digit",
    minute: "2-digit",
    hourCycle: "h23",
  });
  const parts = new Map(format.formatToParts(now).map(({ type, value }) => [type, value]));
  const day = weekdays.findIndex((name) => name === parts.get("weekday")?.toLowerCase());
  return day * minutesOfDay + Number(parts.get("hour")) * 60 + Number(parts.get("minute"));
}

function timeOfDay(minute: number): string {
  const [hours, minutes] = [Math.floor(minute / 60), minute % 60];
  return [hours, minutes].map((part) => String(part).padStart(2, "0")).join(":");
}
