import { isWaitingForData } from "./etcd/lifecycle";
import { hasQuorum, memberOf, newMember, removeMember } from "./etcd/membership";
import { internalsOf, setEtcdData } from "./internals";
import { reconcilePdbs } from "./kubernetes/pdbs";
import { reconcileDeployments, reconcileOrphans } from "./kubernetes/deployments";
import { reconcileJobs } from "./kubernetes/jobs";
import { reconcileCordons, reconcileNodes, reconcileTaints } from "./kubernetes/node-objects";
import { reconcilePods } from "./kubernetes/pods";
import { reconcileScheduling } from "./kubernetes/schedule";
import { reconcileDaemonSets, reconcileStatefulSets } from "./kubernetes/sets";
import { reconcileStaticPods } from "./kubernetes/static-pods";
import { updateMachineStatus, setService } from "./node/services";
import { runOnNode, type Procedure } from "./procedure";
import { notifyListeners } from "./record";
import type { SimulatedCluster, SimulatedNode } from "./types";
import { areControllersBusy } from "./defects/slow-controllers";

/**
 * Lets a node whose etcd has no data join as a learner, one at a time (etcd v3.6.8
 * server/etcdserver/api/membership/cluster.go, ErrTooManyLearners).
 */
export function admitWaitingMember(sim: SimulatedCluster): void {
  if (internalsOf(sim).etcdData.size === 0) return;
  const { etcd, nodes } = sim;
  if (!hasQuorum(etcd) || etcd.members.some(({ isLearner }) => isLearner)) return;
  const waiting = [...nodes.values()].find((node) => isWaitingForData(sim, node));
  if (waiting !== undefined) join(sim, waiting);
}

/** A member of the same name is removed first (services/etcd.go addMember). */
function join(sim: SimulatedCluster, node: SimulatedNode): void {
  const { etcd } = sim;
  removeMember(sim, node);
  const index = Math.max(...etcd.members.map(({ raftIndex }) => raftIndex));
  etcd.members.push({ ...newMember(node, index, sim.random), isLearner: true });
  setEtcdData(sim, node, "sound");
  setService(sim, node, { id: "etcd", state: "Running" });
  notifyListeners(sim, { kind: "etcd" });
  runOnNode(sim, node, promotion(sim, node));
}

/** How often Talos tries to promote a learner (v1.13.0 …/system/services/etcd.go promoteMember). */
const promotionAfter = 15_000;

function* promotion(sim: SimulatedCluster, { name }: SimulatedNode): Procedure {
  do yield promotionAfter;
  while (!hasQuorum(sim.etcd));
  const member = sim.etcd.members.find((one) => one.node === name);
  if (member === undefined) return;
  member.isLearner = false;
  notifyListeners(sim, { kind: "etcd" });
}

/** The etcd service passes its health check only while its member is started and there is quorum. */
export function reconcileEtcdHealth(sim: SimulatedCluster): void {
  for (const node of sim.nodes.values()) {
    const service = node.services.get("etcd");
    if (!node.isUp || service?.state !== "Running") continue;
    const healthy = memberOf(sim, node.name)?.isStarted === true && hasQuorum(sim.etcd);
    if (service.healthy !== healthy)
      setService(sim, node, { id: "etcd", state: "Running", healthy });
  }
}

/** Runs all controllers. Without etcd quorum, they catch up later. */
export function reconcile(sim: SimulatedCluster): void {
  admitWaitingMember(sim);
  reconcileEtcdHealth(sim);
  if (hasQuorum(sim.etcd)) {
    reconcileNodes(sim);
    reconcileCordons(sim);
    runIfChanged(sim, reconcileTaints);
    reconcileStaticPods(sim);
    runIfChanged(sim, reconcileOrphans, internalsOf(sim).changes.orphaning());
    runIfChanged(sim, reconcileDaemonSets);
    if (!areControllersBusy(sim)) {
      runIfChanged(sim, reconcileDeployments);
      runIfChanged(sim, reconcileStatefulSets);
    }
    runIfChanged(sim, reconcileJobs);
    runIfChanged(sim, reconcileScheduling);
    reconcilePods(sim);
    for (const operator of internalsOf(sim).operators) operator(sim);
    runIfChanged(sim, reconcilePdbs);
  }
  for (const node of sim.nodes.values()) updateMachineStatus(sim, node);
}

/** Skips a controller that depends only on objects if none was written since its last pass. */
function runIfChanged(
  sim: SimulatedCluster,
  controller: (sim: SimulatedCluster) => void,
  writes = internalsOf(sim).writes,
): void {
  const { seenBy } = internalsOf(sim);
  if (seenBy.get(controller) === writes) return;
  seenBy.set(controller, writes);
  controller(sim);
}

/** Applies a change and runs the controllers until they converge. Anything that starts is ready immediately. */
export function changeAndConverge(sim: SimulatedCluster, change: () => void): void {
  const internals = internalsOf(sim);
  internals.isInitializing = true;
  change();
  // Controllers build on each other's work.
  for (let before = -1; before !== internals.store.resourceVersion;) {
    before = internals.store.resourceVersion;
    internals.reconcile();
  }
  internals.isInitializing = false;
}

/** Registers the controller of an add-on. It runs after every change while etcd has quorum, and must be idempotent. */
export function addOperator(
  sim: SimulatedCluster,
  operator: (sim: SimulatedCluster) => void,
): void {
  internalsOf(sim).operators.push(operator);
}
