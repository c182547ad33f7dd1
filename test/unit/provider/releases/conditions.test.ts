import assert from "node:assert/strict";
import type { Condition } from "../../../../provider/model/releases";
import {
  conditionEvaluator,
  type ConditionSubject,
} from "../../../../provider/releases/conditions";

const controlPlane: ConditionSubject = {
  role: "controlplane",
  extensions: ["iscsi-tools", "zfs"],
  documents: [
    {
      machine: { kernel: { modules: [{ name: "ip_vs" }, { name: "zfs" }] }, certSANs: ["a", "b"] },
      cluster: {
        etcd: { extraArgs: { "experimental-a": "1", "experimental-b": null, quota: 2 } },
        scheduler: { config: { ratio: 0.5, text: "3", profiles: [{ args: { maxSkew: 1 } }] } },
      },
    },
    { kind: "KubeProxyConfig", mode: "ipvs", enabled: false },
  ],
};
const worker: ConditionSubject = { role: "worker", extensions: [], documents: [] };
const unread: ConditionSubject = { role: "worker", extensions: undefined, documents: undefined };

function evaluate(condition: Condition, node = controlPlane, others: ConditionSubject[] = []) {
  const result = conditionEvaluator([node, ...others])(condition, node);
  return typeof result === "string" ? result : result.map(({ text }) => text);
}

describe("conditionEvaluator", () => {
  const flags = "cluster.etcd.extraArgs";
  const table: readonly (readonly [Condition, "no" | readonly string[]])[] = [
    [{ role: "controlplane" }, []],
    [{ role: "worker", extension: "zfs" }, "no"],
    [{ extension: "*-tools" }, ["iscsi-tools"]],
    [{ extension: "iscsi" }, "no"],
    [{ extension: "i*s*s" }, ["iscsi-tools"]],
    [{ extension: "zf*fs" }, "no"],
    [{ kind: "Kube*" }, ["KubeProxyConfig"]],
    [{ kind: "KubeProxyConfig", path: "mode", value: "ipvs" }, ["KubeProxyConfig mode"]],
    [{ kind: "KubeProxyConfig", path: "mode", value: "nftables" }, "no"],
    [{ kind: "KubeProxyConfig", path: "cluster" }, "no"],
    [{ path: "enabled", value: "false" }, ["KubeProxyConfig enabled"]],
    [{ path: `${flags}.experimental-*` }, [`${flags}.experimental-a`, `${flags}.experimental-b`]],
    [{ path: `${flags}.*`, value: "2" }, [`${flags}.quota`]],
    [{ path: `${flags}.quota.more` }, "no"],
    [{ path: `${flags}.constructor` }, "no"],
    [{ path: "cluster.etcd", value: "*" }, "no"],
    [{ path: "machine.kernel.modules.name", value: "ip_vs*" }, ["machine.kernel.modules.name"]],
    [{ path: "machine.certSANs", value: "b" }, ["machine.certSANs"]],
    [
      { path: "cluster.scheduler.**", type: "integer" },
      ["cluster.scheduler.config.profiles.args.maxSkew"],
    ],
    [{ path: "machine.**", type: "integer" }, "no"],
    [{ any: [{ extension: "zfs" }, { kind: "None" }], not: { kind: "None" } }, ["zfs"]],
  ];
  for (const [condition, expected] of table)
    it(`evaluates ${JSON.stringify(condition)}`, () => {
      assert.deepEqual(evaluate(condition), expected);
    });

  const operands = {
    yes: { role: "worker" },
    no: { role: "controlplane" },
    unknown: { path: "machine" },
  } as const;
  const truthOf = (condition: Condition): string => {
    const result = evaluate(condition, unread);
    return typeof result === "string" ? result : "yes";
  };
  for (const [left, right, all, any, not] of [
    ["yes", "yes", "yes", "yes", "no"],
    ["yes", "no", "no", "yes", "no"],
    ["yes", "unknown", "unknown", "yes", "no"],
    ["no", "no", "no", "no", "yes"],
    ["no", "unknown", "no", "unknown", "yes"],
    ["unknown", "unknown", "unknown", "unknown", "unknown"],
  ] as const)
    it(`combines ${left} and ${right} in three-valued logic`, () => {
      const both = [operands[left], operands[right]];
      const conditions = [{ all: both }, { any: both }, { not: operands[left] }];
      assert.deepEqual(conditions.map(truthOf), [all, any, not]);
    });

  it("evaluates anyNode on the other nodes, without their evidence", () => {
    const condition = { anyNode: { kind: "KubeProxyConfig" } };
    assert.deepEqual(evaluate(condition, worker, [unread, controlPlane]), []);
    assert.equal(evaluate(condition, worker, [unread]), "unknown");
    assert.equal(evaluate(condition, worker), "no");
  });
});
