import assert from "node:assert/strict";
import { stopMember } from "../../../../../simulator/cluster/etcd/membership";
import {
  learnerError,
  localMember,
  ownErrors,
  rejectIfLearner,
  statusErrors,
  validateForUpgrade,
} from "../../../../../simulator/cluster/etcd/status";
import type { SimulatedEtcdMember } from "../../../../../simulator/cluster/types";
import { testCluster } from "../../talos-api/fixtures/test-call";
import { smallCluster, simulatedError } from "../fixtures/small-cluster";

describe("localMember", () => {
  it("is the started member of the node", () => {
    const { sim, controlPlane } = smallCluster();
    assert.equal(localMember(sim, controlPlane(2), "etcd status").node, controlPlane(2).name);
  });

  it("fails on workers with Talos' message", () => {
    const { sim, worker } = smallCluster();
    assert.throws(
      () => localMember(sim, worker(1), "etcd snapshot"),
      simulatedError("unimplemented", /etcd snapshot is only available on control plane nodes/),
    );
  });

  it("is unavailable while the member is stopped", () => {
    const { sim, controlPlane } = smallCluster();
    stopMember(sim, controlPlane(2));
    assert.throws(
      () => localMember(sim, controlPlane(2), "etcd status"),
      simulatedError("unavailable"),
    );
  });
});

describe("rejectIfLearner", () => {
  const member = (isLearner: boolean) => {
    const [first] = testCluster().sim.etcd.members;
    assert.ok(first !== undefined);
    return { ...first, isLearner };
  };

  it("throws etcd's error, with Talos' prefix if there is one", () => {
    assert.throws(() => rejectIfLearner(member(true)), {
      code: "unknown",
      message: learnerError,
    });
    assert.throws(() => rejectIfLearner(member(true), "failed to list etcd alarms"), {
      message: `failed to list etcd alarms: ${learnerError}`,
    });
  });

  it("allows a voter", () => {
    rejectIfLearner(member(false));
  });
});

describe("statusErrors", () => {
  it("include every member's alarms in etcd's format, and a missing leader", () => {
    const { sim } = testCluster();
    const [first, second] = sim.etcd.members;
    assert.ok(first && second);
    assert.deepEqual(statusErrors(sim, first), []);
    second.alarms = ["NOSPACE"];
    const alarm = `memberID:${String(second.id)} alarm:NOSPACE `;
    assert.deepEqual(statusErrors(sim, first), [alarm]);
    sim.etcd.leader = undefined;
    first.errors = ["etcdserver: corrupt"];
    const errors = statusErrors(sim, first);
    assert.deepEqual(errors, ["etcdserver: corrupt", "etcdserver: no leader", alarm]);
    assert.deepEqual(ownErrors([...errors, "alarm:CORRUPT "]), ["etcdserver: corrupt"]);
  });
});

// v1.12.0 internal/pkg/etcd/etcd.go ValidateForUpgrade.
describe("validateForUpgrade", () => {
  for (const controlPlanes of [1, 3, 5])
    it(`lets ${String(controlPlanes)} healthy members pass`, () => {
      assert.equal(validateForUpgrade(smallCluster({ controlPlanes }).sim.etcd), undefined);
    });

  it("rejects exactly two members", () => {
    const { sim } = smallCluster({ controlPlanes: 2 });
    assert.match(validateForUpgrade(sim.etcd) ?? "", /count\(2\) is insufficient/);
  });

  const refusals: Readonly<
    Record<string, readonly [(member: SimulatedEtcdMember) => unknown, RegExp]>
  > = {
    "a member that is not running": [
      (member) => (member.isStarted = false),
      /\b00000000000000ab is not healthy/,
    ],
    "a member that never started": [(member) => (member.name = ""), /is not started/],
    "a learner, which cannot serve a linearizable read": [
      (member) => (member.isLearner = true),
      /rpc not supported for learner/,
    ],
  };
  for (const [name, [change, message]] of Object.entries(refusals))
    it(`rejects ${name}`, () => {
      const { etcd } = smallCluster().sim;
      const member = etcd.members.find(({ id }) => id !== etcd.leader);
      assert.ok(member);
      Object.assign(member, { id: 0xabn });
      change(member);
      assert.match(validateForUpgrade(etcd) ?? "", message);
    });

  it("times out without quorum", () => {
    const { sim, controlPlane } = smallCluster();
    for (const number of [2, 3]) stopMember(sim, controlPlane(number));
    assert.match(validateForUpgrade(sim.etcd) ?? "", /deadline exceeded/);
  });
});
