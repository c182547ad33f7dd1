import { closedUntil } from "../../model/maintenance-window";
import type { Finding } from "../../model/plan";
import { describeDuration } from "../../model/text";
import type { Facts } from "../facts";
import { totalDuration } from "./drain-duration";

/** A job finishes its node after the limit, so the count may be one too high. */
export function severalJobs(facts: Facts): readonly Finding[] {
  const { runMs } = facts.request.timeouts;
  if (runMs === undefined) return [];
  const jobs = Math.ceil((totalDuration(facts) ?? 0) / runMs);
  if (jobs < 2) return [];
  return [
    {
      code: "several-jobs",
      severity: "note",
      message: `The upgrade takes about ${jobs} runs, because timeouts.runSeconds stops each after ${describeDuration(runMs)}.`,
      remedy: "Each run continues where the last one stopped.",
    },
  ];
}

/** A window that is closed now has its own finding. */
export function shortWindow(facts: Facts): readonly Finding[] {
  const { request, now } = facts;
  const windows = request.maintenanceWindows;
  if (windows.length === 0 || closedUntil(windows, now) !== undefined) return [];
  const next = closedUntil(windows, now + (totalDuration(facts) ?? 0));
  if (next === undefined) return [];
  return [
    {
      code: "window-too-short",
      severity: "note",
      message: `The maintenance window closes before the upgrade is expected to be done. The next opens ${next}.`,
      remedy: "pulumi up stops between two changes; run it again then.",
    },
  ];
}
