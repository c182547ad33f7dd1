import {
  advanceRaft,
  memberOf,
  moveLeader,
  moveLeaderTo,
  quorumOf,
  startedVotersOf,
} from "../etcd/membership";
import type { FaultOf } from "../fault";
import { internalsOf } from "../internals";
import { notifyListeners } from "../record";
import type { SimulatedCluster, SimulatedEtcdMember, SimulatedNode } from "../types";
import {
  armedOf,
  armedOn,
  drawControlPlane,
  drawMember,
  type FaultEntry,
  nodeFault,
  countFired,
  countFiredOnce,
  triggerFaultOn,
} from "./armed";

/** Faults of etcd members. */
export const etcdFaults: readonly FaultEntry[] = [
  // A stalled disk: entries are committed but not applied (etcd v3.6.0 server/etcdserver/server.go, applied index).
  {
    kind: "etcd-lagging",
    title: "An etcd member lags in applying entries",
    draw: (random, sim) => {
      const node = drawMember(random, sim);
      if (node === undefined) return undefined;
      return { kind: "etcd-lagging", node, entries: 10 ** (2 + random.integer(4)) };
    },
    arm: (sim, { node, entries }) => {
      setStuck(sim, { node, isStuck: true, written: entries });
      return () => {
        setStuck(sim, { node, isStuck: false, written: 1 });
      };
    },
  },
  // A member joins as a learner (v1.12.0 internal/app/machined/pkg/system/services/etcd.go promoteMember).
  nodeFault("etcd-learner", "An etcd member has not been promoted", {
    draw: drawMember,
    arm: makeLearner,
  }),
  // etcd v3.6.0 server/etcdserver/api/etcdserverpb quota: the backend has reached its quota.
  nodeFault("etcd-alarm", "An etcd member raises NOSPACE", {
    draw: drawControlPlane,
    arm: (sim, { node }) => armAlarm(sim, node, "NOSPACE"),
  }),
  // etcd v3.6.0 server/etcdserver/corrupt.go: the hashes of two members differ.
  nodeFault("etcd-corrupt", "An etcd member raises CORRUPT", {
    draw: drawControlPlane,
    arm: (sim, { node }) => armAlarm(sim, node, "CORRUPT"),
  }),
  // A member that was partitioned while the membership changed.
  nodeFault("etcd-lists-differ", "An etcd member omits another from its member list", {
    draw: drawMember,
    arm: (sim) => {
      notifyListeners(sim, { kind: "etcd" });
      return () => {
        notifyListeners(sim, { kind: "etcd" });
      };
    },
  }),
  // An election between the last etcd check and the upgrade (etcd v3.6.0: any lost heartbeat may start one).
  nodeFault("etcd-leader-moves", "Leadership moves to the node that is being upgraded", {
    draw: drawMember,
  }),
  // A member whose data directory is corrupt, or that waits for its peers indefinitely.
  nodeFault("etcd-stays-down", "The etcd member does not start after a boot", {
    draw: drawControlPlane,
    arm:
      (sim, { node }) =>
      () => {
        const { heldMembers } = internalsOf(sim);
        const start = heldMembers.get(node);
        heldMembers.delete(node);
        start?.();
      },
  }),
];

/** Also appends the entries that the member lags by, since its log must contain the unapplied ones. */
function setStuck(
  sim: SimulatedCluster,
  change: { readonly node: string; readonly isStuck: boolean; readonly written: number },
): void {
  const member = memberOf(sim, change.node);
  if (member === undefined) return;
  member.isStuck = change.isStuck;
  advanceRaft(sim.etcd, change.written);
  notifyListeners(sim, { kind: "etcd" });
}

/** Does nothing if the member is already a learner, or if the others could not elect a leader. */
function makeLearner(sim: SimulatedCluster, { node }: FaultOf<"etcd-learner">): () => void {
  const member = memberOf(sim, node);
  const others = startedVotersOf(sim.etcd).filter((voter) => voter !== member);
  const fewest = Math.max(1, quorumOf(sim.etcd) - 1);
  if (member === undefined || member.isLearner || others.length < fewest) return () => undefined;
  if (sim.etcd.leader === member.id) moveLeader(sim, member);
  member.isLearner = true;
  notifyListeners(sim, { kind: "etcd" });
  return () => {
    member.isLearner = false;
    notifyListeners(sim, { kind: "etcd" });
  };
}

type Alarm = SimulatedEtcdMember["alarms"][number];

/** Raises an alarm on a node's member. Returns a function that clears it. */
export function armAlarm(sim: SimulatedCluster, node: string, alarm: Alarm): () => void {
  const member = memberOf(sim, node);
  if (member === undefined) return () => undefined;
  member.alarms = [...member.alarms, alarm];
  notifyListeners(sim, { kind: "etcd" });
  return () => {
    const position = member.alarms.indexOf(alarm);
    member.alarms = member.alarms.filter((_alarm, index) => index !== position);
    notifyListeners(sim, { kind: "etcd" });
  };
}

/** Called when this node is upgraded. */
export function triggerLeaderMove(sim: SimulatedCluster, node: SimulatedNode): void {
  const fault = armedOn(sim, "etcd-leader-moves", node.name);
  const member = memberOf(sim, node.name);
  if (fault === undefined || member === undefined) return;
  if (moveLeaderTo(sim, member)) countFired(sim, fault);
}

/** The member list that this node reports, which is incomplete while `etcd-lists-differ` is armed on it. */
export function memberListReportedBy(
  sim: SimulatedCluster,
  node: SimulatedNode,
  members: readonly SimulatedEtcdMember[],
): readonly SimulatedEtcdMember[] {
  const unknown = members.findLast((member) => member.node !== node.name);
  if (unknown === undefined || triggerFaultOn(sim, "etcd-lists-differ", node.name) === undefined)
    return members;
  return members.filter((member) => member !== unknown);
}

const states = ["etcd-lagging", "etcd-learner", "etcd-alarm", "etcd-corrupt"] as const;

/** Counts the persistent etcd faults as observed. The API servers call this on every read of etcd state. */
export function countObservedEtcdFaults(sim: SimulatedCluster): void {
  if (sim.faults.size === 0) return;
  for (const kind of states) for (const fault of armedOf(sim, kind)) countFiredOnce(sim, fault);
}
