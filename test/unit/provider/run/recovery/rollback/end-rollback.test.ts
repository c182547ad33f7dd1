import assert from "node:assert/strict";
import type { Evidence } from "../../../../../../provider/model/regression";
import { decideHold } from "../../../../../../provider/run/recovery/rollback/end-rollback";

const subjects = {
  "kube-proxy": { signal: "pods", subject: "DaemonSet kube-system/kube-proxy 5d7" },
  "a node": { signal: "node", subject: "w-1" },
  "a workload": { signal: "pods", subject: "ReplicaSet default/web-5d7" },
  "one old pod": { signal: "pods", subject: "ReplicaSet default/web-5d7", mayBeTransient: true },
  "a health check": { signal: "health-check", subject: "w-1" },
} as const;

function regression(name: keyof typeof subjects, withoutChange: Evidence["withoutChange"]) {
  const evidence = { withChange: "keeps-failing", withoutChange } as const;
  return { ...subjects[name], nodes: [], symptom: "", impact: "cluster" as const, evidence };
}

describe("decideHold", () => {
  for (const [name, results, first, second] of [
    ["a node", [], "held", "held"],
    ["a node", ["works"], "held", "held"],
    ["a node", ["untested"], "held", "held"],
    ["a node", ["needs-rollback"], "held", "held"],
    ["a node", ["keeps-failing"], "cleared", "cleared"],
    ["kube-proxy", ["needs-rollback"], "held", "held"],
    ["kube-proxy", ["recovers-late"], "retried", "held"],
    ["a workload", ["works"], "held", "held"],
    ["a workload", ["works", "keeps-failing"], "held", "held"],
    ["a workload", ["recovers-late"], "retried", "held"],
    ["a workload", ["untested"], "retried", "retried"],
    ["a workload", ["keeps-failing"], "cleared", "cleared"],
    ["a workload", ["keeps-failing", "recovers-late"], "cleared", "held"],
    ["one old pod", ["works"], "retried", "held"],
    ["a health check", ["recovers-late"], "retried", "held"],
    ["a health check", ["keeps-failing"], "cleared", "cleared"],
  ] as const)
    it(`is ${first} for ${name} after [${results.join()}], and ${second} the second time`, () => {
      const facts = { regressions: results.map((each) => regression(name, each)), remaining: [] };
      assert.equal(decideHold({ ...facts, wasRetried: false }), first);
      assert.equal(decideHold({ ...facts, wasRetried: true }), second);
    });

  const persisting = {
    regressions: [regression("a workload", "keeps-failing")],
    wasRetried: false,
  };

  it("keeps suspecting what was not rolled back", () => {
    assert.equal(decideHold({ ...persisting, remaining: ["the control plane"] }), "suspected");
  });

  it("holds a machine configuration in any case", () => {
    assert.equal(decideHold({ ...persisting, remaining: [], isAlwaysHeld: true }), "held");
  });
});
