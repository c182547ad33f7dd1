import assert from "node:assert/strict";
import type { ObservedRegression } from "../../../../../../provider/run/job/owners/judge";
import { isBeyondRestart } from "../../../../../../provider/run/recovery/rollback/roll-back-kubelets";

const open: ObservedRegression = {
  signal: "node",
  subject: "w-1",
  nodes: ["w-1"],
  symptom: "",
  impact: "node",
  evidence: { withChange: "keeps-failing", withoutChange: "needs-rollback" },
};
const ofWorkload = { signal: "workloads" } as const;
const confirmed = { evidence: { withChange: "keeps-failing", withoutChange: "works" } } as const;

describe("isBeyondRestart", () => {
  const rows: [string, Partial<ObservedRegression>, boolean, boolean][] = [
    ["a node that recovers without a new pod", {}, false, true],
    ["a node that recovers with new pods", {}, true, false],
    ["a workload that no other node has tried", ofWorkload, false, false],
    ["a workload that works on an unchanged node", { ...ofWorkload, ...confirmed }, true, true],
    [
      "a single pod that a restart may have cured there",
      { ...ofWorkload, ...confirmed, mayBeTransient: true },
      false,
      false,
    ],
    [
      "the only pod that has failed, whose replacement works",
      { ...ofWorkload, ...confirmed, isOfOnePod: true },
      false,
      false,
    ],
  ];
  for (const [title, regression, hasRestartedPods, expected] of rows)
    it(`is ${expected} for ${title}`, () => {
      assert.equal(isBeyondRestart({ ...open, ...regression }, { hasRestartedPods }), expected);
    });
});
