import { createHash } from "node:crypto";
import { writeDatabase } from "../etcd/bbolt";
import { hasQuorum, moveLeader, stopMember } from "../etcd/membership";
import { etcdBuckets, etcdKeys, restoreSnapshot } from "../etcd/snapshot";
import { demandControlPlane, localMember } from "../etcd/status";
import { etcdDataOf, internalsOf, setEtcdData } from "../internals";
import { setService } from "../node/services";
import { demandUp, playOn, type Story } from "../play";
import { announce, recordFact, recordMutation } from "../record";
import type { World, WorldNode } from "../types";
import { WorldError } from "../cluster-error";

interface BootstrapRequest {
  readonly recoverEtcd: boolean;
  readonly recoverSkipHashCheck: boolean;
}

/**
 * `MachineService.Bootstrap` from an uploaded snapshot: answers at once, then etcd of this node starts as the only
 * member of a new cluster, or its service says why not (v1.13.0 …/v1alpha1_server.go Bootstrap, …/services/etcd.go
 * recoverFromSnapshot).
 *
 * @throws WorldError `unavailable`; `already-exists` while there is data or a cluster to join; `failed-precondition`
 * before etcd waits; `unimplemented` on workers, and without a snapshot.
 */
export function bootstrapEtcd(world: World, node: WorldNode, request: BootstrapRequest): void {
  demandUp(node);
  const state = node.services.get("etcd")?.state;
  if (node.sequence !== undefined && node.sequence !== "boot")
    throw new WorldError("failed-precondition", "bootstrap is not available yet");
  demandControlPlane(node, "bootstrap");
  if (etcdDataOf(world, node) !== "empty" || hasQuorum(world.etcd))
    throw new WorldError("already-exists", "etcd data directory is not empty");
  if (state !== "Preparing" && state !== "Failed")
    throw new WorldError("failed-precondition", "bootstrap is not available yet");
  if (!request.recoverEtcd)
    throw new WorldError(
      "unimplemented",
      "this cluster is there already: it can only be recovered",
    );
  recordMutation(world, { node: node.name, action: "bootstrap", detail: "from a snapshot" });
  setEtcdData(world, node, "recovering");
  setService(world, node, { id: "etcd", state: "Finished", message: "Bootstrap requested" });
  setService(world, node, { id: "etcd", state: "Preparing" });
  playOn(world, node, recovery(world, node, request));
}

function* recovery(world: World, node: WorldNode, request: BootstrapRequest): Story {
  yield world.options.durations.etcdRejoin;
  const { uploadedSnapshots } = internalsOf(world);
  const file = uploadedSnapshots.get(node.name);
  if (file === undefined) {
    setEtcdData(world, node, "empty");
    fail(
      world,
      node,
      "error verifying snapshot: stat /var/lib/etcd.snapshot: no such file or directory",
    );
    return;
  }
  try {
    restoreSnapshot(world, node, { file, skipHashCheck: request.recoverSkipHashCheck });
  } catch (error) {
    if (!(error instanceof WorldError)) throw error;
    // The hash is compared when the file has been copied, and the copy stays.
    setEtcdData(world, node, "damaged");
    fail(world, node, `error recovering from the snapshot: ${error.message}`);
    return;
  }
  uploadedSnapshots.delete(node.name);
  setEtcdData(world, node, "sound");
  const detail = `revision ${String(world.etcd.revision)}`;
  recordFact(world, { node: node.name, action: "etcd-recovered", detail });
  setService(world, node, { id: "etcd", state: "Running" });
  announce(world, { kind: "etcd" });
}

function fail(world: World, node: WorldNode, reason: string): void {
  const message = `Failed to run pre stage: ${reason}`;
  setService(world, node, { id: "etcd", state: "Failed", message });
}

/**
 * `MachineService.EtcdForfeitLeadership`: gives the new leader, empty when this member does not lead (v1.12.0
 * internal/pkg/etcd/etcd.go).
 *
 * @throws WorldError `unavailable`, `unimplemented` on workers, `unknown` when no other member can lead.
 */
export function forfeitLeadership(world: World, node: WorldNode): { member: string } {
  demandUp(node);
  const member = localMember(world, node, "etcd forfeit leadership");
  if (world.etcd.members.length === 1)
    throw new WorldError(
      "unknown",
      "failed to forfeit leadership: cannot forfeit leadership, only one member",
    );
  if (world.etcd.leader !== member.id) return { member: "" };
  const next = moveLeader(world, member);
  if (next === undefined)
    throw new WorldError(
      "unknown",
      "failed to forfeit leadership: etcdserver: bad leader transferee",
    );
  recordMutation(world, { node: node.name, action: "forfeit-leadership", detail: next.name });
  return { member: next.name };
}

/** The disaster: the data directory of this node's etcd is damaged, and its member does not start again. */
export function loseEtcd(world: World, node: WorldNode): void {
  if (node.role !== "controlplane") return;
  setEtcdData(world, node, "damaged");
  recordFact(world, { node: node.name, action: "etcd-lost", detail: "its data are gone" });
  if (!node.isUp) return;
  stopMember(world, node);
  setService(world, node, { id: "etcd", state: "Failed" });
}

/**
 * `MachineService.EtcdSnapshot`: a bbolt database followed by its SHA-256. It is a local read, without quorum (etcd
 * v3.6.0 server/etcdserver/api/v3rpc/maintenance.go).
 *
 * @throws WorldError `unavailable`, or `unimplemented` on workers.
 */
export function snapshotEtcd(world: World, node: WorldNode): Uint8Array {
  demandUp(node);
  localMember(world, node, "etcd snapshot");
  const database = writeDatabase(etcdBuckets(world));
  const tail = createHash("sha256").update(database).digest();
  recordFact(world, {
    node: node.name,
    action: "etcd-snapshot",
    detail: `revision ${String(world.etcd.revision)}`,
  });
  const file = Buffer.concat([database, tail]);
  const digest = createHash("sha256").update(file).digest("hex");
  internalsOf(world).snapshots.set(
    digest,
    etcdKeys(world).map(({ key }) => key),
  );
  return file;
}

/**
 * `MachineService.EtcdRecover`: keeps the file for the bootstrap that follows, unchecked (v1.13.0
 * …/v1alpha1_server.go EtcdRecover).
 *
 * @throws WorldError `unavailable`, or `unimplemented` on workers.
 */
export function uploadSnapshot(world: World, node: WorldNode, file: Uint8Array): void {
  demandUp(node);
  demandControlPlane(node, "etcd recover");
  internalsOf(world).uploadedSnapshots.set(node.name, file);
}
