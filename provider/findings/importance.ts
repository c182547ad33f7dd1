import { gateClosed, paused } from "../model/gate";
import type { Finding } from "../model/plan";

/** From the most important. `vital` is a loss, or something that the user must do or know for the upgrade to go on. */
export const importances = ["blocker", "vital", "warning", "note", "routine"] as const;

export type Importance = (typeof importances)[number];

/** As warnings, these delete data, objects or work, or take an application down for good. */
const losses: readonly string[] = [
  "application-stopped",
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

const requiredActions: readonly string[] = [
  ...explainsUpdate,
  "application-needs-action",
  "stored-configurations",
];

/** As notes, these still announce an accepted loss, that of the way back, or a node that may not start. */
const risks: readonly string[] = [
  "allow-in-force",
  "backup-only-local",
  "no-rollback",
  "time-sync-uses-nts",
];

/** Most previews have some of these notes, whatever the release changes. */
const routineNotes: readonly string[] = [
  "backup-planned",
  "drain-duration",
  "image-unknown",
  "manifest-pruned",
  "pod-network-unchecked",
  "release-not-reviewed",
  "talos-patch-kept",
  "talos-patches-bundled",
];

export function isDecision(finding: Finding): boolean {
  return !["note", "routine"].includes(importanceOf(finding));
}

export function importanceOf({ code, severity }: Finding): Importance {
  if (severity === "blocker") return "blocker";
  if (requiredActions.includes(code)) return "vital";
  if (severity === "warning") return losses.includes(code) ? "vital" : "warning";
  if (risks.includes(code)) return "warning";
  return routineNotes.includes(code) ? "routine" : "note";
}
