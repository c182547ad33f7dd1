import assert from "node:assert/strict";
import { hasVersionSkew, withoutSkewAlert } from "../../../../provider/health-checks/alerts";
import { runHealthChecks } from "../../../../provider/health-checks/run-health-checks";
import { healthChecks } from "../../../../provider/inputs/health-checks";
import { buildSnapshot, withNode } from "../../../support/snapshot-builder";

describe("withoutSkewAlert", () => {
  const other = 'alertname!="KubeVersionMismatch"';
  for (const [query, expected = query] of [
    ["ALERTS", `ALERTS{${other}}`],
    ['ALERTS {severity="warning"}', `ALERTS{${other},severity="warning"}`],
    [
      "count(ALERTS) or ALERTS_FOR_STATE{}",
      `count(ALERTS{${other}}) or ALERTS_FOR_STATE{${other},}`,
    ],
    ['up{job="ALERTS"}'],
    ["cluster:ALERTS:count + MY_ALERTS"],
  ] as const)
    it(`turns ${query} into ${expected}`, () => {
      assert.equal(withoutSkewAlert(query), expected);
    });
});

describe("hasVersionSkew", () => {
  const uniform = buildSnapshot({ kubernetesVersion: "1.35.4" });
  const withKubelet = (kubeletVersion: string) =>
    withNode(uniform, "demo-worker-1", { kubeletVersion });
  for (const [title, snapshots, expected] of [
    ["one version", [uniform], false],
    ["another patch", [withKubelet("1.35.1")], false],
    ["a kubelet of the previous minor", [withKubelet("1.34.1")], true],
    [
      "a minor that this job has finished",
      [buildSnapshot({ kubernetesVersion: "1.34.1" }), uniform],
      true,
    ],
  ] as const)
    it(`is ${expected} for ${title}`, () => {
      assert.equal(hasVersionSkew(...snapshots), expected);
    });
});

describe("a check for alerts", () => {
  const prometheus = { url: "http://prom.invalid", query: "firing", expect: "empty" };
  for (const [alerts, hasSkew, named] of [
    [["KubeVersionMismatch"], true, undefined],
    [["KubeVersionMismatch"], false, "KubeVersionMismatch"],
    [["TargetDown", "KubeVersionMismatch", "DiskFull", "TargetDown"], true, "DiskFull, TargetDown"],
  ] as const)
    it(`names ${named ?? "nothing"} of ${alerts.join()}, ${hasSkew ? "with" : "without"} skew`, async () => {
      const result = alerts.map((alertname) => ({ metric: { alertname }, value: [0, "1"] }));
      const text = JSON.stringify({ data: { resultType: "vector", result } });
      const [failure] = await runHealthChecks(healthChecks.parse([{ prometheus }]), {
        kubernetes: { objects: () => Promise.resolve([]) },
        external: { run: () => assert.fail(), send: () => Promise.resolve({ status: 200, text }) },
        hasSkew,
      });
      assert.equal(failure?.reason.replace(/.*\(alerts: (.*)\)$/, "$1"), named);
    });
});
