import { announce } from "../record";
import type { Random } from "../seeded-random";
import type { World, WorldEtcd, WorldEtcdMember, WorldNode } from "../types";

/** A member that catches up and votes again. */
export function startMember(world: World, node: WorldNode): void {
  const member = memberOf(world, node.name);
  if (member === undefined || member.isStarted) return;
  member.isStarted = true;
  member.name = node.name;
  const index = Math.max(...world.etcd.members.map(({ raftIndex }) => raftIndex));
  haveSeen(member, index);
  announce(world, { kind: "etcd" });
  if (world.etcd.leader === undefined) elect(world);
}

/** A member that knows all entries up to this one as committed, and applies them unless its disk is stuck. */
function haveSeen(member: WorldEtcdMember, index: number): void {
  member.raftIndex = index;
  if (!member.isStuck) member.raftAppliedIndex = index;
}

function elect(world: World): void {
  if (!hasQuorum(world.etcd)) return;
  const voters = startedVotersOf(world.etcd);
  const winner = voters[world.random.integer(voters.length)];
  if (winner !== undefined) becomeLeader(world, winner);
}

/** A new term begins with an empty entry of the new leader. */
function becomeLeader(world: World, member: WorldEtcdMember): void {
  world.etcd.leader = member.id;
  world.etcd.term += 1;
  advanceRaft(world.etcd);
  announce(world, { kind: "etcd" });
}

/** A member that leaves in an orderly way: as leader it hands over first (etcd v3.6.0 server.Stop). */
export function stopMember(world: World, node: WorldNode): void {
  const member = memberOf(world, node.name);
  if (member === undefined || !member.isStarted) return;
  member.isStarted = false;
  announce(world, { kind: "etcd" });
  settleLeadership(world);
}

function settleLeadership(world: World): void {
  const { etcd } = world;
  if (!hasQuorum(etcd)) {
    etcd.leader = undefined;
    announce(world, { kind: "etcd" });
    return;
  }
  const leader = etcd.members.find(({ id }) => id === etcd.leader);
  if (leader?.isStarted !== true) elect(world);
}

/** How long followers miss the leader before they elect another: etcd's default election timeout, in milliseconds. */
const electionTimeout = 1_000;

/** A member that vanishes: the others notice after the election timeout. */
export function loseMember(world: World, node: WorldNode): void {
  const member = memberOf(world, node.name);
  if (member === undefined || !member.isStarted) return;
  member.isStarted = false;
  announce(world, { kind: "etcd" });
  world.clock.after(electionTimeout, () => {
    settleLeadership(world);
  });
}

/** Takes the member of a node out of the cluster, if it has one. A leader hands over first. */
export function removeMember(world: World, node: WorldNode): void {
  const { etcd } = world;
  const member = memberOf(world, node.name);
  if (member === undefined) return;
  if (etcd.leader === member.id) moveLeader(world, member);
  etcd.members.splice(etcd.members.indexOf(member), 1);
  announce(world, { kind: "etcd" });
  settleLeadership(world);
}

/** Hands leadership to another started voter; undefined when there is none. */
export function moveLeader(world: World, from: WorldEtcdMember): WorldEtcdMember | undefined {
  const others = startedVotersOf(world.etcd).filter(({ id }) => id !== from.id);
  const next = others[world.random.integer(others.length)];
  if (next !== undefined) becomeLeader(world, next);
  return next;
}

/** Makes a member the leader; false where it already leads or cannot be elected. */
export function moveLeaderTo(world: World, member: WorldEtcdMember): boolean {
  const { etcd } = world;
  if (etcd.leader === member.id || !hasQuorum(etcd)) return false;
  if (member.isLearner || !member.isStarted) return false;
  becomeLeader(world, member);
  return true;
}

/** One write through raft: every started member has it. Gives the new revision. */
export function commitWrite(etcd: WorldEtcd): number {
  etcd.revision += 1;
  advanceRaft(etcd);
  return etcd.revision;
}

/** So many entries are written, which every member that runs has in its log at once. */
export function advanceRaft(etcd: WorldEtcd, entries = 1): void {
  const index = Math.max(...etcd.members.map(({ raftIndex }) => raftIndex)) + entries;
  for (const member of etcd.members) {
    if (!member.isStarted) continue;
    haveSeen(member, index);
  }
}

/** An etcd that has served for a while: every control-plane node a started voter, a leader drawn among them. */
export function firstEtcd(nodes: readonly WorldNode[], random: Random): WorldEtcd {
  const revision = 2_000 + random.integer(8_000);
  const raftIndex = revision + 500 + random.integer(1_000);
  const members = nodes.map((node) => newMember(node, raftIndex, random));
  const leader = members[random.integer(members.length)]?.id;
  return { members, leader, term: 2 + random.integer(6), revision, upgradeMutex: undefined };
}

/** A started voter that has all entries up to this one. */
export function newMember(node: WorldNode, raftIndex: number, random: Random): WorldEtcdMember {
  return {
    id: memberId(random),
    name: node.name,
    node: node.name,
    isLearner: false,
    isStarted: true,
    raftIndex,
    raftAppliedIndex: raftIndex,
    isStuck: false,
    alarms: [],
    errors: [],
    databaseSizeBytes: 6 * 1024 * 1024,
  };
}

/** 64 bits, never zero: zero means no member. */
function memberId(random: Random): bigint {
  const high = BigInt(1 + random.integer(2 ** 32 - 1));
  return (high << 32n) | BigInt(random.integer(2 ** 32));
}

/** Members that count: learners never vote. */
export function votersOf(etcd: WorldEtcd): WorldEtcdMember[] {
  return etcd.members.filter((member) => !member.isLearner);
}

export function startedVotersOf(etcd: WorldEtcd): WorldEtcdMember[] {
  return votersOf(etcd).filter((member) => member.isStarted);
}

export function quorumOf(etcd: WorldEtcd): number {
  return quorumOfVoters(votersOf(etcd).length);
}

function quorumOfVoters(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

export function hasQuorum(etcd: WorldEtcd): boolean {
  let voters = 0;
  let started = 0;
  for (const { isLearner, isStarted } of etcd.members) {
    if (isLearner) continue;
    voters += 1;
    if (isStarted) started += 1;
  }
  return started >= quorumOfVoters(voters);
}

export function memberOf(world: World, node: string): WorldEtcdMember | undefined {
  return world.etcd.members.find((member) => member.node === node);
}

/** The id of a member as etcd and Talos write it. */
export function hexOf(id: bigint): string {
  return id.toString(16).padStart(16, "0");
}
