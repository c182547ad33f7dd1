import assert from "node:assert/strict";
import type { Reachability } from "../../../../provider/ports/pod-proxy";
import {
  evaluateNetwork,
  type NetworkEvidence,
  summarizeProbes,
} from "../../../../provider/verify/pod-network";
import { buildPlacedPod } from "../../../support/preflight-cluster";

function probe(app: string, result: Reachability, node = "other") {
  const controller = { kind: "ReplicaSet", name: app };
  return { server: "cp-1", pod: buildPlacedPod(app, { node, controller }), result };
}

describe("summarizeProbes", () => {
  for (const [results, summary] of [
    [[], "unknown"],
    [["forbidden", "unknown"], "unknown"],
    [["unknown", "unreachable"], "fails"],
    [["unreachable", "reached"], "works"],
  ] as const)
    it(`is ${summary} for [${results.join()}]`, () => {
      assert.equal(summarizeProbes(results.map((result) => probe("web", result))), summary);
    });
});

describe("evaluateNetwork", () => {
  const [sibling, otherApp] = [probe("web", "reached"), probe("dns", "reached")];
  const failingSibling = probe("web", "unreachable");
  const twoPeers = {
    direction: "outbound",
    failed: [probe("web", "unreachable", "a"), failingSibling],
  } as const;
  const rows: [string, Partial<NetworkEvidence>, string][] = [
    ["the same template responds elsewhere", { controls: [failingSibling, sibling] }, "guilty"],
    ["it does so despite a new policy", { controls: [sibling], policies: ["changed"] }, "guilty"],
    ["another template responds", { controls: [otherApp] }, "guilty"],
    [
      "another responds, and a policy is new",
      { controls: [otherApp], policies: ["changed"] },
      "innocent",
    ],
    [
      "a new policy explains only some pods",
      { controls: [otherApp], policies: ["changed", "unchanged"] },
      "guilty",
    ],
    [
      "another responds, and policies cannot be read",
      { controls: [otherApp], policies: ["unreadable"] },
      "unknown",
    ],
    ["the same template fails elsewhere too", { controls: [failingSibling, otherApp] }, "unknown"],
    ["the API server reaches nothing", { controls: [probe("dns", "unreachable")] }, "unknown"],
    [
      "it fails later, and an unchanged node works",
      { controls: [sibling], unchanged: ["other"] },
      "guilty",
    ],
    [
      "it fails later, and only a changed node works",
      { controls: [sibling], unchanged: [] },
      "unknown",
    ],
    ["the only API server fails later", { ...twoPeers, unchanged: ["a", "other"] }, "unknown"],
    [
      "an unknown API server fails",
      { direction: "outbound", failed: twoPeers.failed.map((each) => ({ ...each, server: "" })) },
      "unknown",
    ],
    ["there is no control", {}, "unknown"],
    ["the only API server fails to reach one node", { direction: "outbound" }, "unknown"],
    ["it fails to reach two nodes", twoPeers, "guilty"],
    ["another API server fails there too", { ...twoPeers, controls: [failingSibling] }, "unknown"],
  ];
  for (const [title, evidence, verdict] of rows)
    it(`is ${verdict} if ${title}`, () => {
      const failed = [probe("web", "unreachable", "changed")];
      const base = { direction: "inbound", failed, controls: [], policies: ["unchanged"] } as const;
      assert.equal(evaluateNetwork({ ...base, ...evidence }).kind, verdict);
    });
});
