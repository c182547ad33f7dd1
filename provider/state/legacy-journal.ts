import { join } from "node:path";
import { reasonOf } from "../errors/upgrade-error";
import { fieldsOf, parseJson } from "../model/fields";
import type { Request } from "../model/request";
import { type Files, unlessPortError, type Clock } from "../ports";
import { journalKey, type Journals } from "../ports/leases";
import { type LeaseRecord, maxRecordLength, parseRecord } from "./run-record";
import { succeeds } from "../ports/waiting";

/** The result of reading a run record from one location. */
export interface FoundRecord {
  /** Undefined if there is none or it is unreadable. */
  readonly record: LeaseRecord | undefined;
  /** Why an existing record could not be read, as a clause. */
  readonly unread: readonly string[];
  /** Deletes the record, and throws if that fails. Absent for the Lease, and if there is no record. */
  readonly remove?: () => Promise<void>;
}

export interface LegacySources {
  readonly request: Pick<Request, "lease" | "backupDirectory" | "previousBackupDirectory">;
  readonly cluster: { readonly journals: Journals };
  readonly files: Files;
}

/**
 * Starts to read the two copies of the run record that earlier releases stored: a ConfigMap next to the Lease, and a
 * file in the backup directory, whose name needs the cluster's UID. Never throws.
 */
export function readJournals({
  request,
  cluster: { journals },
  files,
}: LegacySources): (clusterUid: string) => Promise<readonly FoundRecord[]> {
  const key = journalKey(request.lease);
  const reading = readRecordFrom(`the ConfigMap ${key.namespace}/${key.name}`, {
    // A run without permission to read ConfigMaps cannot have written one either.
    read: () => unlessPortError(journals.read(key), "not-permitted"),
    remove: () => journals.remove(key),
  });
  return async (clusterUid) => {
    const path = join(
      request.previousBackupDirectory ?? request.backupDirectory,
      fileName(clusterUid),
    );
    const file = { read: () => readText(path, files), remove: () => files.remove(path) };
    const [shared, own] = await Promise.all([reading, readRecordFrom(path, file)]);
    return [
      shared,
      describesOtherRun(shared, own) ? own : { ...own, record: nodesOnly(own.record) },
    ];
  };
}

interface FoundJournal extends FoundRecord {
  /** The run noted in the file that it had also stored the record in the cluster. */
  readonly isShared: boolean;
}

/** Reads a record from one location. `name` is used in messages. Never throws. */
export async function readRecordFrom(
  name: string,
  { read, remove }: { read: () => Promise<string | undefined>; remove?: () => Promise<void> },
): Promise<FoundJournal> {
  try {
    const text = await read();
    if (text === undefined) return { record: undefined, unread: [], isShared: false };
    const record = parseRecord(text);
    const unread = record === undefined ? [`${name} had no readable record`] : [];
    const isShared = fieldsOf(parseJson(text))["isShared"] === true;
    return { record, unread, isShared, ...(remove && { remove }) };
  } catch (error) {
    const unread = [`${name} could not be read: ${reasonOf(error)}`];
    return { record: undefined, unread, isShared: false };
  }
}

/**
 * Whether the file describes a run that the ConfigMap does not. If the cluster had the record and no longer does, that
 * run was finished from some other machine, or a later record includes what it left.
 */
function describesOtherRun(shared: FoundJournal, own: FoundJournal): boolean {
  if (shared.record !== undefined && shared.record.run.runId === own.record?.run.runId)
    return false;
  return !own.isShared || shared.unread.length > 0;
}

/** The file misses what later runs on other machines did to its nodes, so its open attempts are dropped. */
function nodesOnly(record: LeaseRecord | undefined): LeaseRecord | undefined {
  if (record === undefined) return undefined;
  const nodes = record.nodes.map((node) => ({ ...node, attempt: undefined }));
  return { ...record, hasSucceeded: true, nodes };
}

/** UTF-8 uses at most 4 bytes per character. */
const maxFileBytes = 4 * maxRecordLength;

async function readText(path: string, files: Files): Promise<string | undefined> {
  const size = (await files.size(path)) ?? 0;
  // Devices and pipes have size 0, so an endless read is never started.
  if (size === 0 || size > maxFileBytes) return undefined;
  return Buffer.from(await files.readBytes(path, 0, size)).toString("utf8");
}

function fileName(clusterUid: string): string {
  return `journal-${clusterUid.replace(/[^A-Za-z0-9-]/g, "-").slice(0, 64)}.json`;
}

const removalAttempts = 3;
const removalPauseMs = 2_000;

/** Gives up silently: a stale record is harmless, and the next run reports and removes it. */
export async function removeLegacyRecord(remove: () => Promise<void>, clock: Clock): Promise<void> {
  for (let attempt = 1; attempt <= removalAttempts; attempt += 1) {
    if (await succeeds(remove())) return;
    if (attempt < removalAttempts) await clock.sleep(removalPauseMs);
  }
}
