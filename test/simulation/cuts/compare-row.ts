import assert from "node:assert/strict";
import { hourMs } from "../bad-changes/applications";
import type { Row } from "../bad-changes/promises/row";
import { watchSafety } from "../bad-changes/invariants";
import { type Job, type Log, openRow } from "../bad-changes/promises/open-row";
import { trackReach } from "../bad-changes/promises/reach";
import { requestedVersions } from "../bad-changes/promises/requests";
import type { Outage } from "../scores/outages";

/** How the jobs of one request have ended, as the simulated cluster shows it. */
export interface Outcome {
  readonly codes: readonly (string | undefined)[];
  /** `installed`: a job has succeeded. `removed`: the culprit is gone again. `stopped`: it remains, and jobs fail. */
  readonly verdict: "installed" | "removed" | "stopped";
  /** The last job refuses the release, or has installed it again only to roll it back. */
  readonly isHeld: boolean;
  /** How many nodes have had the culprit at any time. */
  readonly reached: number;
  readonly cuts: number;
  readonly outage: Outage;
}

/** A second try, its hold, and the job that meets the hold. */
const maxJobs = 4;

/** Runs hourly jobs with the row's request, until one succeeds or the release is held. */
export async function runHourly(row: Row, isCut: boolean, log?: Log): Promise<Outcome> {
  const open = await openRow(row, log, { isCut });
  const { stack, runJob, jobs } = open;
  const checker = watchSafety(stack);
  const endReach = trackReach(open);
  const request = { ...stack.request, ...requestedVersions(row) };
  let job = await runJob(request);
  while (!job.hasSucceeded && !isHold(job) && jobs.length < maxJobs) {
    await stack.wait(hourMs);
    job = await runJob(request);
  }
  const reach = endReach();
  assert.deepEqual(checker.finish(), []);
  const failed = job.exposure.remains ? "stopped" : "removed";
  return {
    codes: jobs.map(({ code }) => code),
    verdict: job.hasSucceeded ? "installed" : failed,
    isHeld: isHold(job),
    reached: reach.nodes,
    cuts: stack.cuts(),
    outage: open.outage(),
  };
}

function isHold({ code }: Job): boolean {
  return code === "NODE_FELL_BACK_BEFORE";
}

/** What the cuts have made worse for a bad release. Undefined if nothing. */
export function findDifference(whole: Outcome, cut: Outcome): string | undefined {
  if (cut.reached > whole.reached) return `it reaches ${cut.reached} nodes, not ${whole.reached}`;
  // The pauses give a late fault time to show, which it did not have in one job.
  if (whole.verdict === "installed") return undefined;
  if (cut.verdict !== whole.verdict) return `it is ${cut.verdict}, not ${whole.verdict}`;
  if (cut.isHeld !== whole.isHeld) return cut.isHeld ? "it is held" : "it is not held";
  return undefined;
}
