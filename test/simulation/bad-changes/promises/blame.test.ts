import assert from "node:assert/strict";
import { type Blame, wrongBlame } from "./blame";
import { type Row, writeRow } from "./row";
import { runRow } from "./run-row";

describe("the change that a job blames", () => {
  // The promise passes without a name, so these rows notice a headline or a hold that is no longer recognized.
  const rows: readonly [Partial<Row>, Blame][] = [
    [{ culprit: "Talos" }, { named: ["Talos"], held: ["Talos"] }],
    [{ culprit: "kubelet" }, { named: ["Kubernetes"], held: ["Kubernetes"] }],
    [{ culprit: "staged configuration" }, { named: ["configuration"], held: [] }],
  ];
  for (const [row, expected] of rows)
    it(`is read from the error and the cluster: ${row.culprit}`, async () => {
      const { jobs } = await runRow(writeRow({ ...row, shape: "1+0", next: "reverted commit" }));
      assert.deepEqual(jobs[0]?.blame, expected);
    });

  const verdicts: readonly [Blame, boolean][] = [
    [{ named: ["Talos"], held: ["Talos"] }, true],
    [{ named: [], held: [] }, true],
    [{ named: ["Kubernetes"], held: [] }, false],
    [{ named: ["Talos"], held: ["Talos", "Kubernetes"] }, false],
  ];
  for (const [blame, isRight] of verdicts)
    it(`is ${isRight ? "right" : "wrong"} for a guilty Talos: ${JSON.stringify(blame)}`, () => {
      assert.equal(wrongBlame(writeRow({ culprit: "Talos" }), [blame]) === undefined, isRight);
    });
});
