import { hasQuorum, memberOf, newMember, removeMember } from "./etcd/membership";
import { etcdDataOf, internalsOf, setEtcdData } from "./internals";
import { reconcileBudgets } from "./kubernetes/budgets";
import { reconcileDeployments, reconcileOrphans } from "./kubernetes/deployments";
import { reconcileJobs } from "./kubernetes/jobs";
import { reconcileCordons, reconcileNodes, reconcileTaints } from "./kubernetes/node-objects";
import { reconcilePods } from "./kubernetes/pods";
import { reconcileScheduling } from "./kubernetes/schedule";
import { reconcileDaemonSets, reconcileStatefulSets } from "./kubernetes/sets";
import { reconcileStaticPods } from "./kubernetes/static-pods";
import { judgeMachine, setService } from "./node/services";
import { playOn, type Story } from "./play";
import { announce } from "./record";
import type { World, WorldNode } from "./types";

/**
 * Lets a node whose etcd has no data join as a learner, one at a time (etcd v3.6.8
 * server/etcdserver/api/membership/cluster.go, ErrTooManyLearners).
 */
export function admitWaitingMember(world: World): void {
  if (internalsOf(world).etcdData.size === 0) return;
  const { etcd, nodes } = world;
  if (!hasQuorum(etcd) || etcd.members.some(({ isLearner }) => isLearner)) return;
  const waiting = [...nodes.values()].find((node) => isWaiting(world, node));
  if (waiting !== undefined) join(world, waiting);
}

function isWaiting(world: World, node: WorldNode): boolean {
  const state = node.services.get("etcd")?.state;
  return node.isUp && state === "Preparing" && etcdDataOf(world, node) === "empty";
}

/** A member of the same name is removed first (services/etcd.go addMember). */
function join(world: World, node: WorldNode): void {
  const { etcd } = world;
  removeMember(world, node);
  const index = Math.max(...etcd.members.map(({ raftIndex }) => raftIndex));
  etcd.members.push({ ...newMember(node, index, world.random), isLearner: true });
  setEtcdData(world, node, "sound");
  setService(world, node, { id: "etcd", state: "Running" });
  announce(world, { kind: "etcd" });
  playOn(world, node, promotion(world, node));
}

/** How often Talos asks for the promotion of a learner (v1.13.0 …/system/services/etcd.go promoteMember). */
const promotionAfter = 15_000;

function* promotion(world: World, { name }: WorldNode): Story {
  do yield promotionAfter;
  while (!hasQuorum(world.etcd));
  const member = world.etcd.members.find((one) => one.node === name);
  if (member === undefined) return;
  member.isLearner = false;
  announce(world, { kind: "etcd" });
}

/** The service etcd answers its health check only while its member serves and there is quorum. */
export function reconcileEtcdHealth(world: World): void {
  for (const node of world.nodes.values()) {
    const service = node.services.get("etcd");
    if (!node.isUp || service?.state !== "Running") continue;
    const healthy = memberOf(world, node.name)?.isStarted === true && hasQuorum(world.etcd);
    if (service.healthy !== healthy)
      setService(world, node, { id: "etcd", state: "Running", healthy });
  }
}

/** Lets every controller look at everything. Without etcd quorum they catch up later. */
export function reconcile(world: World): void {
  admitWaitingMember(world);
  reconcileEtcdHealth(world);
  if (hasQuorum(world.etcd)) {
    reconcileNodes(world);
    reconcileCordons(world);
    unlessSeen(world, reconcileTaints);
    reconcileStaticPods(world);
    unlessSeen(world, reconcileOrphans, internalsOf(world).changes.orphaning());
    unlessSeen(world, reconcileDaemonSets);
    unlessSeen(world, reconcileDeployments);
    unlessSeen(world, reconcileStatefulSets);
    unlessSeen(world, reconcileJobs);
    unlessSeen(world, reconcileScheduling);
    reconcilePods(world);
    for (const operator of internalsOf(world).operators) operator(world);
    unlessSeen(world, reconcileBudgets);
  }
  for (const node of world.nodes.values()) judgeMachine(world, node);
}

/** Skips a controller that only looks at objects while none was written. */
function unlessSeen(
  world: World,
  controller: (world: World) => void,
  writes = internalsOf(world).writes,
): void {
  const { seenBy } = internalsOf(world);
  if (seenBy.get(controller) === writes) return;
  seenBy.set(controller, writes);
  controller(world);
}

/** Makes a change and lets the controllers finish. What starts in that is ready at once. */
export function changeAtOnce(world: World, change: () => void): void {
  const inside = internalsOf(world);
  inside.isBeginning = true;
  change();
  // Controllers build on each other's work.
  for (let before = -1; before !== inside.store.resourceVersion;) {
    before = inside.store.resourceVersion;
    inside.reconcile();
  }
  inside.isBeginning = false;
}

/** Registers the controller of an add-on. It runs after every change while etcd has quorum, and must be idempotent. */
export function addOperator(world: World, operator: (world: World) => void): void {
  internalsOf(world).operators.push(operator);
}
