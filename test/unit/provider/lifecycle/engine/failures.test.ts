import assert from "node:assert/strict";
import { render } from "../../../../../provider/errors/render";
import {
  describeFinding,
  describeProblem,
  failureOfError,
  failuresOfErrors,
  failuresOfRefusals,
  isUnreachable,
  renderFailures,
  withLastFailure,
} from "../../../../../provider/lifecycle/engine/failures";
import { countRows } from "../../../../../provider/findings/rows";
import { PortError } from "../../../../../provider/ports";
import type { Finding, Severity } from "../../../../../provider/model/plan";
import { unreachable } from "../support/fake-dependencies";
import { sampleError } from "../../../../support/sample-error";

describe("failures", () => {
  // The engine prints the value of any property that a failure names.
  it("name the argument only in the reason", () => {
    const invalid = { property: "workers.parallel", reason: "must be a number" };
    assert.deepEqual(renderFailures(failuresOfErrors([invalid]), undefined), [
      { property: "", reason: "workers.parallel must be a number" },
    ]);
    const refusal = { code: "X", message: "No.", hazard: undefined };
    assert.deepEqual(renderFailures(failuresOfRefusals([refusal]), undefined), [
      { property: "", reason: "No. (X)" },
    ]);
  });

  it("say what to do next, in one line", () => {
    const reason = render(describeProblem(failureOfError(unreachable())));
    assert.match(reason, /cannot be reached.*nothing answers.*\(CLUSTER_UNREACHABLE\)$/);
  });
});

describe("isUnreachable", () => {
  const refusedWith = (kind: PortError["kind"]) =>
    sampleError("CLUSTER_UNREACHABLE", { cause: new PortError({ kind, message: "no" }) });

  it("distinguishes an unreachable cluster from one that denies access", () => {
    assert.equal(isUnreachable(refusedWith("unreachable")), true);
    assert.equal(isUnreachable(refusedWith("not-permitted")), false);
    assert.equal(isUnreachable(sampleError("CLUSTER_UNREACHABLE")), true);
    assert.equal(isUnreachable(sampleError("CLUSTER_EMPTY")), true);
    assert.equal(isUnreachable(sampleError("CLUSTER_MISMATCH")), false);
  });
});

const finding = (severity: Severity, node?: string): Finding => ({
  code: "drain-blocked-by-budget",
  severity,
  node,
  message: "The budget default/web lets no pod go.",
  remedy: "Add a replica.",
});

describe("describeFinding", () => {
  it("puts the node first and the code last", () => {
    assert.equal(
      describeFinding(finding("warning", "cp-1")),
      "[cp-1] The budget default/web lets no pod go. Add a replica. (drain-blocked-by-budget)",
    );
  });

  it("has no prefix for a cluster-wide finding", () => {
    assert.match(render(describeFinding(finding("note"))), /^The budget/);
  });
});

describe("withLastFailure", () => {
  it("omits whole sentences of long evidence, but neither the headline nor the advice", () => {
    const headline = "Talos 1.13.14 broke workloads on w-1.";
    const message = `${headline} ${"A pod is not ready. ".repeat(50)}`.trim();
    const failure = { ...finding("warning"), code: "last-run-failed", headline, message };
    const [problem] = withLastFailure([{ text: "It is held.\n".repeat(4).trim() }], [failure]);
    const text = render(problem?.text ?? "");
    assert.ok(countRows(text) <= 12, text);
    assert.match(text, /^Talos.* w-1\.\n(?:A pod is not ready\. ?)+\nAdd a replica\.\nIt is held/);
  });
});
