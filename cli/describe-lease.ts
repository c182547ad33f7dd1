import { pulumiUp } from "../provider/errors/commands";
import { joinMessages, type Message, msg } from "../provider/errors/message";
import { describeDuration } from "../provider/model/text";
import { type LeaseFacts, leaseName } from "../provider/ports/leases";
import { inFlightOn, progressOn, renewedWhen, stopRequestedOn } from "../provider/lease/lease";
import {
  describeRestore,
  isLeaseFromBackup,
  type RaftIndexes,
  restoreAdvice,
} from "../provider/lease/restored";
import { activitiesOn, holderState, withStepTitle } from "./run-status";
import { holderOf } from "../provider/model/holder";
import { describeProgress } from "../provider/state/describe-run";
import { recordOfHolder } from "../provider/state/read-lease";

export const howToResume = msg`To take over the Lease and continue, run ${pulumiUp}.`;

/** Describes the holder, its liveness, progress, current step and backup, one per line. */
export function describeLease(lease: LeaseFacts, now: number, etcd: RaftIndexes = []): Message {
  const { acquiredAt } = lease;
  const isRunning = holderState(lease, now) === "running";
  if (!isRunning && isLeaseFromBackup(lease, etcd))
    return msg`${describeRestore(lease)}\n  ${restoreAdvice}\n`;
  const stop = stopRequestedOn(lease);
  const record = recordOfHolder(lease);
  const { overview } = progressOn(lease);
  const activities = activitiesOn(lease);
  const inFlight = activities.length > 0 ? activities : [inFlightOn(lease) || "nothing reported"];
  const details = [
    acquiredAt === undefined
      ? "Acquired at an unknown time."
      : `Acquired ${describeDuration(Math.max(0, now - acquiredAt))} ago.`,
    describeRenewal(lease, now),
    ...(isRunning && overview !== "" ? [`Progress: ${overview}.`] : []),
    ...inFlight.map((text) => `${isRunning ? "In flight" : "Last reported"}: ${text}.`),
    ...(record === undefined ? [] : describeProgress(withStepTitle(record), lease)),
    ...(stop === undefined ? [] : [`${stop.by} has asked it to stop.`]),
  ];
  const title = `The Lease ${leaseName(lease)} is owned by ${holderOf(lease)}.`;
  return msg`${joinMessages([title, ...details], "\n  ")}\n`;
}

function describeRenewal(lease: LeaseFacts, now: number): Message {
  const { renewedAt, durationMs } = lease;
  const state = holderState(lease, now);
  if (state === "dead") return msg`That run was terminated. ${howToResume}`;
  if (renewedAt === undefined || durationMs === undefined)
    return "The Lease does not show whether its holder is alive. To find out, run status --watch.";
  const duration = describeDuration(durationMs);
  if (state === "running")
    return `Renewed ${renewedWhen(lease, now)}; without a renewal it counts as abandoned after ${duration}.`;
  const confirm = `status --watch confirms it within ${duration}.`;
  return renewedAt > now
    ? `Its last renewal is dated ${describeDuration(renewedAt - now)} in the future, so a clock is wrong and that run may be dead. ${confirm}`
    : `Expired: last renewed ${renewedWhen(lease, now)}. That run is dead, unless a clock is wrong. ${confirm}`;
}
