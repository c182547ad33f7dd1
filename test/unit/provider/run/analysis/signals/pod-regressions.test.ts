import assert from "node:assert/strict";
import { witnessesOf } from "../../../../../../provider/run/analysis/signals/pod-regressions";

describe("the nodes on which a working pod ends a regression, of the changed nodes a, b and c", () => {
  for (const [title, nodes, withChange, expected] of [
    ["are those that have kept failing", ["a", "b"], "keeps-failing", "ab"],
    ["exclude one that has gone back", ["a", "d"], "keeps-failing", "a"],
    ["are all once no failing one has the change", ["d"], "keeps-failing", "abc"],
    ["are all after a brief failure", ["a"], "fails", "abc"],
  ] as const)
    it(title, () => {
      const evidence = { withChange, withoutChange: "works" } as const;
      const regression = {
        signal: "pods",
        subject: "web",
        symptom: "",
        impact: "workload",
      } as const;
      const witnesses = witnessesOf({ ...regression, nodes, evidence }, new Set("abc"));
      assert.equal([...witnesses].join(""), expected);
    });
});
