import { isAtLeastMinor } from "../../../provider/model/version";
import { etcdDataOf } from "../internals";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { hexOf, memberOf } from "./membership";

/**
 * Since Talos 1.15, controllers decide how etcd gets its data, and register its service only after that (v1.15.0
 * internal/app/machined/pkg/controllers/etcd/membership.go and service.go).
 */
export function hasEtcdControllers({ role, running }: SimulatedNode): boolean {
  return role === "controlplane" && isAtLeastMinor(running.talosVersion, 15);
}

/** The spec of `EtcdMembershipStatus`. The phases `leaving` and `left` are not simulated. */
export interface MembershipStatus {
  readonly phase: "preparing" | "joining" | "learner" | "member";
  /** Empty if it is not known. */
  readonly memberId: string;
  /** The last error. A node that waits for a cluster to join has one too. */
  readonly error: string;
}

const joinError = "error getting etcd member list: context deadline exceeded";

/** Undefined on workers and before Talos 1.15. */
export function membershipStatusOf(
  sim: SimulatedCluster,
  node: SimulatedNode,
): MembershipStatus | undefined {
  if (!hasEtcdControllers(node)) return undefined;
  const data = etcdDataOf(sim, node);
  if (data === "empty" || data === "recovering") return statusWithoutData(sim, node);
  const member = memberOf(sim, node.name);
  return {
    phase: member?.isLearner === true ? "learner" : "member",
    memberId: member?.isStarted === true ? hexOf(member.id) : "",
    error: "",
  };
}

function statusWithoutData(sim: SimulatedCluster, node: SimulatedNode): MembershipStatus {
  const isShuttingDown = node.sequence !== undefined && node.sequence !== "boot";
  const isMounting =
    node.sequence === "boot" && sim.clock.now() < node.lastUpAt + sim.options.durations.etcdRejoin;
  if (isShuttingDown || isMounting) return { phase: "preparing", memberId: "", error: "" };
  const failed = failedRecoveries.get(node);
  const error = failed?.bootId === node.bootId ? `${failed.error}; ${joinError}` : joinError;
  return { phase: "joining", memberId: "", error };
}

/** The controller keeps this in memory, also while it restores the next snapshot. */
const failedRecoveries = new WeakMap<SimulatedNode, { bootId: string; error: string }>();

/** Reports a rejected snapshot in the node's status, until it has data or reboots. */
export function reportFailedRecovery(node: SimulatedNode, reason: string): void {
  const error = `failed to recover etcd from the snapshot: ${reason}`;
  failedRecoveries.set(node, { bootId: node.bootId, error });
}

/** Whether the node has no data, and would now join other members or accept a bootstrap. */
export function isWaitingForData(sim: SimulatedCluster, node: SimulatedNode): boolean {
  if (!node.isUp || etcdDataOf(sim, node) !== "empty") return false;
  return hasEtcdControllers(node)
    ? membershipStatusOf(sim, node)?.phase === "joining"
    : node.services.get("etcd")?.state === "Preparing";
}
