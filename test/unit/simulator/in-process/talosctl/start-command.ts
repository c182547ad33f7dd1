import type { CommandOptions, CommandResult } from "../../../../../provider/ports";
import { createProcessLifetime } from "../../../../../simulator/in-process/process-lifetime";
import {
  runCommand,
  type RunningCommand,
} from "../../../../../simulator/in-process/talosctl/command";
import type { StartedCluster } from "../start-cluster";

/** Runs a function as a talosctl command against the cluster. */
export function runIn(
  { sim, settle }: StartedCluster,
  body: (command: RunningCommand) => Promise<void>,
  options: Partial<CommandOptions> = {},
): Promise<CommandResult> {
  const place = { sim, lifetime: createProcessLifetime(sim) };
  return settle(runCommand(place, { deadlineMs: 3_600_000, ...options }, body));
}
