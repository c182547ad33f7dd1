import { createHash } from "node:crypto";
import { writeDatabase } from "../etcd/bbolt";
import { hasEtcdControllers, isWaitingForData, reportFailedRecovery } from "../etcd/lifecycle";
import { hasQuorum, moveLeader, stopMember } from "../etcd/membership";
import { etcdBuckets, etcdKeys, restoreSnapshot } from "../etcd/snapshot";
import { requireControlPlane, localMember } from "../etcd/status";
import { etcdDataOf, internalsOf, setEtcdData } from "../internals";
import { setService } from "../node/services";
import { requireUp, runOnNode, type Procedure } from "../procedure";
import { notifyListeners, recordEvent, recordMutation } from "../record";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { ClusterError } from "../cluster-error";

interface BootstrapRequest {
  readonly recoverEtcd: boolean;
  readonly recoverSkipHashCheck: boolean;
}

/**
 * `MachineService.Bootstrap` from an uploaded snapshot. Returns immediately. The node's etcd then starts as the only
 * member of a new cluster, or its service reports the failure (v1.13.0 …/v1alpha1_server.go Bootstrap, …/services/etcd.go
 * recoverFromSnapshot). Since 1.15, `EtcdMembershipStatus` reports the failure (v1.15.0 …/controllers/etcd/membership.go).
 *
 * @throws ClusterError `unavailable`; `already-exists` while there is data or a cluster to join; `failed-precondition`
 * before etcd waits; `unimplemented` on workers, and without a snapshot.
 */
export function bootstrapEtcd(
  sim: SimulatedCluster,
  node: SimulatedNode,
  request: BootstrapRequest,
): void {
  requireUp(node);
  if (node.sequence !== undefined && node.sequence !== "boot")
    throw new ClusterError("failed-precondition", "bootstrap is not available yet");
  requireControlPlane(node, "bootstrap");
  const isControlled = hasEtcdControllers(node);
  // The controller is still in the phase `joining`, and discards the new request if this recovery succeeds.
  if (isControlled && etcdDataOf(sim, node) === "recovering") return;
  if (etcdDataOf(sim, node) !== "empty" || hasQuorum(sim.etcd))
    throw new ClusterError("already-exists", "etcd data directory is not empty");
  requireWaiting(sim, node);
  if (!request.recoverEtcd)
    throw new ClusterError(
      "unimplemented",
      "the simulator supports bootstrap only for recovery from a snapshot",
    );
  recordMutation(sim, { node: node.name, action: "bootstrap", detail: "from a snapshot" });
  setEtcdData(sim, node, "recovering");
  if (!isControlled) {
    setService(sim, node, { id: "etcd", state: "Finished", message: "Bootstrap requested" });
    setService(sim, node, { id: "etcd", state: "Preparing" });
  }
  runOnNode(sim, node, recovery(sim, node, request));
}

function requireWaiting(sim: SimulatedCluster, node: SimulatedNode): void {
  if (isWaitingForData(sim, node) || node.services.get("etcd")?.state === "Failed") return;
  throw new ClusterError(
    "failed-precondition",
    hasEtcdControllers(node) ? "etcd is not ready yet" : "bootstrap is not available yet",
  );
}

function* recovery(
  sim: SimulatedCluster,
  node: SimulatedNode,
  request: BootstrapRequest,
): Procedure {
  yield sim.options.durations.etcdRejoin;
  const { uploadedSnapshots } = internalsOf(sim);
  const file = uploadedSnapshots.get(node.name);
  if (file === undefined) {
    setEtcdData(sim, node, "empty");
    fail(
      sim,
      node,
      "error verifying snapshot: stat /var/lib/etcd.snapshot: no such file or directory",
    );
    return;
  }
  try {
    restoreSnapshot(sim, node, { file, skipHashCheck: request.recoverSkipHashCheck });
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    // The hash is verified after the file is copied, and before 1.15 the copy is left behind.
    setEtcdData(sim, node, hasEtcdControllers(node) ? "empty" : "damaged");
    fail(sim, node, `error recovering from the snapshot: ${error.message}`);
    return;
  }
  uploadedSnapshots.delete(node.name);
  setEtcdData(sim, node, "sound");
  const detail = `revision ${String(sim.etcd.revision)}`;
  recordEvent(sim, { node: node.name, action: "etcd-recovered", detail });
  setService(sim, node, { id: "etcd", state: "Running" });
  notifyListeners(sim, { kind: "etcd" });
}

function fail(sim: SimulatedCluster, node: SimulatedNode, reason: string): void {
  const message = `Failed to run pre stage: ${reason}`;
  if (!hasEtcdControllers(node)) setService(sim, node, { id: "etcd", state: "Failed", message });
  else {
    reportFailedRecovery(node, reason);
    notifyListeners(sim, { kind: "etcd" });
  }
}

/**
 * `MachineService.EtcdForfeitLeadership`: returns the new leader, or empty if this member is not the leader (v1.12.0
 * internal/pkg/etcd/etcd.go).
 *
 * @throws ClusterError `unavailable`, `unimplemented` on workers, `unknown` when no other member can lead.
 */
export function forfeitLeadership(sim: SimulatedCluster, node: SimulatedNode): { member: string } {
  requireUp(node);
  const member = localMember(sim, node, "etcd forfeit leadership");
  if (sim.etcd.members.length === 1)
    throw new ClusterError(
      "unknown",
      "failed to forfeit leadership: cannot forfeit leadership, only one member",
    );
  if (sim.etcd.leader !== member.id) return { member: "" };
  const next = moveLeader(sim, member);
  if (next === undefined)
    throw new ClusterError(
      "unknown",
      "failed to forfeit leadership: etcdserver: bad leader transferee",
    );
  recordMutation(sim, { node: node.name, action: "forfeit-leadership", detail: next.name });
  return { member: next.name };
}

/** Corrupts the data directory of this node's etcd, so that its member cannot start again. */
export function loseEtcd(sim: SimulatedCluster, node: SimulatedNode): void {
  if (node.role !== "controlplane") return;
  setEtcdData(sim, node, "damaged");
  recordEvent(sim, { node: node.name, action: "etcd-lost", detail: "data directory corrupted" });
  if (!node.isUp) return;
  stopMember(sim, node);
  setService(sim, node, { id: "etcd", state: "Failed" });
}

/**
 * `MachineService.EtcdSnapshot`: a bbolt database followed by its SHA-256. It is a local read, without quorum (etcd
 * v3.6.0 server/etcdserver/api/v3rpc/maintenance.go).
 *
 * @throws ClusterError `unavailable`, or `unimplemented` on workers.
 */
export function snapshotEtcd(sim: SimulatedCluster, node: SimulatedNode): Uint8Array {
  requireUp(node);
  localMember(sim, node, "etcd snapshot");
  const database = writeDatabase(etcdBuckets(sim));
  const tail = createHash("sha256").update(database).digest();
  recordEvent(sim, {
    node: node.name,
    action: "etcd-snapshot",
    detail: `revision ${String(sim.etcd.revision)}`,
  });
  const file = Buffer.concat([database, tail]);
  const digest = createHash("sha256").update(file).digest("hex");
  internalsOf(sim).snapshots.set(
    digest,
    etcdKeys(sim).map(({ key }) => key),
  );
  return file;
}

/**
 * `MachineService.EtcdRecover`: stores the file for the next bootstrap, without validating it (v1.13.0
 * …/v1alpha1_server.go EtcdRecover).
 *
 * @throws ClusterError `unavailable`, or `unimplemented` on workers.
 */
export function uploadSnapshot(sim: SimulatedCluster, node: SimulatedNode, file: Uint8Array): void {
  requireUp(node);
  requireControlPlane(node, "etcd recover");
  internalsOf(sim).uploadedSnapshots.set(node.name, file);
}
