import { weekdays } from "../model/request";

const fullNames = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];

/** Turns `Saturday`, `Sun` and ranges such as `fri-mon` into short names. Leaves anything else for validation. */
export function expandDays(entry: string): string[] {
  return entry.split(",").flatMap(expandRange);
}

function expandRange(entry: string): string[] {
  const [first = -1, last = first, ...more] = entry.split("-").map(indexOfDay);
  if (first < 0 || last < 0 || more.length > 0) return [entry];
  const end = last < first ? last + weekdays.length : last;
  return [...weekdays, ...weekdays].slice(first, end + 1);
}

function indexOfDay(text: string): number {
  const name = text.trim().toLowerCase();
  return weekdays.findIndex((short, index) => name === short || name === fullNames[index]);
}
