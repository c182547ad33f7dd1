import { baseOfPlace } from "../backup/file-names";
import type { Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import type { Files } from "../ports";
import { journalKey, type Journals, type Leases } from "../ports/leases";
import { type FoundRecord, readEarlierFormats, readPlace } from "./earlier-formats";
import { leaseName, recordMark } from "./lease";
import type { LeaseRecord, MarkedNode } from "./lease-record";

/** What earlier runs have left. */
export interface EarlierRuns {
  /** Those that did not end well, each once, that of the lease first. */
  readonly records: readonly LeaseRecord[];
  /** The nodes on which any of them left marks, each once. */
  readonly nodes: readonly MarkedNode[];
  /**
   * A clause for each record that could not be read, by us or by one of these runs, which wrote over it: of its run
   * nothing is known.
   */
  readonly unread: readonly string[];
  /** Take away what earlier releases left beside the lease. They throw what the place throws. */
  readonly removals: readonly (() => Promise<void>)[];
}

interface RecordPlaces {
  readonly leases: Pick<Leases, "read">;
  readonly journals: Journals;
  readonly files: Files;
}

/** Records of other clusters are none. Never throws. */
export async function readEarlierRuns(
  request: Pick<Request, "lease" | "backupDirectory">,
  clusterUid: string,
  { leases, ...places }: RecordPlaces,
): Promise<EarlierRuns> {
  const { lease } = request;
  const read = async () => (await leases.read(lease))?.annotations[recordMark];
  const [onLease, earlier] = await Promise.all([
    readPlace(`the lease ${leaseName(lease)}`, { read }),
    readEarlierFormats({ request, clusterUid, ...places }),
  ]);
  const found: readonly FoundRecord[] = [onLease, ...earlier];
  const ofCluster = found.flatMap(({ record }) =>
    record?.clusterUid === clusterUid ? record : [],
  );
  const records = ofCluster.filter(({ hasEndedWell }) => !hasEndedWell);
  return {
    records,
    nodes: eachOnce(ofCluster.flatMap(({ nodes }) => nodes)),
    unread: [...new Set([...found, ...records].flatMap(({ unread }) => unread))],
    removals: found.flatMap(({ remove }) => remove ?? []),
  };
}

/**
 * The live cluster and what earlier runs left, read at the same time where that can be. Throws what the observation
 * throws.
 */
export async function observeAfterRuns(
  request: Pick<Request, "lease" | "backupDirectory">,
  places: RecordPlaces,
  observe: () => Promise<ClusterSnapshot>,
): Promise<{ readonly snapshot: ClusterSnapshot; readonly earlier: EarlierRuns }> {
  const lease = places.leases.read(request.lease);
  const journal = places.journals.read(journalKey(request.lease));
  // They are looked at when the cluster has been seen: should that fail, their own failures say nothing more.
  for (const asked of [lease, journal]) asked.catch(() => undefined);
  const snapshot = await observe();
  const earlier = await readEarlierRuns(request, snapshot.clusterUid, {
    leases: { read: () => lease },
    journals: { ...places.journals, read: () => journal },
    files: places.files,
  });
  return { snapshot, earlier };
}

function eachOnce(nodes: readonly MarkedNode[]): readonly MarkedNode[] {
  const known = new Map<string, MarkedNode>();
  for (const node of nodes) {
    const before = known.get(node.node);
    known.set(node.node, { ...node, ...before, fallback: before?.fallback ?? node.fallback });
  }
  return [...known.values()];
}

/**
 * Beginnings of the names of backups that these unfinished runs, and those before them, may need. Rejects with an Error
 * where one of their records could not be read: then none may be removed.
 */
export function neededBackups(earlier: EarlierRuns): Promise<readonly string[]> {
  if (earlier.unread.length === 0) return Promise.resolve(toldBackups(earlier));
  const reasons = earlier.unread.join("; ");
  return Promise.reject(new Error(`an unfinished run may need them: ${reasons}`));
}

/** Those of which the records tell that could be read. */
export function toldBackups({ records }: Pick<EarlierRuns, "records">): readonly string[] {
  const names = records.map(({ backup, neededBackups }) => [
    baseOfPlace(backup) ?? [],
    neededBackups,
  ]);
  return [...new Set(names.flat(2))];
}
