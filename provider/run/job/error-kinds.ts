import type { ErrorCode } from "../../errors/catalogue";
import { UpgradeError } from "../../errors/upgrade-error";

/**
 * What the wait that ended with an error has observed. It says where to look for evidence, and blames nothing.
 *
 * - `bad-boot`: the node has not come back, or has come back with another system.
 * - `stuck`: the node runs neither its old system nor its new one.
 * - `fell-back`: the node runs its old system again.
 * - `out-of-reach`: the node is no longer this run's to change.
 * - `cluster`, `workloads`, `health-check`: these were unhealthy at their deadline.
 * - `regression`: a signal has reported one.
 * - `refused`: the run has not started a change. An earlier failure may be the reason.
 */
export type ErrorKind =
  | "bad-boot"
  | "stuck"
  | "fell-back"
  | "out-of-reach"
  | "cluster"
  | "workloads"
  | "health-check"
  | "regression"
  | "refused";

/** Any other error, such as a stop or a failed hook, says nothing about health. */
const kinds = new Map<string, ErrorKind>(
  Object.entries({
    NODE_NOT_BACK: "bad-boot",
    NODE_CAME_BACK_DIFFERENT: "bad-boot",
    NODE_SHUTDOWN_HANGS: "stuck",
    NODE_IN_MAINTENANCE: "stuck",
    NODE_FELL_BACK: "fell-back",
    NODE_LEFT_KUBERNETES: "out-of-reach",
    NODE_RENAMED: "out-of-reach",
    LEASE_LOST: "out-of-reach",
    CHECKS_FAILED: "cluster",
    COMPONENT_NOT_READY: "cluster",
    KUBERNETES_NOT_UPGRADED: "cluster",
    QUORUM_AT_RISK: "cluster",
    HEALTH_CHECK_FAILED: "cluster",
    NODE_HAS_LESS: "workloads",
    LAST_REPLICA_NOT_BACK: "workloads",
    SOAK_FAILED: "workloads",
    HEALTH_CHECK_CLOSED: "health-check",
    CHANGED_NODE_DEGRADED: "regression",
    CHANGED_NODE_REBOOTED: "regression",
    CHANGED_NODE_UNHEALTHY: "regression",
    CHANGE_BREAKS_NODE: "regression",
    CHANGE_BREAKS_PODS: "regression",
    ROLLOUT_FAILED: "regression",
    ROLLBACK_UNFINISHED: "regression",
    NODE_UNREADABLE: "refused",
    PLAN_REFUSED: "refused",
  } as const satisfies Partial<Record<ErrorCode, ErrorKind>>),
);

export function kindOfCode(code: string): ErrorKind | undefined {
  return kinds.get(code);
}

/** The failures of parallel workers share one error. */
export function causesOf(error: unknown): readonly UpgradeError[] {
  if (!(error instanceof UpgradeError)) return [];
  const isShared = error.code === "WORKERS_FAILED" || "otherCauses" in error.values;
  return isShared && error.cause instanceof AggregateError
    ? error.cause.errors.flatMap(causesOf)
    : [error];
}

/** The same, where one error stands for all workers that have failed in the same way. */
export function distinctCausesOf(error: UpgradeError): readonly UpgradeError[] {
  return error.code === "WORKERS_FAILED" && error.cause instanceof AggregateError
    ? error.cause.errors.filter((each) => each instanceof UpgradeError)
    : [error];
}

export function hasKind(error: unknown, ...wanted: readonly ErrorKind[]): boolean {
  return causesOf(error).some(({ code }) => wanted.some((kind) => kind === kindOfCode(code)));
}

/** The cause of HEALTH_CHECK_CLOSED if every failing check has `guardOnly`. */
export const failingGuards = "only checks that guard the next change fail";

export function isOfGuards({ cause }: UpgradeError): boolean {
  return cause === failingGuards;
}

/** Whether all that fails are pods that cannot pull their images. */
export function isOfPulls({ values }: UpgradeError): boolean {
  return values["cause"] === "image-pull";
}

/** Whether the error describes how a reboot has ended. */
export function isOfBoot(error: unknown): boolean {
  return hasKind(error, "bad-boot", "stuck", "fell-back");
}

/** Whether the run has found the cluster unhealthy, as opposed to being unable to change it. */
export function isOfHealth(error: unknown): boolean {
  return hasKind(error, "cluster", "workloads", "health-check");
}
