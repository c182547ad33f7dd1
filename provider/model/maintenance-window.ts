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
  return longestOpen(windows, now) > 0 ? undefined : nextOpening(windows, now)?.text;
}

/** Minutes available to a run that starts as early as allowed; undefined if there are no windows. */
export function firstWindow(
  windows: readonly MaintenanceWindow[],
  now: number,
): number | undefined {
  const left = longestOpen(windows, now);
  return left > 0 ? left : nextOpening(windows, now)?.length;
}

/** With the wait and the length in minutes. */
function nextOpening(windows: readonly MaintenanceWindow[], now: number) {
  const openings = windows.flatMap((window) => {
    const minute = minuteOfWeek(window, now);
    return window.days.map((day) => ({
      wait: minutesBetween(minute, opening(window, day)),
      length: lengthOf(window),
      text: `${day} ${timeOfDay(window.start)} (${window.timeZone})`,
    }));
  });
  return openings.toSorted((left, right) => left.wait - right.wait)[0];
}

/** The minutes until the last open window closes; zero or less if none is open. */
function longestOpen(windows: readonly MaintenanceWindow[], now: number): number {
  return Math.max(...windows.flatMap((window) => minutesLeft(window, now)));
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
