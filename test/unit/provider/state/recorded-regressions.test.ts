import assert from "node:assert/strict";
import { regressionsSchema } from "../../../../provider/model/record/regression-schema";
import { type Regression, withoutEvidence } from "../../../../provider/model/regression";
import {
  fitRegressions,
  storableRegression,
} from "../../../../provider/state/recorded-regressions";

describe("the regressions in a run record", () => {
  it("fit their limit, and keep the strongest evidence readable", () => {
    const confirmed: Regression = {
      signal: "pods",
      subject: "last",
      nodes: Array.from({ length: 200 }, (_, index) => `worker-${index}`),
      symptom: "x".repeat(10_000),
      impact: "workload",
      evidence: { withChange: "keeps-failing", withoutChange: "works" },
    };
    const others = Array.from({ length: 500 }, (_, index) =>
      withoutEvidence({ ...confirmed, subject: `${index}` }),
    );
    const text = JSON.stringify(fitRegressions([...others, confirmed].map(storableRegression)));
    assert.ok(text.length < 6_200);
    assert.equal(regressionsSchema.parse(JSON.parse(text))[0]?.subject, "last");
  });
});
