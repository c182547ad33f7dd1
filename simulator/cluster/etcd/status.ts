import type { SimulatedCluster, SimulatedEtcd, SimulatedEtcdMember, SimulatedNode } from "../types";
import { ClusterError } from "../cluster-error";
import { hasEtcdControllers } from "./lifecycle";
import { advanceRaft, hasQuorum, hexOf, memberOf } from "./membership";

/** The raft indexes that a member reports. Under constant writes, the applied index always lags slightly. */
export function progressOf(
  { etcd, options }: SimulatedCluster,
  member: SimulatedEtcdMember,
): Pick<SimulatedEtcdMember, "raftIndex" | "raftAppliedIndex"> {
  const written = options.etcdWritesBetweenPolls;
  advanceRaft(etcd, written);
  const { raftIndex, raftAppliedIndex } = member;
  return { raftIndex, raftAppliedIndex: Math.min(raftAppliedIndex, raftIndex - written) };
}

/**
 * Whether calls to the node's etcd block instead of failing. Talos sets no deadline (v1.13.0 …/v1alpha1_server.go
 * EtcdMemberList), and its etcd client waits for a connection (etcd client/v3/options.go, defaultWaitForReady).
 */
export function blocksEtcdCalls(node: SimulatedNode): boolean {
  if (!node.isUp) return false;
  const state = node.services.get("etcd")?.state;
  return state === undefined
    ? hasEtcdControllers(node)
    : state === "Preparing" || state === "Failed";
}

/** The started member on a node. @throws ClusterError `unimplemented` on a worker, `unavailable` without one. */
export function localMember(
  sim: SimulatedCluster,
  node: SimulatedNode,
  api: string,
): SimulatedEtcdMember {
  requireControlPlane(node, api);
  const member = memberOf(sim, node.name);
  if (member?.isStarted !== true)
    throw new ClusterError(
      "unavailable",
      'connection error: desc = "transport: Error while dialing: dial tcp 127.0.0.1:2379: connect: connection refused"',
    );
  return member;
}

/** @throws ClusterError `unimplemented` on a worker, with the name of the API. */
export function requireControlPlane({ role }: SimulatedNode, api: string): void {
  if (role !== "controlplane")
    throw new ClusterError("unimplemented", `${api} is only available on control plane nodes`);
}

/** A learner's response to most requests (etcd v3.6.8 server/etcdserver/api/v3rpc/util.go). */
export const learnerError = "etcdserver: rpc not supported for learner";

/**
 * Talos passes on the errors of its etcd client, which have no gRPC code (etcd v3.6.8 api/v3rpc/rpctypes/error.go).
 *
 * @throws ClusterError `unknown` if the member is a learner. `failed` is the prefix that Talos adds.
 */
export function rejectIfLearner({ isLearner }: SimulatedEtcdMember, failed?: string): void {
  if (!isLearner) return;
  throw new ClusterError(
    "unknown",
    failed === undefined ? learnerError : `${failed}: ${learnerError}`,
  );
}

const noLeader = "etcdserver: no leader";

/**
 * The errors in a member's status: its own, a missing leader, and every alarm of the cluster (etcd v3.6.8
 * server/etcdserver/api/v3rpc/maintenance.go, Status).
 */
export function statusErrors(
  { etcd }: SimulatedCluster,
  { errors }: SimulatedEtcdMember,
): readonly string[] {
  return [
    ...errors,
    ...(etcd.leader === undefined ? [noLeader] : []),
    ...etcd.members.flatMap(({ id, alarms }) =>
      alarms.map((alarm) => `memberID:${String(id)} alarm:${alarm} `),
    ),
  ];
}

/** Filters a real member's errors down to those that `statusErrors` does not derive from the cluster state. */
export function ownErrors(errors: readonly string[]): readonly string[] {
  return errors.filter((error) => error !== noLeader && !/\balarm:/.test(error));
}

/** Why Talos rejects a legacy upgrade, or undefined (v1.12.0 internal/pkg/etcd/etcd.go ValidateForUpgrade). */
export function validateForUpgrade(etcd: SimulatedEtcd): string | undefined {
  const { members } = etcd;
  if (!hasQuorum(etcd)) return "context deadline exceeded";
  if (members.length === 2)
    return "etcd member count(2) is insufficient to maintain quorum if upgrade commences";
  const unstarted = members.find(({ name }) => name === "");
  if (unstarted !== undefined)
    return `etcd member ${hexOf(unstarted.id)} is not started, all members must be running to perform an upgrade`;
  const unhealthy = members.find(({ isStarted }) => !isStarted);
  if (unhealthy !== undefined)
    return `etcd member ${hexOf(unhealthy.id)} is not healthy; all members must be healthy to perform an upgrade: context deadline exceeded`;
  // Talos sends each member a linearizable read, which a learner rejects.
  const learner = members.find(({ isLearner }) => isLearner);
  if (learner !== undefined)
    return `etcd member ${hexOf(learner.id)} is not healthy; all members must be healthy to perform an upgrade: ${learnerError}`;
  return undefined;
}
