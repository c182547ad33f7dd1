import assert from "node:assert/strict";
import { rememberSecretValue } from "../../../../../../provider/errors/redact";
import type { ProgressEvent } from "../../../../../../provider/model/progress-event";
import type { RegressionKey } from "../../../../../../provider/model/regression";
import { OpenRegressions } from "../../../../../../provider/report/open-regressions";
import { announceRegression } from "../../../../../../provider/run/job/notify/announce-regression";
import type { RunState } from "../../../../../../provider/run/job/run-state";

/** The texts from which Pulumi's table chooses for the node's row. */
function wordingsOf(key: RegressionKey): string {
  const open = new OpenRegressions();
  const run = {
    ports: {
      reporter: { warn: () => undefined, emit: (event: ProgressEvent) => open.record(event) },
    },
    progress: { caches: new Map() },
    changes: { begun: [] },
    record: { flush: () => Promise.resolve() },
    request: { hooks: { afterNode: [], afterRun: [] } },
    unresolved: {},
  };
  announceRegression(run as unknown as RunState, "id", {
    ...key,
    nodes: ["w-1"],
    symptom: "it is not ready",
    impact: "workload",
    evidence: { withChange: "fails", withoutChange: "untested" },
  });
  return open.wordings("w-1").join("\n");
}

describe("announceRegression", () => {
  it("names the controller of failing pods in the table", () => {
    assert.match(wordingsOf({ signal: "pods", subject: "ReplicaSet shop/web-1" }), /web-1/);
  });

  it("names no controller for another signal", () => {
    assert.doesNotMatch(wordingsOf({ signal: "health-check", subject: "slo/latency" }), /latency/);
  });

  it("leaves no part of a secret in a name that the table shortens", () => {
    rememberSecretValue("tenant-7f3a9c1e52");
    const subject = "ReplicaSet shop/tenant-7f3a9c1e52-1";
    assert.doesNotMatch(wordingsOf({ signal: "pods", subject }), /tenant/);
  });
});
