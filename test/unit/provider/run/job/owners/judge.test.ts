import assert from "node:assert/strict";
import type { Evidence } from "../../../../../../provider/model/regression";
import {
  judge,
  type Judgement,
  type ObservedRegression,
} from "../../../../../../provider/run/job/owners/judge";

const base = {
  signal: "pods",
  subject: "web",
  symptom: "",
  nodes: ["a", "b"],
  exposed: ["b", "c"],
  impact: "workload",
} as const;
const confirmed: Evidence = { withChange: "keeps-failing", withoutChange: "works" };
const untestable: Evidence = { ...confirmed, withoutChange: "needs-rollback" };

describe("the state of a regression", () => {
  const controls = ["works", "keeps-failing", "untested", "needs-rollback"] as const;
  const rows: [Omit<Evidence, "withoutChange">, string][] = [
    [{ withChange: "works" }, "cleared cleared cleared cleared"],
    [{ withChange: "unknown" }, "open cleared open open"],
    [{ withChange: "fails" }, "open cleared open open"],
    [{ withChange: "keeps-failing" }, "confirmed cleared open open"],
    [{ withChange: "keeps-failing", isWaived: true }, "cleared cleared cleared cleared"],
  ];
  for (const [seen, expected] of rows)
    it(`follows from ${JSON.stringify(seen)} and each result without the change`, () => {
      const states = controls.map(
        (withoutChange) => judge({ ...base, evidence: { ...seen, withoutChange } }).state,
      );
      assert.equal(states.join(" "), expected);
    });
});

describe("the effects of a regression that fails on a and b, and could reach c", () => {
  type Effects = Partial<Record<keyof Judgement, string>>;
  const rows: [string, Partial<ObservedRegression>, Effects][] = [
    [
      "a confirmed workload keeps the nodes in service",
      {},
      { suspected: "abc", avoided: "abc", reverted: "abc" },
    ],
    [
      "a confirmed fault of nodes cordons one",
      { impact: "node" },
      { suspected: "abc", contained: "a", avoided: "bc", reverted: "abc" },
    ],
    [
      "pods leave a node without a network",
      { impact: "pod-network" },
      { suspected: "abc", contained: "a", evacuated: "a", avoided: "bc", reverted: "abc" },
    ],
    [
      "a counter-test rolls back one node",
      { evidence: untestable },
      { suspected: "ab", reverted: "a" },
    ],
    [
      "that node is cordoned if it is broken",
      { evidence: untestable, impact: "node" },
      { suspected: "ab", contained: "a", reverted: "a" },
    ],
    [
      "a health check cordons nothing",
      { evidence: untestable, impact: "cluster" },
      { suspected: "ab", reverted: "a" },
    ],
    [
      "one failure rolls nothing back",
      { evidence: { ...untestable, withChange: "fails" } },
      { suspected: "ab" },
    ],
    [
      "a late loss without a control only stops",
      { evidence: { ...confirmed, withoutChange: "untested" }, impact: "node" },
      { suspected: "ab" },
    ],
    [
      "containment needs no evidence before the verification",
      { evidence: { ...untestable, withChange: "unknown" }, impact: "node", isUnverified: true },
      { contained: "a" },
    ],
    [
      "a cleared one has none",
      { evidence: { ...confirmed, isWaived: true }, impact: "node", isUnverified: true },
      {},
    ],
  ];
  for (const [title, facts, expected] of rows)
    it(title, () => {
      const { state: _, ...effects } = judge({ ...base, evidence: confirmed, ...facts });
      const found = Object.entries(effects).map(([effect, nodes]) => [effect, nodes.join("")]);
      assert.deepEqual(Object.fromEntries(found.filter(([, nodes]) => nodes)), expected);
    });
});
