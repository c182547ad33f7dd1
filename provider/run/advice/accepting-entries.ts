import { allowCommand, addedEntries } from "../../errors/commands";
import { msg } from "../../errors/message";
import { hasCode, type UpgradeError, withValues } from "../../errors/upgrade-error";
import { acceptingEntryPattern, allowEntries, covers } from "../../model/allow";
import { perRun, type RunRecord, type RunState } from "../run-state";
import { causesOf } from "../failure/error-kinds";

/** A longer list could push holds out of the run record. */
const maxStoredLength = 400;

/** The entries of `allow` with which the run's failure would have been none. */
const memory = perRun((): { entries?: readonly string[] } => ({}));

/** Call before the rollback, whose holds and error then name the entries that the failure itself offers. */
export function rememberAcceptingEntries(run: RunState, failure: UpgradeError): void {
  // An entry that did not prevent this failure must not release its hold, or every job would repeat it.
  const version = run.progress.recordedHop?.to;
  const byCause = causesOf(failure).map((cause) =>
    offeredEntries(cause).filter((entry) => !covers(run.request, entry, version)),
  );
  if (byCause.length === 0 || byCause.some(({ length }) => length === 0)) return;
  const entries = [...new Set(byCause.flat())];
  if (entries.join().length <= maxStoredLength) memory(run).entries = entries;
}

function offeredEntries({ values: { accept = "" } }: UpgradeError): readonly string[] {
  return addedEntries(msg`${accept}`).filter((entry) => acceptingEntryPattern.test(entry));
}

/** A record that stores those entries in the same write as each hold. */
export function recordingAcceptingEntries(
  record: RunRecord,
  run: Pick<RunState, "progress">,
): RunRecord {
  return {
    ...record,
    note: (event) => {
      const { entries: acceptedBy } = memory(run);
      if (event.kind !== "rejected" || acceptedBy === undefined) record.note(event);
      else record.note({ ...event, rejection: { ...event.rejection, acceptedBy } });
    },
  };
}

/** Adds those entries to an error that only quotes the failure, or stands for several. */
export function withAcceptingEntries(run: RunState, error: UpgradeError): UpgradeError {
  const { entries } = memory(run);
  if (entries === undefined) return error;
  const isQuoting = hasCode(error, "ROLLED_BACK", "ROLLBACK_DID_NOT_HELP", "WORKERS_FAILED");
  if (!isQuoting && causesOf(error).length === 1) return error;
  return withValues(error as UpgradeError & { code: "WORKERS_FAILED" }, {
    accept: allowCommand(allowEntries(run.request), ...entries),
  });
}
