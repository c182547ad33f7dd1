import assert from "node:assert/strict";
import type { UpgradeNode } from "../../../../../provider/model/plan";
import { fitLabel, rowNames } from "../../../../../provider/plan/lines/row-names";

const change = (node: string, from: string, to: string): UpgradeNode => ({
  ...{ kind: "upgrade-worker", node, address: "10.0.0.1", from, to },
  ...{ image: "", legacy: false },
});

describe("rowNames", () => {
  it("name each node once, with its version, or with the number of its hops", () => {
    const changes = [
      change("w-1", "1.12.0", "1.13.0"),
      change("w-2", "1.13.0", "1.13.0"),
      change("w-1", "1.13.0", "1.14.0"),
    ];
    assert.deepEqual(
      [...rowNames({ changes }).values()],
      [
        { label: "w-1", target: "2 hops" },
        { label: "w-2", target: "→1.13.0" },
      ],
    );
  });

  for (const [nodes, labels] of [
    [["ip-10-0-1-23.eu-west-1.compute.internal"], ["ip-10-0-1-23"]],
    [["production-frankfurt-workers-x7k2p"], ["…on-frankfurt-workers-x7k2p"]],
    [["worker.frankfurt.example.internal", "worker.stockholm.example.internal"], undefined],
  ] as const)
    it(`shorten ${nodes.join(" and ")} only as far as they stay distinct`, () => {
      const changes = nodes.map((node) => change(node, "1.12.0", "1.13.0"));
      const names = [...rowNames({ changes }).values()];
      assert.deepEqual(
        names.map(({ label }) => label),
        labels ?? nodes,
      );
    });

  it("are sorted by the numbers in their names", () => {
    const changes = ["w-1", "w-10", "w-2"].map((node) => change(node, "1.12.0", "1.13.0"));
    assert.deepEqual([...rowNames({ changes }).keys()], ["w-1", "w-2", "w-10"]);
  });

  it("are empty if they would not fit on a terminal", () => {
    const nodes = Array.from({ length: 31 }, (_, index) => `w-${index}`);
    const changes = nodes.map((node) => change(node, "1.12.0", "1.13.0"));
    assert.equal(rowNames({ changes }).size, 0);
  });
});

describe("fitLabel", () => {
  for (const [title, label] of [
    ["Upgrade the workers", "Upgrade the workers"],
    ["Check that the nodes can be drained", "Check nodes can be drained"],
    ["Upgrade the next control-plane node, the etcd leader last", "Upgrade next control-plane…"],
    ["x".repeat(40), `${"x".repeat(26)}…`],
  ] as const)
    it(`shows "${title}" as "${label}"`, () => {
      assert.equal(fitLabel(title), label);
    });
});
