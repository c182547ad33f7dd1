import assert from "node:assert/strict";
import { backupSubjectOf, factsOfCluster } from "../../../../provider/backup/subject";
import { buildSnapshot } from "../../../support/snapshot-builder";

describe("backupSubjectOf", () => {
  it("keeps members and nodes, and returns the version range", () => {
    const snapshot = buildSnapshot();
    const [first, ...others] = snapshot.nodes;
    assert.ok(first !== undefined);
    const nodes = [{ ...first, talosVersion: "1.11.9", kubeletVersion: "1.33.9" }, ...others];
    const subject = backupSubjectOf({ ...snapshot, nodes });
    assert.deepEqual(subject.versions, { talos: "1.11.9", kubernetes: "1.33.9" });
    assert.deepEqual(subject.highestVersions, { talos: "1.12.0", kubernetes: "1.34.1" });
    assert.equal(backupSubjectOf(snapshot).highestVersions, undefined);
    assert.equal(subject.clusterUid, snapshot.clusterUid);
    assert.equal(subject.etcd, snapshot.etcd);
    assert.equal(subject.nodes.length, nodes.length);
  });
});

describe("factsOfCluster", () => {
  it("returns the members and the lowest running versions", () => {
    const snapshot = buildSnapshot();
    const [first, ...others] = snapshot.nodes;
    assert.ok(first !== undefined);
    const nodes = [{ ...first, talosVersion: "1.11.9" }, ...others];
    const { members, versions } = factsOfCluster(backupSubjectOf({ ...snapshot, nodes }));
    assert.equal(versions.talos, "1.11.9");
    assert.deepEqual(
      members.map(({ memberId }) => memberId),
      snapshot.etcd.map(({ memberId }) => memberId),
    );
  });

  it("includes an unresponsive member, but not one that never started", () => {
    const snapshot = buildSnapshot();
    const [first, second, third] = snapshot.etcd;
    assert.ok(first && second && third);
    const unstarted = { id: "0000000000000009", name: "", isLearner: true, peerUrls: [] };
    const etcd = [first, { ...second, members: [...second.members, unstarted] }];
    const { members } = factsOfCluster(backupSubjectOf({ ...snapshot, etcd }));
    assert.deepEqual(members, factsOfCluster(backupSubjectOf(snapshot)).members);
    assert.deepEqual(members[2], { name: third.node, memberId: third.memberId });
  });

  it("names an unresponsive member after its node, which may include a domain", () => {
    const snapshot = buildSnapshot();
    const [first, , third] = snapshot.etcd;
    assert.ok(first && third);
    const name = `${third.node}.example.org`;
    const reason = "it does not answer";
    const unreadable = [{ name, address: "10.5.0.4", role: "controlplane" as const, reason }];
    const subject = backupSubjectOf({ ...snapshot, etcd: [first], unreadable });
    assert.deepEqual(factsOfCluster(subject).members[2], { name, memberId: third.memberId });
  });
});
