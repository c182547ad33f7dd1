import { UpgradeError } from "../../../provider/errors/upgrade-error";
import { describeDuration, lineOf } from "../../../provider/model/text";
import {
  type Clock,
  type CommandResult,
  isPortError,
  type TalosApi,
  type Talosctl,
} from "../../../provider/ports";
import type { RestoreCommands, RestoreReads } from "../../../provider/ports/restore";
import type { RestoreProgress } from "./progress";
import { type Consent, type ScriptCommands, withCommand } from "./script-commands";

/** Once it has these, a restore needs nothing but the nodes. */
export interface RestorePorts {
  readonly talos: TalosApi & RestoreReads;
  readonly talosctl: Pick<Talosctl, "reboot" | "health"> & RestoreCommands;
  /** Host names or addresses from the talosconfig. */
  readonly endpoints: readonly string[];
  /** Stores a pause on the Lease. Makes one attempt. */
  readonly pauseUpgrades: (reason: string) => Promise<void>;
  readonly clock: Clock;
}

/** One run of the recovery script. */
export interface Restore extends RestorePorts {
  readonly consent: Consent;
  readonly commands: ScriptCommands;
  readonly progress: RestoreProgress;
  readonly print: (line: string) => void;
}

export interface AddressedNode {
  readonly name: string;
  readonly address: string;
}

/** Enough for a machine to boot and etcd to start. */
export const waitMs = 20 * 60_000;

/** Deadline for downloading or uploading the snapshot. */
export const transferMs = 60 * 60_000;

/** Deadline of a command that transfers no file. */
export const commandMs = 60_000;

const pollMs = 5_000;

/** The result of an attempt that has to be repeated. `address` is the node on which to look for the cause. */
export class Pending {
  readonly reason: string;
  readonly address: string;

  constructor(reason: string, address: string) {
    this.reason = reason;
    this.address = address;
  }
}

/** Repeats an attempt for up to `waitMs`. Throws RESTORE_FAILED. */
export async function waitFor<Result>(
  restore: Restore,
  what: string,
  attempt: () => Promise<Result | Pending>,
): Promise<Result> {
  const { clock, commands, print } = restore;
  const deadline = clock.now() + waitMs;
  for (let isFirst = true; ; isFirst = false) {
    const result = await attempt();
    if (!(result instanceof Pending)) return result;
    if (clock.now() >= deadline) {
      const diagnosis = withCommand(
        "To find the cause, run:",
        commands.talosctl(result.address, "service"),
        commands.talosctl(result.address, "dmesg"),
      );
      const reason = `Gave up waiting for ${what} after ${describeDuration(waitMs)}: ${result.reason}`;
      throw restoreFailed(restore, reason, diagnosis);
    }
    if (isFirst) print(`Waiting up to ${describeDuration(waitMs)} for ${what}.`);
    await clock.sleep(pollMs);
  }
}

/** Turns a failed read into `Pending`, since a node may be rebooting. Missing permissions end the restore. */
export async function orPending<Result>(
  restore: Restore,
  { name, address }: AddressedNode,
  read: Promise<Result>,
): Promise<Result | Pending> {
  try {
    return await read;
  } catch (error) {
    if (!isPortError(error)) throw error;
    if (error.kind !== "not-permitted") return new Pending(`${name}: ${error.message}`, address);
    throw restoreFailed(restore, `${name}: ${error.message}`);
  }
}

/** RESTORE_FAILED. It advises another run only while that cannot undo a restore that has succeeded. */
export function restoreFailed(
  { commands, progress }: Pick<Restore, "commands" | "progress">,
  reason: string,
  diagnosis?: string,
): UpgradeError {
  const next =
    progress.etcd === "restored"
      ? "Do not run the script again, because etcd is restored. The remaining steps are below."
      : withCommand("To continue, run the script again:", commands.again());
  const advice = diagnosis === undefined ? next : `${diagnosis}\n${next}`;
  return new UpgradeError("RESTORE_FAILED", { values: { reason, advice } });
}

/** Why a talosctl command has failed, as a clause. */
export function failureOf({ timedOut, explanation, stdout, stderr }: CommandResult): string {
  if (timedOut) return "talosctl got no response";
  return explanation ?? lineOf(`${stdout}\n${stderr}`.trim().split("\n").slice(-2).join(" "));
}

/** Whether a command has failed as commands do while a node reboots. A rejected certificate is Unavailable too. */
export function isTemporary({ timedOut, stderr }: CommandResult): boolean {
  const codes = /code = (?:Unavailable|DeadlineExceeded|Canceled|FailedPrecondition|Internal)|EOF/;
  return timedOut || (codes.test(stderr) && !/x509:|tls:/.test(stderr));
}
