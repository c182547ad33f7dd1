import { gateClosed, paused } from "../model/gate";
import type { Finding } from "../model/plan";

/**
 * From the most important. `vital` is a loss, or something that the user must do or know for the upgrade to go on.
 * `change` is a note about something that the run replaces, and that no step of the plan names.
 */
export const importances = ["blocker", "vital", "warning", "change", "note", "routine"] as const;

export type Importance = (typeof importances)[number];

/** As warnings, these delete data, objects or work, or take an application down for good. */
const losses: readonly string[] = [
  "application-stopped",
  "data-in-emptydir",
  "drain-blocked-by-budget",
  "drain-has-many-budgets",
  "drain-has-no-place",
  "etcd-minor-upgrade",
  "job-killed",
  "kernel-arguments-dropped",
  "manifest-downgrade",
  "manifest-overwritten",
  "manifest-pruned",
  "no-rollback",
  "pod-cannot-restart",
  "volume-with-last-copy",
  "volume-with-one-copy",
];

/** These say why nothing happens, or what a reboot activates besides the plan. */
export const explainsUpdate: readonly string[] = [
  gateClosed,
  paused,
  "windows-closed",
  "configuration-staged",
];

const requiredActions: readonly string[] = [...explainsUpdate, "application-needs-action"];

/** As notes, these still announce an accepted loss, that of the way back, or a node that may not start. */
const risks: readonly string[] = ["allow-in-force", "no-rollback", "time-sync-uses-nts"];

const changes: readonly string[] = ["manifest-changes-unknown", "manifest-changes-workload"];

/** Most previews have some of these notes, whatever the release changes. */
const routineNotes: readonly string[] = [
  "drain-duration",
  "image-unknown",
  "manifest-pruned",
  "pod-network-unchecked",
  "release-not-reviewed",
  "talos-patch-kept",
  "talos-patches-bundled",
];

export function importanceOf({ code, severity }: Finding): Importance {
  if (severity === "blocker") return "blocker";
  if (requiredActions.includes(code)) return "vital";
  if (severity === "warning") return losses.includes(code) ? "vital" : "warning";
  if (risks.includes(code)) return "warning";
  if (changes.includes(code)) return "change";
  return routineNotes.includes(code) ? "routine" : "note";
}

/** Whether a screen lists it under its notes, after the decisions and the effects. */
export function isNoteLevel(importance: Importance): boolean {
  return importances.indexOf(importance) > importances.indexOf("warning");
}
