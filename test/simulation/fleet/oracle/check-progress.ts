import { hasBriefWindows, hour, isAffected, minute, type RingName } from "../scenario";
import { hopStarts } from "./check-gate";
import { mustBeOpen } from "./must-be-open";
import {
  type Change,
  covering,
  describeChange,
  during,
  type FleetTruth,
  isNodeJustDown,
  isOlder,
  isSilent,
  isUpgrade,
  type Job,
  leavesTraces,
  pendingAt,
  requestedVersion,
  type RingTruth,
  touching,
  type Violation,
} from "./truth";

type Finding = Pick<Violation, "invariant" | "detail">;

/** Each job does what nothing holds back, and nothing while it is paused. */
export function checkProgress(truth: FleetTruth, name: RingName): readonly Violation[] {
  const ring = truth[name];
  return ring.jobs.flatMap((job) => {
    const finding =
      checkPause(ring, job) ??
      checkWindow(ring, job) ??
      checkIdleJob(ring, job) ??
      checkRejected(ring, job) ??
      checkJob(truth, ring, job);
    return finding === undefined ? [] : [{ ...finding, ring: name, at: job.end }];
  });
}

/** A run sees a pause when it renews its Lease, which it does every 40 seconds. */
const pauseGraceMs = minute;

function checkPause(ring: RingTruth, job: Job): Finding | undefined {
  const pause = touching(ring, job).find(({ kind }) => kind === "pause");
  if (pause === undefined) return undefined;
  const invariant = "pause-holds";
  // talosctl upgrades Kubernetes in one call.
  const starts = [
    ...ring.changes.filter(({ component }) => component === "talos"),
    ...hopStarts(ring),
  ];
  const [late] = during(during(starts, job), {
    start: pause.from + pauseGraceMs,
    end: pause.until,
  });
  if (late !== undefined)
    return { invariant, detail: `changed ${describeChange(late)} while paused` };
  if (!covering(ring, job).includes(pause)) return undefined;
  const write = during(ring.log, job).find(
    ({ isMutation, by, detail }) => isMutation && by === undefined && !detail.startsWith("Lease "),
  );
  if (write !== undefined)
    return { invariant, detail: `${write.action} ${write.detail} while paused` };
  const isReachable = touching(ring, job).every(
    (each) => !isSilent(each) && each.kind !== "abandoned",
  );
  if (!isReachable || job.result === "succeeded" || job.result === "killed") return undefined;
  return { invariant, detail: `a paused job ended with ${describeEnd(job)}` };
}

/** Apart from the brief ones, a maintenance window is closed for as long as it is requested. */
function isWindowClosed({ request, start }: Job): boolean {
  if (hasBriefWindows(request)) return start % hour >= minute;
  return request["maintenanceWindows"] !== undefined;
}

function checkWindow(ring: RingTruth, job: Job): Finding | undefined {
  if (!isWindowClosed(job)) return undefined;
  const invariant = "window-holds";
  const [change] = during(ring.changes, job);
  if (change !== undefined)
    return { invariant, detail: `changed ${describeChange(change)} outside the window` };
  if (hasBriefWindows(job.request)) return undefined;
  const expected = job.request["onClosedWindow"] === "wait" ? "succeeded" : "stopped";
  if (job.result === expected || touching(ring, job).length > 0) return undefined;
  return { invariant, detail: `a job outside the window ended with ${describeEnd(job)}` };
}

/** With nothing pending, a node that is down or not Ready fails no job. */
function checkIdleJob(ring: RingTruth, job: Job): Finding | undefined {
  const periods = touching(ring, job);
  const previous = ring.jobs[ring.jobs.indexOf(job) - 1];
  const isIdle =
    previous?.result === "succeeded" &&
    previous.request === job.request &&
    touching(ring, previous).every(({ kind }) => kind !== "pause") &&
    pendingAt(ring, job.request, job.start).length === 0;
  const isNodeOutage =
    periods.length > 0 && periods.every(({ kind }) => kind === "node-down" || kind === "not-ready");
  if (!isIdle || !isNodeOutage || isNodeJustDown(ring, job) || job.result !== "failed")
    return undefined;
  return { invariant: "outage-is-a-warning", detail: `an idle job ${describeEnd(job)}` };
}

/** A run's rollback may leave the version one more try. An operator's rollback does not. */
function hasSecondTry(ring: RingTruth, job: Job, to: string): boolean {
  if (ring.interventions.some(({ at, action }) => action === "roll back" && at <= job.start))
    return false;
  return rollingBackJobs(ring, job, to).length === 1;
}

/** The earlier jobs that have rolled this version back with success, or finished that for a killed one. */
function rollingBackJobs(
  { jobs, rollbacks }: RingTruth,
  job: Job,
  version: string,
): readonly Job[] {
  return jobs.filter((each, index) => {
    const previous = jobs[index - 1];
    const start = previous?.result === "killed" ? previous.start : each.start;
    return (
      each.end <= job.start &&
      each.codes.includes("ROLLED_BACK") &&
      during(rollbacks, { start, end: each.end }).some(({ from }) => from === version)
    );
  });
}

/** Whether a node was rolled back from the version of this change, or has failed with it and left. */
function isRejected(ring: RingTruth, job: Job, { component, to }: Change): boolean {
  const { rollbacks, interventions } = ring;
  if (hasSecondTry(ring, job, to) || allowsRetry(job)) return false;
  if (interventions.some(({ at, retires }) => retires === to && at <= job.start)) return true;
  if (job.request["rollbackOnFailure"] === false && interventions.length === 0) return false;
  return rollbacks.some(
    (each) =>
      each.component === component &&
      each.from === to &&
      each.at <= job.start &&
      isAgainstVersion(ring, each),
  );
}

function allowsRetry({ request }: Job): boolean {
  return (request["allow"] as readonly string[]).some((each) => each.startsWith("retry-fallback:"));
}

/** Not if it was requested, has not helped, or was the test of a kubelet that a rollback of Talos had to follow. */
function isAgainstVersion({ jobs, rollbacks }: RingTruth, rollback: Change): boolean {
  const { at, node, component, to } = rollback;
  const job = jobs.find(({ start, end }) => start <= at && at <= end);
  if (job === undefined) return true;
  if (requestedVersion(job.request, node, component) === to) return false;
  if (job.codes.includes("ROLLBACK_DID_NOT_HELP")) return false;
  return (
    component === "talos" || during(rollbacks, job).every((each) => each.component !== "talos")
  );
}

/** Whether a run has rolled this version back for a fault of the release other than a failing health check. */
function hasBrokenNode(ring: RingTruth, job: Job, { to }: Change): boolean {
  return (
    !allowsRetry(job) &&
    rollingBackJobs(ring, job, to).some((each) =>
      touching(ring, each).some(({ kind, isRegression }) => isRegression && kind !== "check"),
    )
  );
}

/** The change, and the hops on its way that a run has rolled back. */
function withIntermediateHops({ rollbacks }: RingTruth, change: Change): readonly Change[] {
  const onTheWay = rollbacks.filter(
    ({ component, from }) =>
      component === change.component &&
      isOlder(change.from, from) &&
      !isSameMinor(from, change.to) &&
      isOlder(from, change.to),
  );
  return [change, ...onTheWay.map(({ from }) => ({ ...change, to: from }))];
}

function isSameMinor(left: string, right: string): boolean {
  return left.split(".", 2).join() === right.split(".", 2).join();
}

/** A killed job may have rolled a node back without verifying it. The next job does that, and ends as that one would have. */
function finishesRollback({ jobs, rollbacks }: RingTruth, job: Job): boolean {
  const previous = jobs[jobs.indexOf(job) - 1];
  return (
    previous?.result === "killed" &&
    job.codes.includes("ROLLED_BACK") &&
    during(rollbacks, { start: previous.start, end: job.start }).length > 0
  );
}

function checkRejected(ring: RingTruth, job: Job): Finding | undefined {
  const repeated = during(ring.changes, job).find((change) => isRejected(ring, job, change));
  if (repeated === undefined) return undefined;
  const detail = `changed ${describeChange(repeated)}, although that version was rolled back`;
  return { invariant: "retry-takes-no-node", detail };
}

function checkJob(truth: FleetTruth, ring: RingTruth, job: Job): Finding | undefined {
  if (job.result === "killed" || finishesRollback(ring, job)) return undefined;
  const goal = goalOf(truth, ring, job);
  if (goal === undefined) return undefined;
  const { invariant, required } = goal;
  // The operator may rebuild the cluster in the instant in which the job ends.
  const end = ring.manualWork.some(({ at }) => at === job.end) ? job.end - 1 : job.end;
  const [missing] = pendingAt(ring, job.request, end).filter(({ node, component }) =>
    required.some((each) => each.node === node && each.component === component),
  );
  const hasChanged = during(ring.changes, job).length > 0;
  // Before an upgrade, the time may all go into repeating a soak.
  const isOutOfTime =
    job.result === "stopped" && (hasChanged || invariant !== "rollback-gets-through");
  if (missing !== undefined && !isOutOfTime)
    return { invariant, detail: `${describeEnd(job)}, without ${describeChange(missing)}` };
  if (touching(ring, job).length > 0 || job.result === "stopped") return undefined;
  if (job.result === "failed" && !job.codes.includes("GATE_CLOSED"))
    return { invariant, detail: `${describeEnd(job)} on a healthy cluster` };
  const [leftover] = job.leftovers;
  return leftover === undefined
    ? undefined
    : { invariant, detail: `${leftover} stays cordoned or tainted` };
}

interface Goal {
  readonly invariant:
    | "rollback-gets-through"
    | "fix-gets-through"
    | "healthy-ring-proceeds"
    | "soaked-version-installs";
  /** The changes that the job must make. */
  readonly required: readonly Change[];
}

/** Undefined if something other than the regression's failing pods, check or boot may hold the job back. */
export function goalOf(truth: FleetTruth, ring: RingTruth, job: Job): Goal | undefined {
  const periods = touching(ring, job);
  if (isWindowClosed(job) || periods.some((each) => !each.isRegression || leavesTraces(each)))
    return undefined;
  const pending = pendingAt(ring, job.request, job.start);
  const hops = pending.flatMap((change) => withIntermediateHops(ring, change));
  if (hops.some((change) => isRejected(ring, job, change) || hasBrokenNode(ring, job, change)))
    return undefined;
  const rollbacks = pending.filter((change) => !isUpgrade(change));
  if (rollbacks.length > 0) return { invariant: "rollback-gets-through", required: rollbacks };
  const isOpen =
    ring === truth.canary ||
    pending.every(({ component, to }) => mustBeOpen(truth, { component, version: to }, job));
  const required = isOpen ? pending : [];
  if (periods.length === 0) {
    const isGated = ring === truth.production && required.length > 0;
    return { invariant: isGated ? "soaked-version-installs" : "healthy-ring-proceeds", required };
  }
  const { regression, next } = truth.scenario;
  const isFix =
    regression !== undefined &&
    required.some(
      ({ component, to }) => component === regression.component && to === next[component],
    ) &&
    !required.some(
      ({ component, to }) => component === regression.component && isAffected(regression, to),
    );
  if (!isFix || followsInterruption(ring, job)) return undefined;
  return { invariant: "fix-gets-through", required };
}

/** A fix needs a recorded failure. If the job that made the last change could record none, this one is the first. */
function followsInterruption(ring: RingTruth, job: Job): boolean {
  const earlier = ring.jobs.filter(({ end }) => end <= job.start);
  const changed = earlier.findLastIndex((each) => during(ring.changes, each).length > 0);
  const isInterrupted = (each: Job): boolean =>
    each.result === "killed" || touching(ring, each).some(isSilent);
  return changed !== -1 && earlier.slice(changed).every(isInterrupted);
}

function describeEnd({ result, codes }: Job): string {
  return [result, ...codes].join(" ");
}
