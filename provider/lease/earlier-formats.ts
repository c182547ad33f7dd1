import { join } from "node:path";
import { reasonOf } from "../errors/upgrade-error";
import { fieldsOf, parseJson } from "../model/fields";
import type { Request } from "../model/request";
import { type Files, PortError } from "../ports";
import { journalKey, type Journals } from "../ports/leases";
import { type LeaseRecord, longestRecord, parseRecord } from "./lease-record";

/** What was found in one place. */
export interface FoundRecord {
  /** Undefined where there is none, or where it is unread. */
  readonly record: LeaseRecord | undefined;
  /** A clause for a record that is there and cannot be read. */
  readonly unread: readonly string[];
  /** Takes away what is there. Absent for the lease, and where nothing is. Throws what the place throws. */
  readonly remove?: () => Promise<void>;
}

interface EarlierPlaces {
  readonly request: Pick<Request, "lease" | "backupDirectory">;
  readonly clusterUid: string;
  readonly journals: Journals;
  readonly files: Files;
}

/**
 * Earlier releases kept the record of a run twice: in a ConfigMap beside the lease, and in a file in the folder of the
 * backups. Never throws.
 */
export async function readEarlierFormats(places: EarlierPlaces): Promise<readonly FoundRecord[]> {
  const { request, journals, files, clusterUid } = places;
  const key = journalKey(request.lease);
  const path = join(request.backupDirectory, fileName(clusterUid));
  const [shared, own] = await Promise.all([
    readPlace(`the ConfigMap ${key.namespace}/${key.name}`, {
      read: () => journals.read(key).catch(unlessForbidden),
      remove: () => journals.remove(key),
    }),
    readPlace(path, { read: () => readText(path, files), remove: () => files.remove(path) }),
  ]);
  return [shared, isNewsTo(shared, own) ? own : { ...own, record: nodesAlone(own.record) }];
}

/** A run that may not read ConfigMaps has left none either. */
function unlessForbidden(error: unknown): undefined {
  if (error instanceof PortError && error.kind === "not-permitted") return undefined;
  throw error;
}

interface FoundJournal extends FoundRecord {
  /** The run has noted in the file that the cluster had its journal, too. */
  readonly isShared: boolean;
}

/** Reads a record from where it is kept, whose name is for messages. Never throws. */
export async function readPlace(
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
 * Whether the file knows of a run that the ConfigMap does not. One that the cluster has known, and knows no more, was
 * finished since, from wherever that was, or its remains stand in the record of a later one.
 */
function isNewsTo(shared: FoundJournal, own: FoundJournal): boolean {
  if (shared.record !== undefined && shared.record.run.runId === own.record?.run.runId)
    return false;
  return !own.isShared || shared.unread.length > 0;
}

/** A file outlives what later runs from elsewhere made of its nodes, so only what was seen to its end counts there. */
function nodesAlone(record: LeaseRecord | undefined): LeaseRecord | undefined {
  if (record === undefined) return undefined;
  const nodes = record.nodes.map((node) => ({ ...node, attempt: undefined }));
  return { ...record, hasEndedWell: true, nodes };
}

/** No character takes more bytes in UTF-8. */
const longestFile = 4 * longestRecord;

async function readText(path: string, files: Files): Promise<string | undefined> {
  const size = (await files.size(path)) ?? 0;
  // Neither a device nor a pipe tells a size: nothing that could be read without end is begun.
  if (size === 0 || size > longestFile) return undefined;
  return Buffer.from(await files.readBytes(path, 0, size)).toString("utf8");
}

function fileName(clusterUid: string): string {
  return `journal-${clusterUid.replace(/[^A-Za-z0-9-]/g, "-").slice(0, 64)}.json`;
}
