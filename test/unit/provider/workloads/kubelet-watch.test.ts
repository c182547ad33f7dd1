import assert from "node:assert/strict";
import { watchDuration } from "../../../../provider/workloads/kubelet-watch";
import { templateKey } from "../../../../provider/workloads/workload";
import { buildPodFacts } from "../run/pods";

describe("watchDuration", () => {
  const web = buildPodFacts({ probeFailureMs: 30_000 });
  const none = new Set<string>();

  for (const [title, pods, proven, seconds] of [
    ["the first kubelet without pods", [], undefined, 30],
    ["the first kubelet with an application", [web], undefined, 63],
    ["the first kubelet with a system pod", [{ ...web, namespace: "kube-system" }], undefined, 33],
    ["a later kubelet with a new template", [web], none, 33],
    ["a later kubelet with a tested template", [web], new Set([templateKey(web)]), 0],
    ["a later kubelet with a static pod", [{ ...web, isMirror: true }], none, 0],
    ["a probe that takes an hour to fail", [{ ...web, probeFailureMs: 3_600_000 }], none, 303],
  ] as const)
    it(`is ${seconds} s for ${title}`, () => {
      assert.equal(watchDuration(pods, proven), seconds * 1_000);
    });

  for (const [pods, running, left] of [
    [[web], 15, 18],
    [[web], 60, 13],
    [[], 60, 0],
  ] as const)
    it(`is ${left} s for ${pods.length} new templates if the kubelet has run for ${running} s`, () => {
      assert.equal(watchDuration(pods, none, running * 1_000), left * 1_000);
    });
});
