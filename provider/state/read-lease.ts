import { holderIdentity } from "../model/holder";
import { type LeaseFacts, recordAnnotation } from "../ports/leases";
import { type LeaseRecord, parseRecord } from "./run-record";

/** The record on the Lease, unless an earlier run left it. */
export function recordOfHolder({ holder, annotations }: LeaseFacts): LeaseRecord | undefined {
  const record = parseRecord(annotations[recordAnnotation]);
  return record !== undefined && holderIdentity(record.run) === holder ? record : undefined;
}

/** The record of a run that did not succeed. */
export function unfinishedRunOn(lease: LeaseFacts | undefined): LeaseRecord | undefined {
  const record = parseRecord(lease?.annotations[recordAnnotation]);
  return record?.hasSucceeded === false ? record : undefined;
}

/** Whether the holder has recorded a backup, and is not taking another. */
export function isHolderPastBackup(lease: LeaseFacts): boolean {
  const record = recordOfHolder(lease);
  return record?.backup !== undefined && record.isBackingUp !== true;
}

/** Only a run that succeeds removes the record from the Lease or marks it as ended. */
export function outcomeOf(
  held: LeaseFacts,
  released: LeaseFacts | undefined,
): "succeeded" | "unfinished" | "ended" {
  if (released === undefined) return "ended";
  const [before, after] = [held, released].map(({ annotations }) => annotations[recordAnnotation]);
  if (after === undefined) return before === undefined ? "ended" : "succeeded";
  const record = parseRecord(after);
  if (record?.hasSucceeded === false) return "unfinished";
  return record !== undefined && after !== before ? "succeeded" : "ended";
}
