import { isAbsolute } from "node:path";
import { describeDiagnosis } from "../model/diagnosis";
import { holderIdentity, holderOf } from "../model/holder";
import { lineOf, listed } from "../model/text";
import type { LeaseRecord } from "./run-record";
import { isFailing, type Regression } from "../model/regression";
import type { BegunHop } from "../model/unresolved";

const maxListedNodes = 10;

/** The message for the run that follows an unfinished one. */
export function describePreviousRun(record: LeaseRecord): string {
  return `${describeUnfinishedRun(record)} This run plans from the current state of the cluster.`;
}

/** What an earlier run was doing and where its backup is, as one sanitized line. */
export function describeUnfinishedRun(record: LeaseRecord, { omitsFailure = false } = {}): string {
  const { run, startedAt, step, backup, nodes, diagnosis, failure } = record;
  const subject =
    omitsFailure && failure !== undefined
      ? "The run that failed"
      : "The previous run did not finish";
  const began = `${subject}: ${holderOf({ holder: holderIdentity(run) })}, started ${timeText(startedAt)}.`;
  const at = step === undefined ? "" : ` It was at step ${stepText(step)}.`;
  const names = nodes.map(({ node }) => lineOf(node));
  const left =
    nodes.length === 0 ? "" : ` It left annotations on ${listed(names, maxListedNodes)}.`;
  const saved = backup === undefined ? "" : ` ${backupText(backup, run)}`;
  const ending = failure === undefined ? " It recorded no failure." : "";
  const summary = `${began}${ending}${at}${left}${saved}`;
  if (omitsFailure) return summary;
  const failed =
    failure === undefined ? [] : [`It ${describeFailure(failure, record.failedChecks)}.`];
  const causes = diagnosis ? [describeDiagnosis(diagnosis)] : regressionLines(record.hop);
  return [summary, ...failed, ...causes].join(" ");
}

/** `failed with HEALTH_CHECK_CLOSED (failing health checks: no critical alert)`, sanitized. */
export function describeFailure(code: string, checks: readonly string[] = []): string {
  const names =
    checks.length === 0 ? "" : ` (failing health checks: ${checks.map(lineOf).join("; ")})`;
  return `failed with ${lineOf(code)}${names}`;
}

/** Such as `on worker-1: pod default/web-1 is in a crash loop`, sanitized. */
export function describeRegression({ nodes, symptom }: Regression): string {
  const where = nodes.length === 0 ? "in the cluster" : `on ${listed(nodes.map(lineOf))}`;
  return `${where}: ${lineOf(symptom)}`;
}

/** A sentence for each regression that was failing when a run last observed it. */
export function regressionLines(hop: BegunHop | undefined): readonly string[] {
  const failing = hop?.regressions?.filter(isFailing) ?? [];
  return failing.map((each) => `Unresolved regression ${describeRegression(each)}.`);
}

/** The holder's current step and backup, one line each. Empty if the record is another run's. */
export function describeProgress(
  { run, step, backup, hop }: LeaseRecord,
  { holder }: { readonly holder: string },
): readonly string[] {
  if (holderIdentity(run) !== holder) return [];
  return [
    ...(step === undefined ? [] : [`At step ${stepText(step)}.`]),
    ...(backup === undefined ? [] : [backupText(backup, run)]),
    ...regressionLines(hop),
  ];
}

function stepText({ name, since }: NonNullable<LeaseRecord["step"]>): string {
  return `${lineOf(name)} since ${timeText(since)}`;
}

function backupText(backup: string, { host }: LeaseRecord["run"]): string {
  const location = lineOf(backup);
  // A backup in a bucket is not tied to a host.
  return isAbsolute(backup)
    ? `Its etcd backup is ${location} on ${lineOf(host)}.`
    : `Its etcd backup is ${location}.`;
}

function timeText(time: number): string {
  return new Date(time).toISOString().replace(/T(\d\d:\d\d).*/, " $1 UTC");
}
