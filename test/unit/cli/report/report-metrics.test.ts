import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { reportsAsMetrics } from "../../../../cli/report/report-metrics";
import { codeOf } from "../../../../provider/ports/file-error";
import { skipBecause } from "../../../support/skip-because";
import { buildReport, reportsByResult } from "./build-report";

const stack = { project: "infra", name: "prod" };
const labels = 'project="infra",stack="prod",cluster="production",cluster_uid="5f0c"';
const path = "s3://b/production-7-20260103T220030Z.snapshot.age";
const complete = buildReport({ backup: { path, size: 42, sha256: "ab", etcdRevision: 7 } });
const awkward = buildReport({ cluster: 'a"} 1\\\nb\u001B', clusterUid: "other" });

const samples = (text: string): readonly string[] =>
  text
    .split("\n")
    .filter((line) => /^\w/.test(line))
    .map((line) => line.replace("talos_upgrade_", "").replace(labels, "…"));

describe("reportsAsMetrics", () => {
  it("prints result, duration, versions and backup time", () => {
    assert.deepEqual(samples(reportsAsMetrics([complete], stack)), [
      'reports{project="infra",stack="prod"} 1',
      'result{…,result="succeeded"} 1',
      'result{…,result="failed"} 0',
      'result{…,result="stopped"} 0',
      'result{…,result="incomplete"} 0',
      "start_timestamp_seconds{…} 1767477600",
      "end_timestamp_seconds{…} 1767479400",
      "duration_seconds{…} 1200",
      "runs{…} 2",
      'target_info{…,talos_version="1.13.0",kubernetes_version="1.35.1"} 1',
      'nodes{…,talos_version="1.13.0",kubelet_version="1.35.1"} 3',
      "backup_timestamp_seconds{…} 1767477630",
      "backup_size_bytes{…} 42",
    ]);
  });

  for (const [result, report] of Object.entries(reportsByResult)) {
    it(`sets only the result ${result}`, () => {
      const set = samples(reportsAsMetrics([report], stack)).filter((line) =>
        /^result.* 1$/.test(line),
      );
      assert.deepEqual(set, [`result{…,result="${result}"} 1`]);
    });
  }

  it("omits what is not known", () => {
    assert.doesNotMatch(
      reportsAsMetrics([reportsByResult.incomplete], stack),
      /_end_|_nodes|_backup_timestamp/,
    );
    assert.deepEqual(samples(reportsAsMetrics([], stack)), [
      'reports{project="infra",stack="prod"} 0',
    ]);
  });

  it("escapes label values", () => {
    assert.ok(
      reportsAsMetrics([awkward], undefined).includes(
        String.raw`runs{project="",stack="production",cluster="a\"} 1\\\\nb\\u001b",cluster_uid="other"} 2`,
      ),
    );
  });

  it("passes promtool check metrics", function () {
    for (const reports of [[], [complete, awkward], [reportsByResult.incomplete]]) {
      const input = reportsAsMetrics(reports, stack);
      const { error, status, stderr } = spawnSync("promtool", ["check", "metrics"], { input });
      if (codeOf(error) === "ENOENT") skipBecause(this, "promtool is not on PATH");
      assert.equal(status, 0, String(stderr));
    }
  });
});
