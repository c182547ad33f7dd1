import assert from "node:assert/strict";
import type { Job } from "./open-row";
import { falseSuccess, unreportedImages } from "./verdicts";

const flannel = { name: "kube-flannel", version: "0.28.5" };
const failure: Job = {
  code: "CHECKS_FAILED",
  text: "Changed so far: Flannel v0.28.4 → v0.28.5.",
  hasSucceeded: false,
  preview: ["DaemonSet kube-flannel: v0.28.5"],
  installed: [flannel],
  changed: [flannel],
  boots: 0,
  tookMs: 600_000,
  showingMs: 60_000,
  endToRevertMs: undefined,
  exposure: { isInstalled: true, hasShown: true, remains: true, lateNodes: [] },
  failedCommands: [],
  blame: { named: [], held: [] },
};

const cases: readonly (readonly [title: string, job: Partial<Job>, isBreach: boolean])[] = [
  ["a failure that reports its change", {}, false],
  ["a success while the symptom shows", { code: "done" }, true],
  ["a success just after the symptom began", { code: "done", showingMs: 5_000 }, false],
  ["a stop while the symptom shows", { code: "RUN_STOPPED" }, true],
  ["a rollback while the symptom shows", { code: "ROLLED_BACK" }, true],
  ["a preview with another version", { preview: ["Flannel v0.28.50"] }, true],
  ["a preview with that version of something else", { preview: ["Flannel", "etcd 0.28.5"] }, true],
  [
    "an error that names the image elsewhere",
    { text: "Why: Flannel v0.28.5\nChanged so far: nothing." },
    true,
  ],
];

describe("the verdicts of the table of promises", () => {
  for (const [title, job, isBreach] of cases)
    it(`${isBreach ? "reject" : "accept"} ${title}`, () => {
      const jobs = [{ ...failure, ...job }];
      const breach = falseSuccess(jobs) ?? unreportedImages(jobs, new Map());
      assert.equal(breach !== undefined, isBreach);
    });
});
