import assert from "node:assert/strict";
import { describeCondition } from "../../../../provider/report/cluster-condition";
import { buildSnapshot } from "../../../support/snapshot-builder";

describe("describeCondition", () => {
  const healthy = buildSnapshot();

  it("names a node that is out of service", () => {
    const broken = { name: "w-9", kubernetesReady: false, unschedulable: true };
    const nodes = healthy.nodes.map((node, index) => (index === 4 ? { ...node, ...broken } : node));
    assert.match(
      describeCondition({ ...healthy, nodes }),
      /^4 of 5 .*Ready: w-9; cordoned: w-9; etcd has quorum/,
    );
  });

  for (const [title, etcd] of [
    ["no member responds", []],
    ["one of three responds", healthy.etcd.slice(0, 1)],
    ["there is no leader", healthy.etcd.map((view) => ({ ...view, leaderId: "0".repeat(16) }))],
  ] as const)
    it(`claims no quorum if ${title}`, () => {
      assert.doesNotMatch(describeCondition({ ...healthy, etcd }), /has quorum/);
    });
});
