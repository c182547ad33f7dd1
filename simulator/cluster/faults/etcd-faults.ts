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
import { announce } from "../record";
import type { World, WorldEtcdMember, WorldNode } from "../types";
import {
  armedOf,
  armedOn,
  drawControlPlane,
  drawMember,
  type FaultEntry,
  nodeFault,
  noteFired,
  noteFiredOnce,
  strikes,
} from "./armed";

/** What goes wrong with a member of etcd. */
export const etcdFaults: readonly FaultEntry[] = [
  // A disk that is stuck: entries are committed and not applied (etcd v3.6.0 server/etcdserver/server.go, applied
  // index).
  {
    kind: "etcd-lagging",
    title: "An etcd member lags behind with applying",
    draw: (random, world) => {
      const node = drawMember(random, world);
      if (node === undefined) return undefined;
      return { kind: "etcd-lagging", node, entries: 10 ** (2 + random.integer(4)) };
    },
    arm: (world, { node, entries }) => {
      setStuck(world, { node, isStuck: true, written: entries });
      return () => {
        setStuck(world, { node, isStuck: false, written: 1 });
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
    arm: (world, { node }) => armAlarm(world, node, "NOSPACE"),
  }),
  // etcd v3.6.0 server/etcdserver/corrupt.go: the hashes of two members differ.
  nodeFault("etcd-corrupt", "An etcd member raises CORRUPT", {
    draw: drawControlPlane,
    arm: (world, { node }) => armAlarm(world, node, "CORRUPT"),
  }),
  // A member that was cut off while the others changed the list; talos.md §5.3 wants all lists equal.
  nodeFault("etcd-lists-differ", "An etcd member knows one of the others no more", {
    draw: drawMember,
    arm: (world) => {
      announce(world, { kind: "etcd" });
      return () => {
        announce(world, { kind: "etcd" });
      };
    },
  }),
  // An election between the last look at etcd and the upgrade (etcd v3.6.0: any lost heartbeat may start one).
  nodeFault("etcd-leader-moves", "Leadership moves to the node that is just being upgraded", {
    draw: drawMember,
  }),
  // A member whose data directory is damaged, or that waits for its peers for ever.
  nodeFault("etcd-stays-down", "The etcd member does not start after a boot", {
    draw: drawControlPlane,
    arm:
      (world, { node }) =>
      () => {
        const { heldMembers } = internalsOf(world);
        const start = heldMembers.get(node);
        heldMembers.delete(node);
        start?.();
      },
  }),
];

/** What it lags behind with is written now: no log is shorter than what of it is not applied. */
function setStuck(
  world: World,
  change: { readonly node: string; readonly isStuck: boolean; readonly written: number },
): void {
  const member = memberOf(world, change.node);
  if (member === undefined) return;
  member.isStuck = change.isStuck;
  advanceRaft(world.etcd, change.written);
  announce(world, { kind: "etcd" });
}

/** Nothing happens where the others could not elect a leader, or where it is a learner already. */
function makeLearner(world: World, { node }: FaultOf<"etcd-learner">): () => void {
  const member = memberOf(world, node);
  const others = startedVotersOf(world.etcd).filter((voter) => voter !== member);
  const fewest = Math.max(1, quorumOf(world.etcd) - 1);
  if (member === undefined || member.isLearner || others.length < fewest) return () => undefined;
  if (world.etcd.leader === member.id) moveLeader(world, member);
  member.isLearner = true;
  announce(world, { kind: "etcd" });
  return () => {
    member.isLearner = false;
    announce(world, { kind: "etcd" });
  };
}

type Alarm = WorldEtcdMember["alarms"][number];

/** Raises an alarm of a node's member; gives what takes it back. */
export function armAlarm(world: World, node: string, alarm: Alarm): () => void {
  const member = memberOf(world, node);
  if (member === undefined) return () => undefined;
  member.alarms = [...member.alarms, alarm];
  announce(world, { kind: "etcd" });
  return () => {
    const place = member.alarms.indexOf(alarm);
    member.alarms = member.alarms.filter((_alarm, index) => index !== place);
    announce(world, { kind: "etcd" });
  };
}

/** Called when this node is upgraded. */
export function moveLeaderAtWorst(world: World, node: WorldNode): void {
  const fault = armedOn(world, "etcd-leader-moves", node.name);
  const member = memberOf(world, node.name);
  if (fault === undefined || member === undefined) return;
  if (moveLeaderTo(world, member)) noteFired(world, fault);
}

/** The list as the member of this node tells it; the same list where it tells the truth. */
export function listToldBy(
  world: World,
  node: WorldNode,
  members: readonly WorldEtcdMember[],
): readonly WorldEtcdMember[] {
  const unknown = members.findLast((member) => member.node !== node.name);
  if (unknown === undefined || strikes(world, "etcd-lists-differ", node.name) === undefined)
    return members;
  return members.filter((member) => member !== unknown);
}

const states = ["etcd-lagging", "etcd-learner", "etcd-alarm", "etcd-corrupt"] as const;

/** Counts the states of etcd that a caller sees who asks its members now. A skin tells of each such read. */
export function noteEtcdSeen(world: World): void {
  if (world.faults.size === 0) return;
  for (const kind of states) for (const fault of armedOf(world, kind)) noteFiredOnce(world, fault);
}
