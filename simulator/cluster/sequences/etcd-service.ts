import { etcdAcceptsFlags, etcdImage } from "../compatibility";
import { hasEtcdControllers } from "../etcd/lifecycle";
import { memberOf, startMember, stopMember } from "../etcd/membership";
import { triggerFaultOn } from "../faults/armed";
import { isImageMissing } from "../faults/install-faults";
import { etcdDataOf, internalsOf } from "../internals";
import { isSameJson } from "../json";
import { type Configuration, configurationOf, sectionOf } from "../machine-configuration/read";
import { acceptsEtcdArguments } from "../machine-configuration/startup";
import { setService, stopService } from "../node/services";
import { type Procedure, runOnNode } from "../procedure";
import { recordEvent } from "../record";
import type { SimulatedCluster, SimulatedNode } from "../types";

/** The service pulls its image unless the node has it (v1.13.9 …/system/services/etcd.go, PreFunc). */
function hasEtcdImage(sim: SimulatedCluster, node: SimulatedNode): boolean {
  const image = etcdImage(node.running.talosVersion, sim.options);
  const isPreinstalled = image === etcdImage(sim.options.talosVersion, sim.options);
  return isPreinstalled || node.images.system.has(image) || !isImageMissing(sim, image);
}

/** Starts etcd with the data that it has, or lets its service fail. */
export function rejoinEtcd(sim: SimulatedCluster, node: SimulatedNode): void {
  if (node.role !== "controlplane") return;
  const data = etcdDataOf(sim, node);
  if (hasEtcdControllers(node) && !node.services.has("etcd")) return;
  const isAbleToRun =
    data !== "damaged" &&
    hasEtcdImage(sim, node) &&
    etcdAcceptsFlags(node.running.talosVersion, sim.options) &&
    acceptsEtcdArguments(sim, node);
  if (!isAbleToRun) setService(sim, node, { id: "etcd", state: "Failed" });
  if (!isAbleToRun || data !== "sound") return;
  const { bootId } = node;
  if (triggerFaultOn(sim, "etcd-stays-down", node.name) === undefined) {
    startEtcd(sim, node);
    return;
  }
  internalsOf(sim).heldMembers.set(node.name, () => {
    if (node.isUp && node.bootId === bootId) startEtcd(sim, node);
  });
}

function startEtcd(sim: SimulatedCluster, node: SimulatedNode): void {
  startMember(sim, node);
  setService(sim, node, { id: "etcd", state: "Running", healthy: true });
}

/**
 * Since Talos 1.15, etcd restarts as soon as its image, arguments or CAs change, whatever the other members do (v1.15.0
 * internal/app/machined/pkg/controllers/etcd/service.go). Earlier releases apply the change at the next boot.
 */
export function followEtcdConfiguration(
  sim: SimulatedCluster,
  node: SimulatedNode,
  before: Configuration,
): void {
  if (!hasEtcdControllers(node) || !node.services.has("etcd")) return;
  if (!isSameJson(serviceSpecOf(before), serviceSpecOf(configurationOf(node))))
    runOnNode(sim, node, restartEtcd(sim, node));
}

function serviceSpecOf({ cluster }: Configuration): readonly unknown[] {
  const etcd = sectionOf(cluster, "etcd");
  return [etcd.image ?? "", sectionOf(etcd, "extraArgs"), sectionOf(etcd, "ca").crt ?? ""];
}

const promotionPollMs = 2_000;

function* restartEtcd(sim: SimulatedCluster, node: SimulatedNode): Procedure {
  // A learner might not survive a restart.
  while (memberOf(sim, node.name)?.isLearner === true) yield promotionPollMs;
  recordEvent(sim, { node: node.name, action: "etcd-restart", detail: "configuration changed" });
  stopMember(sim, node);
  stopService(sim, node, "etcd");
  setService(sim, node, { id: "etcd", state: "Preparing" });
  yield sim.options.durations.etcdRejoin;
  if (node.services.get("etcd")?.state === "Preparing") rejoinEtcd(sim, node);
}
