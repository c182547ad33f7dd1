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
import { objectOf, type SmallSimulated, smallSimulated } from "./fixtures/small-world";

/** The third node's etcd has no data any more and waits. */
function withWaitingNode(): SmallSimulated {
  const at = smallSimulated();
  const node = at.controlPlane(3);
  stopMember(at.sim, node);
  setEtcdData(at.sim, node, "empty");
  setService(at.sim, node, { id: "etcd", state: "Preparing" });
  return at;
}

function learnersOf({ sim }: SmallSimulated): string[] {
  return sim.etcd.members.filter(({ isLearner }) => isLearner).map(({ node }) => node);
}

describe("admitWaitingMember", () => {
  it("adds a learner in the place of the member of its name, and promotes it", () => {
    const at = withWaitingNode();
    const { name } = at.controlPlane(3);
    admitWaitingMember(at.sim);
    assert.deepEqual(learnersOf(at), [name]);
    assert.equal(at.sim.etcd.members.length, 3);
    at.rest();
    assert.deepEqual(learnersOf(at), []);
    assert.equal(at.controlPlane(3).ready, true);
  });

  it("adds no member while there is a learner, or no quorum", () => {
    const at = withWaitingNode();
    const clear = armFault(at.sim, { kind: "etcd-learner", node: at.controlPlane(2).name });
    admitWaitingMember(at.sim);
    assert.deepEqual(learnersOf(at), [at.controlPlane(2).name]);
    clear();
    stopMember(at.sim, at.controlPlane(2));
    admitWaitingMember(at.sim);
    assert.deepEqual(learnersOf(at), []);
  });

  it("promotes no learner while there is no quorum", () => {
    const at = withWaitingNode();
    admitWaitingMember(at.sim);
    stopMember(at.sim, at.controlPlane(2));
    at.clock.advance(40_000);
    assert.deepEqual(learnersOf(at), [at.controlPlane(3).name]);
  });
});

describe("reconcileEtcdHealth", () => {
  it("makes every etcd unhealthy while there is no quorum", () => {
    const { sim, controlPlane } = smallSimulated();
    const health = () =>
      [1, 2, 3].map((number) => controlPlane(number).services.get("etcd")?.healthy);
    stopMember(sim, controlPlane(1));
    reconcileEtcdHealth(sim);
    assert.deepEqual(health(), [false, true, true]);
    stopMember(sim, controlPlane(2));
    reconcileEtcdHealth(sim);
    assert.deepEqual(health(), [false, false, false]);
    startMember(sim, controlPlane(1));
    reconcileEtcdHealth(sim);
    assert.deepEqual(health(), [true, false, true]);
  });
});

describe("reconcile", () => {
  it("changes nothing when all is as it should be", () => {
    const { sim } = smallSimulated();
    const { revision } = sim.etcd;
    reconcile(sim);
    reconcile(sim);
    assert.equal(sim.etcd.revision, revision);
  });

  it("writes nothing without quorum, and catches up with it", () => {
    const { sim, clock, controlPlane, worker } = smallSimulated();
    stopMember(sim, controlPlane(1));
    stopMember(sim, controlPlane(2));
    goDown(sim, worker(1), "test");
    const { revision } = sim.etcd;
    clock.advance(55_000);
    assert.equal(sim.etcd.revision, revision);
    startMember(sim, controlPlane(1));
    clock.advance(0);
    assert.match(JSON.stringify(objectOf(sim, "Node", worker(1).name).status), /NodeStatusUnknown/);
  });
});

describe("changeAtOnce", () => {
  it("leaves what the change starts ready, and only that", () => {
    const { sim } = smallSimulated();
    const { store } = internalsOf(sim);
    changeAtOnce(sim, () => store.create(deployment({ name: "at-once", replicas: 2 })));
    const readyOf = (app: string) =>
      sim.kubernetes
        .list("Pod", "default")
        .filter(({ metadata }) => metadata.labels?.app === app)
        .map((pod) => hasCondition(pod, "Ready"));
    assert.deepEqual(readyOf("at-once"), [true, true]);
    const status = objectOf(sim, "Deployment", "at-once", "default").status;
    assert.equal((status as { readyReplicas?: number }).readyReplicas, 2);
    store.create(deployment({ name: "in-its-time" }));
    internalsOf(sim).reconcile();
    internalsOf(sim).reconcile();
    assert.deepEqual(readyOf("in-its-time"), [false]);
  });
});
