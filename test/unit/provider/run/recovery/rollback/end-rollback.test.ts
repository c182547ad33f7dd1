import assert from "node:assert/strict";
import type { Evidence } from "../../../../../../provider/model/regression";
import type { BegunHop } from "../../../../../../provider/model/unresolved";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import {
  decideHold,
  endRollback,
  type Verdict,
  wasFutile,
} from "../../../../../../provider/run/recovery/rollback/end-rollback";
import { sampleError } from "../../../../../support/sample-error";
import { jobStateAfter } from "../../job-state";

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
    ["a workload", ["untested", "keeps-failing"], "cleared", "cleared"],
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

describe("wasFutile", () => {
  for (const [result, first, second] of [
    ["works", false, false],
    ["recovers-late", false, false],
    ["untested", false, true],
    ["needs-rollback", false, true],
    ["keeps-failing", true, true],
  ] as const)
    it(`is ${first} after ${result}, and ${second} the second time`, () => {
      assert.equal(wasFutile(regression("a workload", result), { wasRetried: false }), first);
      assert.equal(wasFutile(regression("a workload", result), { wasRetried: true }), second);
    });
});

describe("endRollback", () => {
  const persists = sampleError("CHECKS_FAILED");
  const ports = { clock: { now: () => 0 }, reporter: { emit: () => undefined } };
  // prettier-ignore
  for (const [title, result, canWithdraw, withdrawn, isHeld, futileTests] of [
    ["keeps the hold of a confirmed failure", "works", true, [], true, []],
    ["withdraws the hold after a late recovery", "recovers-late", true, ["retried"], false, []],
    ["withdraws the hold, and tests no further workload, if it has not helped", "keeps-failing", true, ["cleared"], false, ["workload"]],
    ["reports a hold that it cannot withdraw", "keeps-failing", false, ["cleared"], true, []],
  ] as const)
    it(title, async () => {
      const regressions = [regression("a workload", result)];
      const hop = { kind: "talos", nodes: [], regressions } as unknown as BegunHop;
      const run = { ...jobStateAfter(hop), ports } as unknown as RunState;
      run.progress.backup = { path: "/srv/a", size: 1, sha256: "00", etcdRevision: 1 };
      const verdicts: Verdict[] = [];
      const withdrawHold = (verdict: Verdict): Promise<void> => {
        verdicts.push(verdict);
        return canWithdraw ? Promise.resolve() : Promise.reject(sampleError("CLUSTER_CALL_FAILED"));
      };
      const changes = [{ regressions, remaining: [], wasRetried: false, undone: ["w-1"], withdrawHold }];
      const hasHelped = result !== "keeps-failing";

      const error = await endRollback(run, { failure: "", changes, problem: hasHelped ? undefined : persists });
      assert.equal(error.code, hasHelped ? "ROLLED_BACK" : "ROLLBACK_DID_NOT_HELP");
      assert.equal("released" in error.values, !isHeld);
      assert.deepEqual(verdicts, withdrawn);
      assert.deepEqual(run.regressions.rollback, { hasHelped, isHeld, isPartial: false });
      assert.deepEqual(run.hopRecord.current?.futileTests ?? [], futileTests);
    });

  for (const [title, problem, untested, remaining, reported] of [
    ["nothing else after a complete rollback", undefined, [], [], []],
    ["the workloads that it has not tested", undefined, ["web"], [], ["untested"]],
    ["nothing else if it has not helped", persists, [], [], []],
    [
      "what keeps the change if it has not helped",
      persists,
      [],
      ["the control plane"],
      ["remaining"],
    ],
  ] as const)
    it(`reports ${title}`, async () => {
      const run = jobStateAfter() as RunState;
      const withdrawHold = (): Promise<void> => assert.fail();
      const changes = [
        { regressions: [], remaining, wasRetried: false, undone: ["w-1"], withdrawHold },
      ];
      const { values } = await endRollback(run, { failure: "", changes, problem, untested });
      assert.equal(values["undone"], "w-1");
      assert.deepEqual(
        ["untested", "remaining"].filter((name) => name in values),
        reported,
      );
      assert.equal(run.regressions.rollback?.isPartial, remaining.length > 0);
    });
});
