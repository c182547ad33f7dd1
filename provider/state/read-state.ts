import { baseOfLocation } from "../backup/file-names";
import type { ConfigurationRollout } from "../model/configuration-rollout";
import type {
  Fallback,
  LoggedInstallation,
  PendingInstallation,
  Rejection,
} from "../model/fallback";
import type { Pause, VersionHistory } from "../model/gate";
import type { Node } from "../model/node";
import type { Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import {
  type BegunHop,
  findMachine,
  type OpenRollback,
  type Unresolved,
} from "../model/unresolved";
import type { Version } from "../model/version";
import { type Files, type TalosApi, unlessPortError } from "../ports";
import { type LeaseFacts, leaseName, type Leases, recordAnnotation } from "../ports/leases";
import {
  type AnnotatedNode,
  pendingInstallations,
  type UnresolvedFallback,
  unresolvedFallbacks,
} from "./fallbacks";
import {
  type FoundRecord,
  type LegacySources,
  readJournals,
  readRecordFrom,
} from "./legacy-journal";
import { readLoggedInstallations } from "./logged-installations";
import { readPause } from "./pause";
import { type UnknownRecord, unknownRecordOn } from "./record-version";
import { withEntriesOfNodes } from "./recorded-nodes";
import { findRejections } from "./rejections";
import { openRollbacks } from "./rollbacks";
import type { LeaseRecord } from "./run-record";
import { readUnresolved } from "./unresolved";

/** What the records of earlier runs contain. */
export interface EarlierRuns {
  /** The records of unfinished runs, without duplicates. The Lease's comes first. */
  readonly unfinished: readonly LeaseRecord[];
  /** The nodes that any earlier run left annotated, without duplicates. */
  readonly annotated: readonly AnnotatedNode[];
  readonly rejected?: readonly Rejection[] | undefined;
  readonly rollouts?: readonly ConfigurationRollout[] | undefined;
  /** One clause for each record that was unreadable, now or when one of these runs overwrote it. */
  readonly unread: readonly string[];
  readonly unknownRecord?: UnknownRecord | undefined;
  /** Each deletes a record in the format of an earlier release, and throws if that fails. */
  readonly removals: readonly (() => Promise<void>)[];
  readonly pause: Pause | undefined;
  /** What the logs of the nodes to be rebooted say, which includes the installations of other clients. */
  readonly logged?: readonly LoggedInstallation[];
}

/** What follows from the records, the Nodes' annotations and Pulumi's state together. */
export interface UpgradeState extends EarlierRuns {
  readonly unresolved: Unresolved;
  readonly fallbacks: readonly UnresolvedFallback[];
  readonly rejected: readonly Rejection[];
  readonly installations: readonly PendingInstallation[];
  readonly rollbacks?: readonly OpenRollback[];
  /** The last hop that changed the cluster, in this run or an unfinished earlier one. */
  readonly lastHop?: BegunHop | undefined;
  /** The Talos patches that unfinished runs chose for intermediate hops. */
  readonly patches: readonly Version[];
}

/** What Pulumi's state remembers of earlier runs. */
export interface StoredFacts {
  readonly clusterUid: string | undefined;
  readonly fallbacks: readonly Fallback[];
  readonly versionHistory?: VersionHistory | undefined;
}

export interface RecordSources {
  readonly request: Pick<Request, "lease" | "backupDirectory" | "previousBackupDirectory">;
  readonly cluster: LegacySources["cluster"] & { readonly leases: Pick<Leases, "read"> };
  readonly files: Files;
}

interface StateSources extends RecordSources {
  readonly request: Request;
  readonly cluster: RecordSources["cluster"] & {
    readonly talos?: Pick<TalosApi, "nodeId" | "serviceLog" | "kernelLog">;
  };
}

interface ClusterState {
  readonly snapshot: ClusterSnapshot;
  readonly state: UpgradeState;
  /** The read of the Lease that `state` is based on. */
  readonly lease: Promise<LeaseFacts | undefined>;
}

/**
 * Observes the cluster, and concurrently reads what earlier runs have left. `stored` is undefined where Pulumi's state
 * is not available: in `check` and in the CLI. Throws only the errors of `observe`.
 */
export async function readState(
  sources: StateSources,
  observe: () => Promise<ClusterSnapshot>,
  stored: StoredFacts | undefined,
): Promise<ClusterState> {
  const { lease, runsOn } = readRecords(sources);
  const observed = await observe();
  const earlier = await runsOn(observed.clusterUid);
  const { talos } = sources.cluster;
  const snapshot = await identifyFailedNodes(talos, observed, earlier);
  const logged = talos ? await readLoggedInstallations(talos, snapshot, sources.request) : [];
  return { snapshot, state: deriveState({ ...earlier, logged }, snapshot, stored), lease };
}

/** Only its node ID distinguishes a failed board with a new UUID from a replacement, and only a run reads all IDs. */
async function identifyFailedNodes(
  talos: Pick<TalosApi, "nodeId"> | undefined,
  snapshot: ClusterSnapshot,
  { unfinished }: EarlierRuns,
): Promise<ClusterSnapshot> {
  const failed = unfinished
    .flatMap(({ hop }) => hop?.nodes ?? [])
    .filter(({ hasFailed, isSuspect }) => hasFailed ?? isSuspect);
  if (talos === undefined || failed.length === 0) return snapshot;
  const identify = async (node: Node): Promise<Node> => {
    const hasNewUuid = failed.some(
      (each) => each.node === node.name && each.systemUuid !== node.systemUuid,
    );
    if (!hasNewUuid || node.nodeId !== undefined) return node;
    const nodeId = await unlessPortError(talos.nodeId(node.address));
    return nodeId ? { ...node, nodeId } : node;
  };
  return { ...snapshot, nodes: await Promise.all(snapshot.nodes.map(identify)) };
}

/** Evaluates the same records for another observation, or once Pulumi's state is known. */
export function deriveState(
  records: EarlierRuns,
  snapshot: ClusterSnapshot,
  stored: StoredFacts | undefined,
): UpgradeState {
  const earlier = withFactsOfNodes(records, snapshot);
  const { fallbacks: inState = [], versionHistory } = ifSameCluster(stored, snapshot) ?? {};
  const unresolved = readUnresolved(earlier, snapshot, versionHistory);
  const { annotated, rejected: recorded = [] } = earlier;
  const fallbacks = unresolvedFallbacks(snapshot, { stored: inState, recorded: annotated });
  const heldTemplates = recorded.filter(({ templates }) => templates !== undefined);
  return {
    ...earlier,
    unresolved: heldTemplates.length > 0 ? { ...unresolved, heldTemplates } : unresolved,
    lastHop: unresolved.hopAtStart,
    rollbacks: openRollbacks(unresolved.hopAtStart),
    fallbacks,
    rejected: findRejections(snapshot, {
      recorded,
      fallbacks,
      annotated,
      hop: unresolved.hopAtStart,
    }),
    installations: pendingInstallations(snapshot, annotated, earlier.logged),
    patches: earlier.unfinished.flatMap(({ patches = [] }) => patches),
  };
}

/** Adds the entries that Nodes keep, and drops the attempts of machines that have been replaced under their name. */
function withFactsOfNodes(records: EarlierRuns, { nodes }: ClusterSnapshot): EarlierRuns {
  const unfinished = records.unfinished.map((record) =>
    record.hop?.onNodes === undefined
      ? record
      : { ...record, hop: withEntriesOfNodes(record.hop, nodes) },
  );
  const entries = unfinished.flatMap(({ hop }) => hop?.nodes ?? []);
  const isReplaced = (name: string): boolean =>
    nodes.some((node) => node.name === name) &&
    entries.some((entry) => entry.node === name && findMachine(entry, nodes) === undefined);
  const annotated = records.annotated.map((each) =>
    each.attempt !== undefined && isReplaced(each.node) ? { ...each, attempt: undefined } : each,
  );
  return { ...records, unfinished, annotated };
}

/** The state of a cluster that this one replaced does not apply. */
export function ifSameCluster<Stored extends StoredFacts>(
  stored: Stored | undefined,
  { clusterUid }: ClusterSnapshot,
): Stored | undefined {
  return (stored?.clusterUid ?? clusterUid) === clusterUid ? stored : undefined;
}

/** Starts the reads. `runsOn` completes them, ignores the records of other clusters, and never throws. */
export function readRecords({ request, cluster, files }: RecordSources): Pick<
  ClusterState,
  "lease"
> & {
  readonly runsOn: (clusterUid: string) => Promise<EarlierRuns>;
} {
  const lease = cluster.leases.read(request.lease);
  const onLease = readRecordFrom(`the Lease ${leaseName(request.lease)}`, {
    read: async () => (await lease)?.annotations[recordAnnotation],
  });
  const legacyOn = readJournals({ request, cluster, files });
  const runsOn = async (clusterUid: string): Promise<EarlierRuns> => {
    const found: readonly FoundRecord[] = [await onLease, ...(await legacyOn(clusterUid))];
    const records = found.flatMap(({ record }) =>
      record?.clusterUid === clusterUid ? record : [],
    );
    const unfinished = records.filter(({ hasSucceeded }) => !hasSucceeded);
    // If the Lease cannot be read now, a run finds its pause or unknown record when it acquires it.
    const facts = await lease.catch(() => undefined);
    const unknownRecord = unknownRecordOn(facts);
    return {
      unfinished,
      ...(unknownRecord && { unknownRecord }),
      annotated: mergeByNode(records.flatMap(({ nodes }) => nodes)),
      rejected: records.flatMap(({ rejected = [] }) => rejected),
      rollouts: records.flatMap(({ rollouts = [] }) => rollouts),
      unread: [...new Set([...found, ...unfinished].flatMap(({ unread }) => unread))],
      removals: found.flatMap(({ remove }) => remove ?? []),
      pause: facts && readPause(facts),
    };
  };
  return { lease, runsOn };
}

function mergeByNode(nodes: readonly AnnotatedNode[]): readonly AnnotatedNode[] {
  const known = new Map<string, AnnotatedNode>();
  for (const node of nodes) {
    const before = known.get(node.node);
    known.set(node.node, { ...node, ...before, fallback: before?.fallback ?? node.fallback });
  }
  return [...known.values()];
}

/**
 * Name prefixes of the backups that these unfinished runs, and the runs before them, may need. Rejects if a record was
 * unreadable, in which case no backup may be deleted.
 */
export function neededBackups(earlier: EarlierRuns): Promise<readonly string[]> {
  if (earlier.unread.length === 0) return Promise.resolve(knownBackups(earlier));
  const reasons = earlier.unread.join("; ");
  return Promise.reject(new Error(`an unfinished run may need them: ${reasons}`));
}

/** The backups that the readable records name. */
export function knownBackups({ unfinished }: Pick<EarlierRuns, "unfinished">): readonly string[] {
  const names = unfinished.map(({ backup, neededBackups }) => [
    baseOfLocation(backup) ?? [],
    neededBackups,
  ]);
  return [...new Set(names.flat(2))];
}
