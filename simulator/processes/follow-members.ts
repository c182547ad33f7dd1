import type { SimulatedClock } from "../cluster/clocks";
import { ownErrors } from "../cluster/etcd/status";
import type { Operations } from "../cluster/operations";
import { demandUp } from "../cluster/play";
import { announce, recordFact, recordMutation } from "../cluster/record";
import type {
  SimulatedCluster,
  SimulatedEtcd,
  SimulatedEtcdMember,
  SimulatedNode,
} from "../cluster/types";
import { ClusterError } from "../cluster/cluster-error";
import {
  etcdGateway,
  type EtcdGateway,
  type EtcdListedMember,
  type EtcdStatus,
} from "./etcd-gateway";
import type { RealEtcd, RealMember } from "./real-etcd";

/** What a member tells. A learner refuses list and alarms: both are empty. */
interface MemberView {
  readonly status: EtcdStatus;
  readonly list: readonly EtcdListedMember[];
  readonly alarms: readonly { readonly memberId: bigint; readonly alarm: string }[];
}

/** The world's etcd facts follow what the processes tell. */
export interface FollowedMembers {
  /** The last answer of each process, by name; none while it does not answer. */
  readonly views: ReadonlyMap<string, MemberView>;
  stop(): void;
}

const answerMs = 1_000;

/** Milliseconds of real time between two looks at a member, and how long one may take. */
const interval = 100;

/** Writes into the world what the members tell. Returns after the first look. */
export async function followMembers(
  sim: SimulatedCluster,
  real: RealEtcd,
  clock: SimulatedClock,
): Promise<FollowedMembers> {
  const views = new Map<string, MemberView>();
  const busy = new Set<string>();
  let isOver = false;
  const lookAt = async (name: string, url: string): Promise<void> => {
    busy.add(name);
    const view = await viewOf(etcdGateway(url, answerMs)).catch(() => undefined);
    busy.delete(name);
    if (view === undefined) views.delete(name);
    else views.set(name, view);
    if (!isOver) adopt(sim, real, views);
  };
  const look = (): Promise<unknown> =>
    Promise.all(
      [...real.members.values()]
        .filter(({ name }) => !busy.has(name))
        .map(({ name, clientUrl }) => lookAt(name, clientUrl)),
    );
  const again = (): void => {
    if (isOver) return;
    void look();
    clock.after(interval, again);
  };
  await look();
  clock.after(interval, again);
  return {
    views,
    stop: () => {
      isOver = true;
    },
  };
}

/** The member in the newest term knows the list best; the others only tell of themselves. */
function adopt(
  sim: SimulatedCluster,
  real: RealEtcd,
  views: ReadonlyMap<string, MemberView>,
): void {
  const answers = [...views.values()];
  const newest = answers
    .filter(({ list }) => list.length > 0)
    .toSorted((a, b) => b.status.raftTerm - a.status.raftTerm);
  const view = newest.find(({ status }) => status.leaderId !== 0n) ?? newest[0];
  if (view === undefined) {
    tell(sim, { ...sim.etcd, leader: undefined, members: silent(sim.etcd) });
    return;
  }
  const started = new Set(
    answers.filter(({ status }) => status.leaderId !== 0n).map(({ status }) => status.memberId),
  );
  const placeOf = placesIn(real, answers);
  const isStarted = (id: bigint): boolean => started.has(id);
  const etcd = etcdFrom(sim, { view, placeOf, isStarted });
  const members = etcd.members.map((member) => {
    const own = answers.find(({ status }) => status.memberId === member.id);
    if (own === undefined) return member;
    const listing = own.list.length > 0 ? own : { ...own, list: view.list };
    const told = etcdFrom(sim, { view: listing, placeOf, isStarted }).members;
    return told.find(({ id }) => id === member.id) ?? member;
  });
  tell(sim, { ...etcd, members });
}

function tell(sim: SimulatedCluster, next: SimulatedEtcd): void {
  const before = markOf(sim.etcd);
  const { etcd } = sim;
  etcd.members.splice(0, etcd.members.length, ...next.members);
  etcd.leader = next.leader;
  etcd.term = next.term;
  if (markOf(etcd) !== before) announce(sim, { kind: "etcd" });
}

/** What others react to: indices grow all the time. */
function markOf({ members, leader, term }: SimulatedEtcd): string {
  const marks = members.map(({ id, name, isLearner, isStarted, alarms }) =>
    [id, name, isLearner, isStarted, ...alarms].join("/"),
  );
  return [leader ?? 0n, term, ...marks].join(" ");
}

function silent(etcd: SimulatedEtcd): SimulatedEtcd["members"] {
  return etcd.members.map((member) => ({ ...member, isStarted: false }));
}

/** Asks one member for all that it knows. Rejects with EtcdFailure where it does not answer. */
export async function viewOf(gateway: EtcdGateway): Promise<MemberView> {
  const lists = Promise.all([gateway.members(), gateway.alarms()]);
  lists.catch(() => undefined);
  const status = await gateway.status();
  if (status.isLearner) return { status, list: [], alarms: [] };
  const [list, alarms] = await lists;
  return { status, list, alarms };
}

/**
 * etcd as the process on a node sees it at this moment. Of the other members it knows no more than their place in the
 * list.
 *
 * @throws WorldError `unavailable` where the process does not answer, `unimplemented` on a worker.
 */
export async function etcdSeenFrom(
  real: RealEtcd,
  sim: SimulatedCluster,
  node: SimulatedNode,
): Promise<SimulatedEtcd> {
  const member = realMemberOn(real, node);
  const told = await orUnavailable(() => viewOf(member.gateway));
  const view = told.status.isLearner ? { ...told, list: [learnerAlone(member, told)] } : told;
  return etcdFrom(sim, { view, placeOf: placesIn(real, [view]), isStarted: () => true });
}

/** All that a learner is sure of is itself. */
function learnerAlone({ name, peerUrl }: RealMember, { status }: MemberView): EtcdListedMember {
  return { id: status.memberId, name, peerUrls: [peerUrl], isLearner: true };
}

/** The process on a node. Throws WorldError `unimplemented` on a worker. */
export function realMemberOn(real: RealEtcd, node: SimulatedNode): RealMember {
  const member = real.members.get(node.name);
  if (member !== undefined) return member;
  throw new ClusterError("unimplemented", "etcd is only available on control plane nodes");
}

/** What Talos answers where its etcd does not. */
export async function orUnavailable<T>(ask: () => Promise<T>): Promise<T> {
  try {
    return await ask();
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new ClusterError("unavailable", `connection error: desc = "transport: ${reason}"`);
  }
}

/** The name of the process that has a place in the list: its own peer URL is in it. */
export function placesIn(real: RealEtcd, views: readonly MemberView[]): (id: bigint) => string {
  const names = new Map([...real.members.values()].map(({ name, peerUrl }) => [peerUrl, name]));
  const listed = new Map(
    views.flatMap(({ list }) => list.map(({ id, peerUrls }) => [id, peerUrls[0] ?? ""] as const)),
  );
  return (id) => names.get(listed.get(id) ?? "") ?? "";
}

/** The facts in the form of the world. */
export function etcdFrom(
  { etcd }: SimulatedCluster,
  {
    view,
    placeOf,
    isStarted,
  }: {
    readonly view: MemberView;
    readonly placeOf: (id: bigint) => string;
    readonly isStarted: (id: bigint) => boolean;
  },
): SimulatedEtcd {
  const { status, list, alarms } = view;
  const members = list.map(({ id, name, isLearner }): SimulatedEtcdMember => {
    const own = id === status.memberId ? status : undefined;
    return {
      id,
      name,
      node: placeOf(id),
      isLearner,
      isStarted: isStarted(id),
      raftIndex: own?.raftIndex ?? 0,
      raftAppliedIndex: own?.raftAppliedIndex ?? 0,
      isStuck: false,
      alarms: alarms.flatMap(({ memberId, alarm }) =>
        memberId === id && isKnownAlarm(alarm) ? [alarm] : [],
      ),
      errors: [...ownErrors(own?.errors ?? [])],
      databaseSizeBytes: own?.databaseSizeBytes ?? 0,
    };
  });
  const leader = status.leaderId === 0n ? undefined : status.leaderId;
  return { ...etcd, members, leader, term: status.raftTerm };
}

function isKnownAlarm(alarm: string): alarm is "NOSPACE" | "CORRUPT" {
  return alarm === "NOSPACE" || alarm === "CORRUPT";
}

/** Operations of Talos that its etcd answers, by the process on the node. */
export function etcdOperations(
  real: RealEtcd,
): Pick<
  Operations,
  "snapshotEtcd" | "forfeitLeadership" | "resetNode" | "uploadSnapshot" | "bootstrapEtcd"
> {
  return {
    resetNode: refuseRecovery,
    uploadSnapshot: refuseRecovery,
    bootstrapEtcd: refuseRecovery,
    snapshotEtcd: async (sim, node) => {
      demandUp(node);
      const { gateway } = realMemberOn(real, node);
      const { revision } = await orUnavailable(() => gateway.status());
      const file = await orUnavailable(() => gateway.snapshot());
      const detail = `revision ${String(revision)}`;
      recordFact(sim, { node: node.name, action: "etcd-snapshot", detail });
      return file;
    },
    // v1.12.0 internal/pkg/etcd/etcd.go, ForfeitLeadership: the first other member of the list takes over.
    forfeitLeadership: async (sim, node) => {
      demandUp(node);
      const { gateway } = realMemberOn(real, node);
      const { leaderId, memberId } = await orUnavailable(() => gateway.status());
      if (leaderId !== memberId) return { member: "" };
      const list = await orUnavailable(() => gateway.members());
      const next = list.find(({ id }) => id !== memberId);
      if (next === undefined)
        throw new ClusterError(
          "unknown",
          "failed to forfeit leadership: cannot forfeit leadership, only one member",
        );
      await orUnavailable(() => gateway.moveLeader(next.id));
      recordMutation(sim, { node: node.name, action: "forfeit-leadership", detail: next.name });
      return { member: next.name };
    },
  };
}

/** The processes keep their data: what the world would forget, they would not. */
function refuseRecovery(): never {
  throw new ClusterError("unimplemented", "a real etcd behind the sandbox is not recovered");
}
