import assert from "node:assert/strict";
import type { Properties } from "../../../../provider/lifecycle/engine/properties";
import { withPrintedEntry } from "../../runner/config-commands";
import type { Outage } from "../../scores/outages";
import { hourMs } from "../applications";
import { watchSafety } from "../invariants";
import { hasBlamed, wrongBlame } from "./blame";
import { findException } from "./exceptions";
import { readImages } from "./images";
import { type Job, type Log, type OpenRow, openRow, remainingDamage } from "./open-row";
import { type Reach, trackReach } from "./reach";
import { applyRemedy, firstRemedy } from "./remedy";
import { fixedVersions, initialVersions, requestedVersions } from "./requests";
import { isCoincidence, type Row, isFailureOfSystem } from "./row";
import {
  falseSuccess,
  unreportedImages,
  type Verdict,
  missingRollback,
  missingHold,
  furtherNodes,
} from "./verdicts";
import { runPastObstacle } from "./obstacles";
import { whyOnlyStops, whyUncontained } from "./only-stops";

export interface RowResult {
  readonly jobs: readonly Job[];
  /** One for each promise that the row has put to the test. */
  readonly verdicts: readonly Verdict[];
  readonly outage: Outage;
  /** The upgrade had succeeded when the fault first showed. */
  readonly showsAfterRun: boolean;
  /** Until the first job has ended, or with an obstacle the next one. */
  readonly reach: Reach;
}

/** Runs the upgrade and what the operator does next, and evaluates the promises. */
export async function runRow(row: Row, log?: Log): Promise<RowResult> {
  const open = await openRow(row, log);
  const { stack, jobs } = open;
  const checker = watchSafety(stack);
  const initial = readImages(stack.sim);
  const request = { ...stack.request, ...requestedVersions(row) };
  const verdicts: Verdict[] = [];
  const record = (promise: Verdict["promise"], breach: string | undefined): void => {
    const exception = breach && findException(open, promise);
    verdicts.push({ promise, breach, exception });
  };

  const endReach = trackReach(open);
  const first = await runPastObstacle(open, request);
  const reach = endReach();
  assert.ok(
    jobs.some(({ installed }) => installed.length > 0) || stack.logged("down").length > 0,
    `The row tests nothing, because its upgrade has not begun: ${first.code}`,
  );
  for (const { hasSucceeded, failedCommands } of jobs)
    if (failedCommands.includes("upgradeKubernetes"))
      record("applied manifests", hasSucceeded ? "the job succeeds" : undefined);
  const isCaught = !isCoincidence(row) && first.exposure.hasShown && !first.hasSucceeded;
  const isRollbackDue = isCaught && row.rollbackOnFailure;
  if (isRollbackDue) {
    const breach = missingRollback(first);
    verdicts.push({ promise: "rolled back", breach, exception: breach && whyOnlyStops(row) });
  }
  await stack.wait(hourMs);
  // If the obstacle has come too late, the job after it had nothing left to do.
  const last = jobs.findLast(({ installed, boots }) => installed.length + boots > 0) ?? first;
  const showsAfterRun =
    first.hasSucceeded && last.hasSucceeded && last.showingMs === 0 && open.isShowing();
  if (row.next === "hourly job") {
    if (!first.hasSucceeded && !isCoincidence(row)) await runHourlyJobs(open, request);
    if (isRollbackDue && !first.exposure.remains)
      record("held", missingHold(jobs.slice(jobs.indexOf(first) + 1), allowedTries(row)));
  } else if (!first.hasSucceeded || (open.isShowing() && row.next !== "printed remedy")) {
    record("way out", await takeWayOut(open, first, request));
  }
  if (!isCoincidence(row)) {
    const breach = furtherNodes(jobs);
    verdicts.push({ promise: "contained", breach, exception: breach && whyUncontained(row) });
  }
  const blames = jobs.map(({ blame }) => blame);
  if (!isCoincidence(row) && blames.some(hasBlamed))
    record("true culprit", wrongBlame(row, blames));
  if (!isCoincidence(row)) record("true success", falseSuccess(jobs));
  else if (first.hasSucceeded) record("no false hold", undefined);
  else if (!isAbandoned(open, first)) {
    const { hasSucceeded, code } = await runHourlyJobs(open, request);
    record("no false hold", hasSucceeded ? undefined : `still ${code}`);
  }
  record("reported images", unreportedImages(jobs, initial));
  record(
    "safety",
    checker.finish()[0]?.invariant ?? jobs.find(({ code }) => code === "RUN_BROKE")?.code,
  );
  return { jobs, verdicts, outage: open.outage(), showsAfterRun, reach };
}

/** One node that reboots or fills its disk may have a fault of its own. */
function allowedTries(row: Row): number {
  const mayBeOfMachine = row.symptom === "keeps rebooting" || row.symptom === "fills the disk";
  return isFailureOfSystem(row) && !mayBeOfMachine ? 0 : 1;
}

/** The operator has moved on to another version, or has rejected this one with talosctl or kubectl. */
function isAbandoned({ row, stack }: OpenRow, first: Job): boolean {
  const remedy = row.next === "printed remedy" ? firstRemedy(first.text) : [];
  if (remedy.some((command) => command.startsWith("kubectl"))) return true;
  return row.next === "fixed release" || stack.sim.log.some(({ by }) => by === "operator");
}

/** Two jobs, because the first may only finish or cancel a rollback. */
async function runHourlyJobs({ runJob, stack }: OpenRow, request: Properties): Promise<Job> {
  const job = await runJob(request);
  if (job.hasSucceeded) return job;
  await stack.wait(hourMs);
  return runJob(request);
}

/** Returns why it is a dead end, if it is one. */
async function takeWayOut(
  open: OpenRow,
  first: Job,
  request: Properties,
): Promise<string | undefined> {
  if (open.row.next === "printed remedy") {
    // This part of the advice has no command, because the configuration has another owner.
    if (first.text.includes("still staged")) open.culprit.configure?.("previous");
    return followRemedy(open, firstRemedy(first.text), request, furtherRemedies(open.row));
  }
  const edited = { ...request, ...commit(open) };
  let job = await open.runJob(edited);
  // After a success, one refusal guards against a stale branch. Its other command would undo the revert.
  if (first.hasSucceeded && job.code?.endsWith("_DOWNGRADE") === true) {
    const consent = job.text.match(/pulumi config set allow .*?(?= &&|$)/gm) ?? [];
    return followRemedy(open, consent, edited);
  }
  // What has failed since a success is fixed by a declared repair.
  const isUnhealthy = job.code === "HEALTH_CHECK_FAILED" || job.code === "HEALTH_CHECK_CLOSED";
  if (first.hasSucceeded && isUnhealthy && job.text.includes("repair-from:"))
    job = await open.runJob(withPrintedEntry(edited, job.text, "repair-from:"));
  return (await remainingDamage(open)) ?? (job.hasSucceeded ? undefined : "the job fails");
}

/** Makes the next commit's change of the machine configuration, and returns its versions. */
function commit({ row, culprit: { configure, fixedIn } }: OpenRow): Properties {
  const isRevert = row.next === "reverted commit";
  configure?.(isRevert ? "previous" : "fixed");
  if (isRevert) return initialVersions(row);
  return fixedIn === undefined ? {} : { [fixedIn]: fixedVersions(row)[fixedIn] };
}

/** A rollback takes several rounds if the symptom does not show which part is guilty, and so may the operator. */
function furtherRemedies({ symptom }: Row): number {
  return symptom === "never starts" || symptom === "crashes later" ? 0 : 2;
}

/** The hourly job runs afterwards in any case. It must succeed if the remedy has edited the stack. */
async function followRemedy(
  open: OpenRow,
  commands: readonly string[],
  request: Properties,
  further = 0,
): Promise<string | undefined> {
  const edited = await applyRemedy(open.stack, request, commands);
  const job = await open.runJob(edited);
  const damage = await remainingDamage(open);
  if (damage !== undefined && commands.length > 0 && further > 0)
    return followRemedy(open, firstRemedy(job.text), edited, further - 1);
  if (damage !== undefined) return commands.length === 0 ? "no remedy is printed" : damage;
  return job.hasSucceeded || edited === request ? undefined : "the job fails";
}
