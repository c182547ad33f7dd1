import type { HealthCheck, Hook } from "../../../../provider/model/request";
import type { ExternalCommandResult } from "../../../../provider/ports/external";

const minute = 60_000;

export const check = {
  kind: "command",
  command: ["storage-is-well"],
  description: "storage",
  timeoutMs: 10 * minute,
  skipAfterHooks: false,
} as const satisfies HealthCheck;

export const sim = { workers: 2, workloads: [] };
export const failed: ExternalCommandResult = {
  exitCode: 1,
  outcome: "it exited with code 1: rebalancing",
};

/** A whole command line as the first element, a common user error. Only the executable's name may be printed. */
export const hook = (name: string): Hook => ({
  kind: "command",
  command: [`${name} --pin hunter2`],
  timeoutMs: minute,
});
