import { addedEntries, allowCommand } from "../../../errors/commands";
import { type Message, msg } from "../../../errors/message";
import { hasCode, type UpgradeError, withValues } from "../../../errors/upgrade-error";
import { acceptingEntryPattern, allowEntries, covers, isOverruling } from "../../../model/allow";
import { causesOf } from "../../job/error-kinds";
import { isConfirmed } from "../../job/owners/judge";
import type { Regressions } from "../../job/owners/regressions";
import type { RunRecord, RunState } from "../../job/run-state";

/** A longer list could push holds out of the run record. */
const maxStoredLength = 400;

/** Call before the rollback, whose holds and error then name the entries that the failure itself offers. */
export function rememberAcceptingEntries(run: RunState, failure: UpgradeError): void {
  // An entry that did not prevent this failure must not release its hold, or every job would repeat it.
  const version = run.hopRecord.current?.to;
  const byCause = causesOf(failure).map((cause) =>
    offeredEntries(cause).filter((entry) => !covers(run.request, entry, version)),
  );
  if (byCause.length === 0 || byCause.some(({ length }) => length === 0)) return;
  const entries = [...new Set(byCause.flat())];
  if (entries.join().length <= maxStoredLength) run.regressions.acceptingEntries = entries;
}

function offeredEntries({ values: { accept = "" } }: UpgradeError): readonly string[] {
  return addedEntries(msg`${accept}`).filter((entry) => acceptingEntryPattern.test(entry));
}

/** A record that stores those entries in the same write as each hold. */
export function recordingAcceptingEntries(
  record: RunRecord,
  regressions: Pick<Regressions, "acceptingEntries">,
): RunRecord {
  return {
    ...record,
    note: (event) => {
      const acceptedBy = regressions.acceptingEntries;
      if (event.kind !== "rejected" || acceptedBy === undefined) record.note(event);
      else record.note({ ...event, rejection: { ...event.rejection, acceptedBy } });
    },
  };
}

/**
 * Adds those entries to an error that only quotes the failure, or stands for several. No error offers to overrule a
 * check whose failure a counter-test has confirmed: that would install the fault on every node.
 */
export function withAcceptingEntries(
  run: Pick<RunState, "regressions" | "request">,
  error: UpgradeError,
): UpgradeError {
  const entries = run.regressions.acceptingEntries;
  const isQuoting = hasCode(error, "ROLLED_BACK", "ROLLBACK_DID_NOT_HELP", "WORKERS_FAILED");
  const offer = (accept: Message): UpgradeError =>
    withValues(error as UpgradeError & { code: "WORKERS_FAILED" }, { accept });
  const isOwn = !isQuoting && causesOf(error).length === 1;
  const offered = isOwn ? offeredEntries(error) : (entries ?? []);
  if (offered.some(isOverruling) && isConfirmedFailure(run, error)) return offer("");
  if (isOwn || entries === undefined) return error;
  return offer(allowCommand(allowEntries(run.request), ...entries));
}

/** A rollback is a counter-test too. It confirms the failure if it has helped, and the version stays held. */
function isConfirmedFailure(
  { regressions }: Pick<RunState, "regressions">,
  { code, values }: UpgradeError,
): boolean {
  if (code === "ROLLED_BACK") return values["released"] === undefined;
  return code !== "ROLLBACK_DID_NOT_HELP" && regressions.concluded().some(isConfirmed);
}
