import { cliCommand } from "../provider/errors/commands";
import { type Message, msg } from "../provider/errors/message";
import { renderScreen } from "../provider/errors/screen";
import { redact } from "../provider/errors/redact";
import { stopRequestAnnotation, stopRequestedOn, withPause } from "../provider/lease/lease";
import { readPause } from "../provider/state/pause";
import { describePause, type Pause } from "../provider/model/gate";
import { timeOfDay } from "../provider/ports";
import { type LeaseFacts, withAnnotations, freeLease } from "../provider/ports/leases";
import type { CommandResult } from "./command-line/command";
import { describeNotice, isHeld, type LeaseAccess, retryOnConflict, succeeded } from "./lease";
import { holderOf } from "../provider/model/holder";
import { lineOf } from "../provider/model/text";

/** Who paused upgrades and why, and how to resume them. */
export function explainPause(pause: Pause): Message {
  return msg`${describePause(pause)}. pulumi up changes nothing until you run: ${cliCommand("resume")}`;
}

/** Stores a pause on the Lease. An existing pause is replaced only if there is a new reason. */
export function pauseUpgrades(
  { leases, request, clock, stack }: LeaseAccess,
  { by, reason }: Omit<Pause, "time">,
): Promise<CommandResult> {
  const time = new Date(timeOfDay(clock)).toISOString();
  const requested: Pause = { by: lineOf(by), reason: lineOf(redact(reason)), time };
  return retryOnConflict(async () => {
    const { namespace, name } = request;
    const lease =
      (await leases.read(request)) ?? (await leases.create({ namespace, name, ...freeLease }));
    const pause = (requested.reason === "" ? readPause(lease) : undefined) ?? requested;
    await leases.replace(withPause(withoutPause(lease), pause));
    const running = isHeld(lease)
      ? [`Asked ${holderOf(lease)} to stop.`, describeNotice(lease, request)]
      : [];
    return succeeded(`${[renderScreen(explainPause(pause), stack), ...running].join("\n")}\n`);
  });
}

/** Removes the pause from the Lease. */
export function resumeUpgrades({ leases, request, clock }: LeaseAccess): Promise<CommandResult> {
  return retryOnConflict(async () => {
    const lease = await leases.read(request);
    const pause = lease && readPause(lease);
    if (lease === undefined || pause === undefined) return succeeded("Upgrades are not paused.\n");
    await leases.replace(withoutPause(lease));
    // Loaded late, because every command loads this module.
    const { holderState } = await import("./run-status.js");
    const isRunning = isHeld(lease) && holderState(lease, timeOfDay(clock)) === "running";
    const lines = [
      `Removed the pause: ${describePause(pause)}.`,
      ...(isRunning ? [`${holderOf(lease)} still stops if it has noticed the pause.`] : []),
      "The next pulumi up continues with what is pending.",
    ];
    return succeeded(`${lines.join("\n")}\n`);
  });
}

/** Releases up to 0.10.0 stored a stop request with the pause, which is withdrawn too. One from the command `stop` stays. */
function withoutPause(lease: LeaseFacts): LeaseFacts {
  const [pause, stop] = [readPause(lease), stopRequestedOn(lease)];
  const isOfPause = pause !== undefined && stop?.by === pause.by && stop.at === timeOf(pause);
  return withAnnotations(
    withPause(lease, undefined),
    isOfPause ? { [stopRequestAnnotation]: "" } : {},
  );
}

function timeOf({ time }: Pause): number | undefined {
  return time === null ? undefined : Date.parse(time);
}
