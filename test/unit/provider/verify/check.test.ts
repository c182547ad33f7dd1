import assert from "node:assert/strict";
import {
  type Check,
  failedBy,
  failuresOf,
  nodesToCheck,
  passed,
  runChecks,
  skipped,
} from "../../../../provider/verify/check";
import { buildSnapshot } from "../../../support/snapshot-builder";
import { expectationFor, subjectFor } from "./fixtures";

describe("check", () => {
  it("passes without problems, and fails with all of them", () => {
    assert.equal(failedBy([]), passed);
    assert.deepEqual(failedBy(["a", "b"]), { kind: "failed", reason: "a; b" });
  });

  it("skips with a reason", () => {
    assert.deepEqual(skipped("not asked"), { kind: "skipped", reason: "not asked" });
  });

  it("excludes the nodes that are being upgraded", () => {
    const snapshot = buildSnapshot({ controlPlaneNodes: 1, workers: 1 });
    const inFlight = new Set(["demo-worker-1"]);
    const subject = subjectFor(snapshot, { expected: expectationFor(snapshot, { inFlight }) });
    assert.deepEqual(
      nodesToCheck(subject).map(({ name }) => name),
      ["demo-control-plane-1"],
    );
  });
});

const bad: Check = {
  name: "coredns",
  title: "Fails",
  run: () => ({ kind: "failed", reason: "broken" }),
};
const idle: Check = {
  name: "kube-proxy",
  title: "Is skipped",
  run: () => ({ kind: "skipped", reason: "unasked" }),
};
const good: Check = {
  name: "diagnostics",
  title: "Passes",
  run: () => Promise.resolve({ kind: "passed" }),
};

describe("runChecks", () => {
  it("runs all of them, in order, also after a failure", async () => {
    const results = await runChecks([bad, idle, good], subjectFor(buildSnapshot()));
    assert.deepEqual(
      results.map(({ name, result }) => `${name} ${result.kind}`),
      ["coredns failed", "kube-proxy skipped", "diagnostics passed"],
    );
  });

  it("counts only failures as failures", async () => {
    const results = await runChecks([idle, bad, good], subjectFor(buildSnapshot()));
    assert.deepEqual(failuresOf(results), ["coredns: broken"]);
  });
});
