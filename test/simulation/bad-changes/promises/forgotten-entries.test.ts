import assert from "node:assert/strict";
import { type Row, writeRow } from "./row";
import { runRow } from "./run-row";
import { isBroken } from "./verdicts";

const rows: readonly Partial<Row>[] = [
  { forgotten: "lose-workload", symptom: "crashes a workload", workload: "DaemonSet" },
  { forgotten: "lose-workload", culprit: "kube-proxy", next: "reverted commit" },
  { forgotten: "overrule", culprit: "kubelet", symptom: "breaks the network" },
  { forgotten: "retry-fallback", next: "fixed release" },
];

describe("the table of promises with an entry of an earlier upgrade", () => {
  for (const given of rows)
    it(`rolls back ${JSON.stringify(given)}`, async () => {
      const { jobs, verdicts } = await runRow(writeRow(given));
      assert.deepEqual(verdicts.filter(isBroken), []);
      assert.equal(jobs[0]?.code, "ROLLED_BACK");
    });
});
