import type { UpgradeError } from "../../../errors/upgrade-error";
import { lossSignals, type SignalName, updateEvidence } from "../../../model/regression";
import { unlessPortError } from "../../../ports";
import { describeUnreadyPod, stallReason } from "../../../workloads/failing-pods";
import { isActive, type PodFacts } from "../../../workloads/pod";
import { steadyMsFor } from "../../../workloads/pod-symptoms";
import { templateKey, workloadName } from "../../../workloads/workload";
import { checksFailedError, requireHealthChecks } from "../../cluster/checks/checks";
import { concludeRegression, recoveryAfterRevert, reportRegression } from "../../job/regressions";
import { failsHealthCheck } from "../../analysis/blame/blame-health-checks";
import { retestRegression } from "../../analysis/signals/detect-regressions";
import { awaitPods, unsteadiness } from "../../cluster/workloads/await-pods";
import {
  hasRecovered,
  isConfirmed,
  needsRollbackTest,
  type ObservedRegression,
} from "../../job/owners/judge";
import type { RunState } from "../../job/run-state";
import { excuseOf } from "../../cluster/workloads/excuses";
import { watchUntil } from "../../upgrade/node/watch-until";
import { problemOf } from "./outcomes";

const restartMs = 120_000;
const maxSteadyMs = 300_000;
const watchIntervalMs = 30_000;

/** What the signals have seen after a rollback that was a counter-test. */
export interface Retest {
  /** The error of a regression that is now confirmed. */
  readonly confirmed?: UpgradeError | undefined;
  /** The error of one that was not seen to end. */
  readonly unconfirmed?: UpgradeError | undefined;
}

/** The open regressions for which a rollback is the counter-test. */
export function testedRegressions(
  run: Pick<RunState, "regressions">,
  signal?: SignalName,
): readonly ObservedRegression[] {
  return run.regressions
    .concluded()
    .filter(needsRollbackTest)
    .filter((each) => signal === undefined || each.signal === signal);
}

export function concludeTests(
  run: RunState,
  regressions: readonly ObservedRegression[],
  result: "works" | "keeps-failing",
): void {
  for (const each of regressions) {
    const withoutChange = result === "works" ? recoveryAfterRevert(run, each) : result;
    concludeRegression(run, updateEvidence(each, { withoutChange }));
  }
}

/**
 * A pod that has waited for a restored node is scheduled some seconds after the uncordon, and cannot be tested before.
 * Returns the workloads that are still waiting at the deadline.
 */
export async function awaitScheduling(run: RunState): Promise<readonly string[]> {
  const untested: string[] = [];
  for (const { subject } of testedRegressions(run, "pods")) {
    const isTested = (pod: PodFacts): boolean => isActive(pod) && templateKey(pod) === subject;
    const pending = await awaitPods(run, {
      what: "the pods of the test to be scheduled",
      deadlineMs: run.request.timeouts.recoveryMs,
      problemOf: (pod, all) => {
        if (pod.node !== "" || !isTested(pod)) return undefined;
        const hasOther = all.filter(isTested).some(({ node }) => run.changes.isRolledBack(node));
        return hasOther ? undefined : describeUnreadyPod(pod);
      },
    });
    if (pending !== undefined) untested.push(workloadName(pending.pod));
  }
  return untested;
}

/** Call once the nodes are back in service. */
export async function retestSignals(
  run: RunState,
  regressions: readonly ObservedRegression[],
): Promise<Retest> {
  let result: Retest = {};
  for (const regression of regressions) {
    const report = await retestRegression(run, regression);
    if (report === undefined) continue;
    reportRegression(run, report);
    concludeRegression(run, report);
    if (isConfirmed(report)) result = { ...result, confirmed: report.toError("confirmed") };
    else if (report.evidence.withoutChange !== "recovers-late")
      result = { ...result, unconfirmed: report.toError("open") };
  }
  return result;
}

/**
 * Requires that what a node's verification does not cover works again, such as the endpoint. Pods have trials of their own.
 *
 * @throws UpgradeError CHECKS_FAILED, RUN_STOPPED, CLUSTER_CALL_FAILED.
 */
export async function requireEnded(
  run: RunState,
  regressions: readonly ObservedRegression[],
): Promise<void> {
  for (const regression of regressions.filter(({ signal }) => signal !== "pods")) {
    const report = await retestRegression(run, regression);
    if (report !== undefined && !hasRecovered(report.evidence))
      throw checksFailedError({ what: "the failure to end" }, report.symptom, "");
  }
}

/**
 * Requires that the pressure for which these nodes were rolled back has ended.
 *
 * @throws UpgradeError CHECKS_FAILED, RUN_STOPPED, CLUSTER_CALL_FAILED.
 */
export function requireRelief(run: RunState, nodes: readonly string[]): Promise<void> {
  const pressures = run.regressions
    .concluded()
    .filter(({ signal, subject }) => signal === "node-pressure" && nodes.includes(subject));
  return requireEnded(run, pressures);
}

/**
 * The reboot of a rollback also ends a loss that begins some time after each boot. So these nodes are watched for as long
 * as in a second try, from `since` in the cluster's time. Pods and reboots get that time in their own tests.
 *
 * @throws UpgradeError CHECKS_FAILED with the node, if its loss returns; RUN_STOPPED, CLUSTER_CALL_FAILED.
 */
export async function requireLossesStayAway(
  run: RunState,
  nodes: readonly string[],
  since: number,
): Promise<void> {
  const losses = run.regressions
    .concluded()
    .filter(({ signal }) => lossSignals.some((each) => each === signal))
    .filter((each) => nodes.includes(each.subject) && isConfirmed(each));
  if (losses.length === 0) return;
  const { watchMs = 0 } = run.hopRecord.current?.secondTry ?? {};
  const what = "the rollback to outlast the failure";
  await watchUntil(run, {
    wait: { what },
    until: since + watchMs,
    durationMs: watchMs,
    intervalMs: watchIntervalMs,
    where: "while it observed the rollback",
    poll: async () => {
      for (const loss of losses) {
        const report = await retestRegression(run, loss);
        if (report === undefined || hasRecovered(report.evidence)) continue;
        reportRegression(run, report);
        concludeRegression(run, report);
        throw checksFailedError({ what, node: loss.subject }, report.symptom, "");
      }
    },
  });
}

/** Waits for the user's health checks, and concludes their regressions. Returns the error if one keeps failing. */
export async function retestHealthChecks(run: RunState): Promise<UpgradeError | undefined> {
  const problem = await problemOf(requireHealthChecks(run, "after the rollback"));
  // The check that fails now may be only a guard.
  const isFailing = problem !== undefined && (await failsHealthCheck(run));
  concludeTests(run, testedRegressions(run, "health-check"), isFailing ? "keeps-failing" : "works");
  return problem;
}

/** The pods that the kubelet would keep in their backoff for up to five minutes after a revert. */
export async function findCrashedPods(
  run: RunState,
  earlier: readonly PodFacts[] = [],
): Promise<readonly PodFacts[]> {
  const pods = (await unlessPortError(run.ports.kubernetes.listPods({}))) ?? [];
  const isReplaced = (pod: PodFacts): boolean => pod.controller !== undefined && !pod.isMirror;
  const hasCrashed = (pod: PodFacts): boolean =>
    stallReason(pod) === "CrashLoopBackOff" || earlier.some(({ uid }) => uid === pod.uid);
  return pods
    .filter((pod) => isActive(pod) && isReplaced(pod))
    .filter((pod) => hasCrashed(pod) && excuseOf(run, pod) === undefined);
}

/** Returns the error if a replacement crashes too. */
export async function awaitSteadyReplacements(
  run: RunState,
  crashed: readonly PodFacts[],
): Promise<UpgradeError | undefined> {
  if (crashed.length === 0) return undefined;
  const steadyMs = Math.min(maxSteadyMs, Math.max(...crashed.map(steadyMsFor)));
  const templates = new Set(crashed.map(templateKey));
  const what = "the restarted pods to keep running";
  const problem = await awaitPods(run, {
    what,
    deadlineMs: steadyMs + restartMs,
    problemOf: (pod) =>
      templates.has(templateKey(pod)) && excuseOf(run, pod) === undefined
        ? unsteadiness(run, pod, steadyMs)
        : undefined,
  });
  return problem && checksFailedError({ what }, problem.reason, "");
}
