import assert from "node:assert/strict";
import { failedMemberOf, rebootedNames } from "../../../../provider/model/plan";
import type { ClusterSnapshot } from "../../../../provider/model/snapshot";
import { makePlan } from "../../../../provider/plan/make-plan";
import { buildRequest, allowing } from "../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../support/snapshot-builder";

const [second, third, worker] = ["demo-control-plane-2", "demo-control-plane-3", "demo-worker-2"];
const cluster = buildSnapshot({ talosVersion: "1.13.6" });

function withoutMembers(snapshot: ClusterSnapshot, ...nodes: readonly string[]): ClusterSnapshot {
  return { ...snapshot, etcd: snapshot.etcd.filter(({ node }) => !nodes.includes(node)) };
}

function plan(snapshot: ClusterSnapshot, talosVersion: string) {
  const allow = allowing("downgrade", "control-plane-downtime");
  return makePlan(snapshot, buildRequest({ talosVersion, kubernetesVersion: undefined, allow }));
}

describe("withBrokenNodesFirst", () => {
  for (const node of [third, worker])
    it(`starts a rollback, but no upgrade, with ${node} if it is not Ready`, () => {
      const snapshot = withNode(cluster, node, { kubernetesReady: false });
      const firstOf = (version: string) => rebootedNames(plan(snapshot, version).plan.changes)[0];
      assert.deepEqual([firstOf("1.13.4"), firstOf("1.13.9")], [node, "demo-control-plane-1"]);
    });

  it("lets the only failed etcd member go down", () => {
    const planned = plan(withoutMembers(cluster, third), "1.13.4");
    assert.deepEqual([planned.kind, failedMemberOf(planned.plan.hops)], ["plan", third]);
  });

  const pair = buildSnapshot({ talosVersion: "1.13.6", controlPlaneNodes: 2 });
  const mixed = withNode(cluster, third, { talosVersion: "1.13.4" });
  for (const [title, snapshot, version] of [
    ["in an upgrade", withoutMembers(cluster, third), "1.13.9"],
    ["next to another", withoutMembers(cluster, second, third), "1.13.4"],
    ["of two", withoutMembers(pair, second), "1.13.4"],
    ["on a node that does not change", withoutMembers(mixed, third), "1.13.4"],
    [
      "on the legacy path",
      withoutMembers(buildSnapshot({ talosVersion: "1.12.6" }), third),
      "1.12.4",
    ],
  ] as const)
    it(`excuses no failed member ${title}`, () => {
      const planned = plan(snapshot, version);
      assert.ok(planned.kind === "refused");
      assert.deepEqual(
        planned.refusals.map(({ code }) => code),
        ["ETCD_NOT_WHOLE"],
      );
    });
});
