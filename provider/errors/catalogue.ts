import { backupErrors } from "./catalogue/backup-errors";
import { commandLineErrors } from "./catalogue/command-line-errors";
import { imageErrors } from "./catalogue/image-errors";
import { inputsErrors, planErrors } from "./catalogue/plan-errors";
import { leaseErrors, lifecycleErrors } from "./catalogue/lifecycle-errors";
import { observeErrors } from "./catalogue/observe-errors";
import { talosctlErrors } from "./catalogue/talosctl-errors";
import { rebootErrors, rollErrors } from "./catalogue/node-errors";
import { runErrors } from "./catalogue/run-errors";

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
  ...leaseErrors,
  ...talosctlErrors,
  ...lifecycleErrors,
  ...commandLineErrors,
} as const;

export type ErrorCode = keyof typeof catalogue;
