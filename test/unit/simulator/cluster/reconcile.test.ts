import assert from "node:assert/strict";
import { deployment } from "../../../../simulator/cluster/defects/workload-defects";
import { startMember, stopMember } from "../../../../simulator/cluster/etcd/membership";
import { armFault } from "../../../../simulator/cluster/faults";
import { internalsOf, setEtcdData } from "../../../../simulator/cluster/internals";
import { hasCondition } from "../../../../simulator/cluster/kubernetes/read-objects";
import { setService } from "../../../../simulator/cluster/node/services";
import {
  admitWaitingMember,
  changeAtOnce,
  reconcile,
  reconcileEtcdHealth,
} from "../../../../simulator/cluster/reconcile";
import { goDown } from "../../../../simulator/cluster/sequences/shutdown";
import { objectOf, type SmallWorld, smallWorld } from "./fixtures/small-world";

/** The third node's etcd has no data any more and waits. */
function withWaitingNode(): SmallWorld {
  const at = smallWorld();
  const node = at.controlPlane(3);
  stopMember(at.world, node);
  setEtcdData(at.world, node, "empty");
  setService(at.world, node, { id: "etcd", state: "Preparing" });
  return at;
}

function learnersOf({ world }: SmallWorld): string[] {
  return world.etcd.members.filter(({ isLearner }) => isLearner).map(({ node }) => node);
}

describe("admitWaitingMember", () => {
  it("adds a learner in the place of the member of its name, and promotes it", () => {
    const at = withWaitingNode();
    const { name } = at.controlPlane(3);
    admitWaitingMember(at.world);
    assert.deepEqual(learnersOf(at), [name]);
    assert.equal(at.world.etcd.members.length, 3);
    at.rest();
    assert.deepEqual(learnersOf(at), []);
    assert.equal(at.controlPlane(3).ready, true);
  });

  it("adds no member while there is a learner, or no quorum", () => {
    const at = withWaitingNode();
    const lift = armFault(at.world, { kind: "etcd-learner", node: at.controlPlane(2).name });
    admitWaitingMember(at.world);
    assert.deepEqual(learnersOf(at), [at.controlPlane(2).name]);
    lift();
    stopMember(at.world, at.controlPlane(2));
    admitWaitingMember(at.world);
    assert.deepEqual(learnersOf(at), []);
  });

  it("promotes no learner while there is no quorum", () => {
    const at = withWaitingNode();
    admitWaitingMember(at.world);
    stopMember(at.world, at.controlPlane(2));
    at.clock.advance(40_000);
    assert.deepEqual(learnersOf(at), [at.controlPlane(3).name]);
  });
});

describe("reconcileEtcdHealth", () => {
  it("makes every etcd unhealthy while there is no quorum", () => {
    const { world, controlPlane } = smallWorld();
    const health = () =>
      [1, 2, 3].map((number) => controlPlane(number).services.get("etcd")?.healthy);
    stopMember(world, controlPlane(1));
    reconcileEtcdHealth(world);
    assert.deepEqual(health(), [false, true, true]);
    stopMember(world, controlPlane(2));
    reconcileEtcdHealth(world);
    assert.deepEqual(health(), [false, false, false]);
    startMember(world, controlPlane(1));
    reconcileEtcdHealth(world);
    assert.deepEqual(health(), [true, false, true]);
  });
});

describe("reconcile", () => {
  it("changes nothing when all is as it should be", () => {
    const { world } = smallWorld();
    const { revision } = world.etcd;
    reconcile(world);
    reconcile(world);
    assert.equal(world.etcd.revision, revision);
  });

  it("writes nothing without quorum, and catches up with it", () => {
    const { world, clock, controlPlane, worker } = smallWorld();
    stopMember(world, controlPlane(1));
    stopMember(world, controlPlane(2));
    goDown(world, worker(1), "test");
    const { revision } = world.etcd;
    clock.advance(55_000);
    assert.equal(world.etcd.revision, revision);
    startMember(world, controlPlane(1));
    clock.advance(0);
    assert.match(
      JSON.stringify(objectOf(world, "Node", worker(1).name).status),
      /NodeStatusUnknown/,
    );
  });
});

describe("changeAtOnce", () => {
  it("leaves what the change starts ready, and only that", () => {
    const { world } = smallWorld();
    const { store } = internalsOf(world);
    changeAtOnce(world, () => store.create(deployment({ name: "at-once", replicas: 2 })));
    const readyOf = (app: string) =>
      world.kubernetes
        .list("Pod", "default")
        .filter(({ metadata }) => metadata.labels?.app === app)
        .map((pod) => hasCondition(pod, "Ready"));
    assert.deepEqual(readyOf("at-once"), [true, true]);
    const status = objectOf(world, "Deployment", "at-once", "default").status;
    assert.equal((status as { readyReplicas?: number }).readyReplicas, 2);
    store.create(deployment({ name: "in-its-time" }));
    internalsOf(world).reconcile();
    internalsOf(world).reconcile();
    assert.deepEqual(readyOf("in-its-time"), [false]);
  });
});
