import assert from "node:assert/strict";
import { findLastRestart } from "../../../../provider/observe/last-restart";
import { withContainer } from "../../../support/pods";

const minuteMs = 60_000;

describe("findLastRestart, for a node that was registered at minute 0", () => {
  const nodes = [
    { name: "a", components: [{ name: "kube-scheduler", version: "1.35.1", ready: true }] },
  ] as const;
  const pod = (minute: number, component = "kube-scheduler", node = "a") => ({
    node,
    labels: { "k8s-app": component },
    isMirror: component !== "kube-proxy",
    ...withContainer({ kind: "running", startedAt: minute * minuteMs }),
  });
  for (const [what, readyChanged, systemPods, expected] of [
    ["it only joined", 2, [pod(3)], undefined],
    ["its Ready condition changed", 60, [pod(3)], 60],
    ["a control-plane container started later", 60, [pod(90)], 90],
    ["other containers started", 2, [pod(90, "kube-vip"), pod(90, undefined, "b")], undefined],
  ] as const)
    it(`is ${String(expected)} if ${what}`, () => {
      const kubernetesNodes = [
        { name: "a", ready: true, times: { created: 0, readyChanged: readyChanged * minuteMs } },
      ];
      const { lastRestart } = findLastRestart(nodes, { kubernetesNodes, systemPods });
      assert.equal(lastRestart && Date.parse(lastRestart) / minuteMs, expected);
    });
});
