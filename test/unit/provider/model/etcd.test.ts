import assert from "node:assert/strict";
import {
  membersOf,
  nodeOfMember,
  quorumOf,
  leadershipFingerprint,
  survivesLoss,
} from "../../../../provider/model/etcd";
import type { EtcdMember } from "../../../../provider/model/snapshot";
import { buildSnapshot, memberId } from "../../../support/snapshot-builder";

const healthy = buildSnapshot();
const views = healthy.etcd;
const member = { id: "ff", name: "host", isLearner: false, peerUrls: ["https://10.5.0.3:2380"] };

describe("the members of etcd", () => {
  it("are deduplicated by ID, with a name that only one list has", () => {
    const unnamed = views.map((view, index) => ({
      ...view,
      members: view.members.map((each) => (index === 0 ? each : { ...each, name: "" })),
    }));
    assert.deepEqual(membersOf(unnamed.toReversed()), views[0]?.members);
  });

  const cases: readonly (readonly [by: string, EtcdMember, node: string | undefined])[] = [
    ["its reported ID", { ...member, id: memberId(0) }, "demo-control-plane-1"],
    ["its address", member, "demo-control-plane-2"],
    ["its name", { ...member, name: "demo-worker-1", peerUrls: [] }, "demo-worker-1"],
    ["its IPv6 address", { ...member, peerUrls: ["https://[fd00::9]:2380"] }, "unread"],
    ["nothing", { ...member, peerUrls: ["no url"] }, undefined],
  ];
  for (const [by, given, node] of cases)
    it(`are found on their node by ${by}`, () => {
      const unread = { name: "unread", address: "fd00::9", role: undefined, reason: "silent" };
      assert.equal(nodeOfMember(given, { ...healthy, unreadable: [unread] }), node);
    });
});

describe("quorum", () => {
  for (const [voters, quorum, survives] of [
    [1, 1, false],
    [2, 2, false],
    [3, 2, true],
    [4, 3, true],
    [5, 3, true],
  ] as const)
    it(`of ${voters} is ${quorum}`, () => {
      assert.deepEqual([quorumOf(voters), survivesLoss(voters)], [quorum, survives]);
    });
});

describe("leadershipFingerprint", () => {
  it("ignores member order and writes", () => {
    const later = views.map((view) => ({ ...view, raftIndex: 99_999 })).toReversed();
    assert.equal(leadershipFingerprint(later), leadershipFingerprint(views));
  });

  it("changes with the leader or the term, even on one member", () => {
    const moved = views.map((view) => ({ ...view, leaderId: memberId(1) }));
    const elected = views.map((view, index) => (index === 2 ? { ...view, raftTerm: 5 } : view));
    assert.notEqual(leadershipFingerprint(moved), leadershipFingerprint(views));
    assert.notEqual(leadershipFingerprint(elected), leadershipFingerprint(views));
  });
});
