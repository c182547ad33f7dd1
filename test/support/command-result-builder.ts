import type { CommandResult } from "../../provider/ports";

/** The result of a successful, silent talosctl, with changes. */
export function buildCommandResult(end: Partial<CommandResult> = {}): CommandResult {
  return {
    exitCode: 0,
    signal: undefined,
    timedOut: false,
    stdout: "",
    stderr: "",
    durationMs: 1,
    ...end,
  };
}
