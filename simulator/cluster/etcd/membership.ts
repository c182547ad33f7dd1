import { notifyListeners } from "../record";
import type { Random } from "../seeded-random";
import type { SimulatedCluster, SimulatedEtcd, SimulatedEtcdMember, SimulatedNode } from "../types";

/** Starts the node's member, which catches up and votes again. */
export function startMember(sim: SimulatedCluster, node: SimulatedNode): void {
  const member = memberOf(sim, node.name);
  if (member === undefined || member.isStarted) return;
  member.isStarted = true;
  member.name = node.name;
  const index = Math.max(...sim.etcd.members.map(({ raftIndex }) => raftIndex));
  commitUpTo(member, index);
  notifyListeners(sim, { kind: "etcd" });
  if (sim.etcd.leader === undefined) elect(sim);
}

/** Commits the entries up to `index`, and applies them unless the member is stuck. */
function commitUpTo(member: SimulatedEtcdMember, index: number): void {
  member.raftIndex = index;
  if (!member.isStuck) member.raftAppliedIndex = index;
}

function elect(sim: SimulatedCluster): void {
  if (!hasQuorum(sim.etcd)) return;
  const voters = startedVotersOf(sim.etcd);
  const winner = voters[sim.random.integer(voters.length)];
  if (winner !== undefined) becomeLeader(sim, winner);
}

/** A new term begins with an empty entry of the new leader. */
function becomeLeader(sim: SimulatedCluster, member: SimulatedEtcdMember): void {
  sim.etcd.leader = member.id;
  sim.etcd.term += 1;
  advanceRaft(sim.etcd);
  notifyListeners(sim, { kind: "etcd" });
}

/** Stops a member gracefully. A leader transfers leadership first (etcd v3.6.0 server.Stop). */
export function stopMember(sim: SimulatedCluster, node: SimulatedNode): void {
  const member = memberOf(sim, node.name);
  if (member === undefined || !member.isStarted) return;
  member.isStarted = false;
  notifyListeners(sim, { kind: "etcd" });
  settleLeadership(sim);
}

function settleLeadership(sim: SimulatedCluster): void {
  const { etcd } = sim;
  if (!hasQuorum(etcd)) {
    etcd.leader = undefined;
    notifyListeners(sim, { kind: "etcd" });
    return;
  }
  const leader = etcd.members.find(({ id }) => id === etcd.leader);
  if (leader?.isStarted !== true) elect(sim);
}

/** etcd's default election timeout, in milliseconds. */
const electionTimeout = 1_000;

/** Stops a member abruptly. The others notice after the election timeout. */
export function loseMember(sim: SimulatedCluster, node: SimulatedNode): void {
  const member = memberOf(sim, node.name);
  if (member === undefined || !member.isStarted) return;
  member.isStarted = false;
  notifyListeners(sim, { kind: "etcd" });
  sim.clock.after(electionTimeout, () => {
    settleLeadership(sim);
  });
}

/** Removes the node's member, if it has one. A leader transfers leadership first. */
export function removeMember(sim: SimulatedCluster, node: SimulatedNode): void {
  const { etcd } = sim;
  const member = memberOf(sim, node.name);
  if (member === undefined) return;
  if (etcd.leader === member.id) moveLeader(sim, member);
  etcd.members.splice(etcd.members.indexOf(member), 1);
  notifyListeners(sim, { kind: "etcd" });
  settleLeadership(sim);
}

/** Transfers leadership to another started voter and returns it, or undefined if there is none. */
export function moveLeader(
  sim: SimulatedCluster,
  from: SimulatedEtcdMember,
): SimulatedEtcdMember | undefined {
  const others = startedVotersOf(sim.etcd).filter(({ id }) => id !== from.id);
  const next = others[sim.random.integer(others.length)];
  if (next !== undefined) becomeLeader(sim, next);
  return next;
}

/** Makes a member the leader. Returns false if it already is, or cannot be elected. */
export function moveLeaderTo(sim: SimulatedCluster, member: SimulatedEtcdMember): boolean {
  const { etcd } = sim;
  if (etcd.leader === member.id || !hasQuorum(etcd)) return false;
  if (member.isLearner || !member.isStarted) return false;
  becomeLeader(sim, member);
  return true;
}

/** Commits one write on every started member, and returns the new revision. */
export function commitWrite(etcd: SimulatedEtcd): number {
  etcd.revision += 1;
  advanceRaft(etcd);
  return etcd.revision;
}

/** Appends entries to the log of every started member. */
export function advanceRaft(etcd: SimulatedEtcd, entries = 1): void {
  const index = Math.max(...etcd.members.map(({ raftIndex }) => raftIndex)) + entries;
  for (const member of etcd.members) {
    if (!member.isStarted) continue;
    commitUpTo(member, index);
  }
}

/** The initial etcd state: every control-plane node is a started voter, and a random one is the leader. */
export function initialEtcd(nodes: readonly SimulatedNode[], random: Random): SimulatedEtcd {
  const revision = 2_000 + random.integer(8_000);
  const raftIndex = revision + 500 + random.integer(1_000);
  const members = nodes.map((node) => newMember(node, raftIndex, random));
  const leader = members[random.integer(members.length)]?.id;
  return { members, leader, term: 2 + random.integer(6), revision, upgradeMutex: undefined };
}

/** A started voter that has applied all entries up to `raftIndex`. */
export function newMember(
  node: SimulatedNode,
  raftIndex: number,
  random: Random,
): SimulatedEtcdMember {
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

/** A non-zero 64-bit ID. Zero means no member. */
function memberId(random: Random): bigint {
  const high = BigInt(1 + random.integer(2 ** 32 - 1));
  return (high << 32n) | BigInt(random.integer(2 ** 32));
}

/** The members that count towards quorum. */
export function votersOf(etcd: SimulatedEtcd): SimulatedEtcdMember[] {
  return etcd.members.filter((member) => !member.isLearner);
}

export function startedVotersOf(etcd: SimulatedEtcd): SimulatedEtcdMember[] {
  return votersOf(etcd).filter((member) => member.isStarted);
}

export function quorumOf(etcd: SimulatedEtcd): number {
  return quorumOfVoters(votersOf(etcd).length);
}

function quorumOfVoters(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

export function hasQuorum(etcd: SimulatedEtcd): boolean {
  let voters = 0;
  let started = 0;
  for (const { isLearner, isStarted } of etcd.members) {
    if (isLearner) continue;
    voters += 1;
    if (isStarted) started += 1;
  }
  return started >= quorumOfVoters(voters);
}

export function memberOf(sim: SimulatedCluster, node: string): SimulatedEtcdMember | undefined {
  return sim.etcd.members.find((member) => member.node === node);
}

/** Formats a member ID as etcd and Talos do. */
export function hexOf(id: bigint): string {
  return id.toString(16).padStart(16, "0");
}
