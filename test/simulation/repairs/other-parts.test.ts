import assert from "node:assert/strict";
import { type Row, writeRow } from "../bad-changes/promises/row";
import { runRow } from "../bad-changes/promises/run-row";

const [reverted, fixed] = [{ next: "reverted commit" }, { next: "fixed release" }] as const;
const afterReboot = {
  symptom: "shows after a reboot",
  otherStep: "patch",
  workload: "DaemonSet",
} as const;

const rows: Readonly<Record<string, Partial<Row>>> = {
  "the previous configuration is staged": { culprit: "staged configuration", ...reverted },
  "a fixed configuration is staged": {
    culprit: "staged configuration",
    symptom: "crashes a workload",
    ...fixed,
  },
  "a Talos with a fixed CoreDNS is requested": { culprit: "CoreDNS", ...fixed },
  "a user's manifest is corrected": {
    culprit: "bootstrap manifest",
    symptom: "crashes a workload",
    workload: "three replicas with a PDB",
    otherStep: "patch",
    ...fixed,
  },
  "a user's manifest is undone as printed": {
    culprit: "bootstrap manifest",
    next: "printed remedy",
  },
  "a drained kubelet is replaced": {
    culprit: "kubelet",
    step: "minor",
    settings: "template",
    ...fixed,
  },
  "Kubernetes must follow Talos back": { culprit: "kubelet", ...afterReboot, ...reverted },
  "Kubernetes is replaced during a Talos hop": { culprit: "kubelet", ...afterReboot, ...fixed },
};

describe("a failed update ends with a healthy cluster", () => {
  for (const [title, row] of Object.entries(rows))
    it(`if ${title}`, async () => {
      const { jobs, verdicts } = await runRow(writeRow({ rollbackOnFailure: false, ...row }));
      assert.equal(jobs[0]?.hasSucceeded, false);
      const breaches = verdicts.flatMap(({ breach }) => breach ?? []);
      assert.deepEqual(breaches, [], jobs[1]?.text);
    });
});
