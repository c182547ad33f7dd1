import assert from "node:assert/strict";
import { render } from "../../../../provider/errors/render";
import type { Refusal } from "../../../../provider/model/plan";
import type { Request } from "../../../../provider/model/request";
import type { ClusterSnapshot } from "../../../../provider/model/snapshot";
import {
  etcdRefusals,
  hasControlPlaneDowntime,
  voterCount,
} from "../../../../provider/plan/etcd-refusals";
import { planNodes } from "../../../../provider/plan/plan-hops";
import { requestedNodes } from "../../../../provider/plan/requested";
import { assertLike } from "../../../support/assert-like";
import { buildRequest } from "../../../support/request-builder";
import { buildSnapshot, withEtcdView, withNode } from "../../../support/snapshot-builder";

function changesFor(snapshot: ClusterSnapshot, overrides: Partial<Request>) {
  const request = buildRequest(overrides);
  const to = request.talosVersion;
  if (to === undefined) return [];
  return planNodes(requestedNodes(snapshot, request), request, to).changes;
}

function refusalsOf(
  snapshot: ClusterSnapshot,
  overrides: Partial<Request> = {},
): readonly Refusal[] {
  return etcdRefusals(snapshot, changesFor(snapshot, overrides));
}

function codesOf(snapshot: ClusterSnapshot, overrides: Partial<Request> = {}): string[] {
  return refusalsOf(snapshot, overrides).map(({ code }) => code);
}

const second = "demo-control-plane-2";
const from13 = { talosVersion: "1.13.0" };
const to13 = { talosVersion: "1.13.9" };

describe("a control plane that cannot lose a node", () => {
  it("has downtime depending on how many members it can lose", () => {
    for (const [voters, isDown] of [
      [1, true],
      [2, true],
      [3, false],
    ] as const) {
      const snapshot = buildSnapshot({ controlPlaneNodes: voters });
      assert.equal(voterCount(snapshot), voters);
      assert.equal(hasControlPlaneDowntime(changesFor(snapshot, {}), snapshot), isDown);
    }
  });

  it("is refused with two members on the legacy path, naming each node once", () => {
    assert.deepEqual(codesOf(buildSnapshot({ controlPlaneNodes: 2 })), ["ETCD_TWO_MEMBERS"]);
    const install = { image: undefined, extraKernelArgs: ["a=b"], grubUseUkiCmdline: false };
    const grub = withNode(buildSnapshot({ controlPlaneNodes: 2, ...from13 }), second, {
      bootedWithUki: false,
      install,
    });
    const changes = changesFor(grub, to13);
    const [refusal] = etcdRefusals(grub, [...changes, ...changes]);
    assert.equal(refusal?.code, "ETCD_TWO_MEMBERS");
    assertLike(
      refusal.message,
      "… two members. demo-control-plane-2 … legacy … --force … Add a third … remove one … talosctl upgrade --force …",
    );
    assert.deepEqual(codesOf(buildSnapshot({ controlPlaneNodes: 2, ...from13 }), to13), []);
  });

  it("is refused with two members on three nodes, with advice to join the third", () => {
    const healthy = buildSnapshot();
    const etcd = healthy.etcd.slice(0, 2).map((view) => ({
      ...view,
      members: view.members.slice(0, 2),
    }));
    const [refusal] = refusalsOf({ ...healthy, etcd });
    assert.equal(refusal?.code, "ETCD_TWO_MEMBERS");
    assert.match(
      render(refusal.message),
      /demo-control-plane-3 is a third .* talosctl service etcd -n 10\.5\.0\.4\. Repair/,
    );
  });

  it("is not an issue with three members, or if only workers or Kubernetes are upgraded", () => {
    assert.deepEqual(codesOf(buildSnapshot()), []);
    const single = buildSnapshot({ controlPlaneNodes: 1 });
    assert.deepEqual(codesOf(single, { nodes: ["demo-worker-1"] }), []);
    assert.deepEqual(codesOf(single, { talosVersion: undefined }), []);
  });

  it("counts voters, not machines", () => {
    const snapshot = buildSnapshot();
    const etcd = snapshot.etcd.slice(0, 1).map((view) => ({
      ...view,
      members: view.members.slice(0, 1),
    }));
    const changes = changesFor(snapshot, {});
    assert.ok(hasControlPlaneDowntime(changes, { ...snapshot, etcd }));
    assert.ok(!hasControlPlaneDowntime(changes, snapshot));
  });
});

describe("a degraded etcd", () => {
  const alarm = { alarms: ["NOSPACE 8e9e05c521646941"] };
  const snapshot = withEtcdView(buildSnapshot(), second, alarm);

  it("refuses a control-plane upgrade and says what to do", () => {
    const [refusal, ...others] = refusalsOf(snapshot);
    assert.deepEqual(others, []);
    assert.deepEqual([refusal?.code, refusal?.hazard], ["ETCD_NOT_WHOLE", undefined]);
    assertLike(
      refusal?.message,
      "… out of space (alarm on demo-control-plane-2). … 3 voting members and needs 2. … talosctl etcd defrag -n <node>. … talosctl etcd alarm disarm -n <control-plane node>. … pulumi preview.",
    );
  });

  it("counts the control-plane nodes if no member responds", () => {
    const [refusal] = refusalsOf({ ...buildSnapshot(), etcd: [] });
    assert.match(render(refusal?.message ?? ""), /It has 3 voting members and needs 2/);
  });

  it("does not block a worker upgrade", () => {
    assert.deepEqual(codesOf(snapshot, { nodes: ["demo-worker-1"] }), []);
  });
});
