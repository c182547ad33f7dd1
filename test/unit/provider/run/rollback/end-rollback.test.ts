import assert from "node:assert/strict";
import type { Evidence, Regression } from "../../../../../provider/model/regression";
import { decideHold } from "../../../../../provider/run/rollback/end-rollback";

function regression(withoutChange: Evidence["withoutChange"]): Regression {
  const evidence = { withChange: "keeps-failing", withoutChange } as const;
  return { signal: "pods", subject: "web", nodes: [], symptom: "", impact: "cluster", evidence };
}

describe("decideHold", () => {
  for (const [results, remaining, mayRetry, verdict] of [
    [[], [], true, "held"],
    [["works"], [], true, "held"],
    [["untested"], [], true, "held"],
    [["needs-rollback"], [], true, "held"],
    [["works", "keeps-failing"], [], true, "held"],
    [["works", "recovers-late"], [], true, "held"],
    [["recovers-late"], [], true, "retried"],
    [["recovers-late"], ["the control plane"], true, "retried"],
    [["recovers-late"], [], false, "held"],
    [["keeps-failing"], [], true, "cleared"],
    [["keeps-failing", "recovers-late"], [], true, "cleared"],
    [["keeps-failing"], ["the control plane"], true, "suspected"],
    [["keeps-failing"], [], false, "held"],
  ] as const)
    it(`is ${verdict} after [${results.join()}], with [${remaining.join()}] left and mayRetry ${mayRetry}`, () => {
      assert.equal(
        decideHold({ regressions: results.map(regression), remaining, mayRetry }),
        verdict,
      );
    });
});
