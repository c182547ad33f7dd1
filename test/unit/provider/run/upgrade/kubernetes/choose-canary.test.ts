import assert from "node:assert/strict";
import { chooseCanary } from "../../../../../../provider/run/upgrade/kubernetes/choose-canary";
import type { PodFacts } from "../../../../../../provider/workloads/pod";
import { buildPodFacts } from "../../pods";

const web = {};
const unready = { ready: false };
const dns = { namespace: "kube-system" };
const agent = { controller: { kind: "DaemonSet", name: "agent" } };
const database = { controller: { kind: "StatefulSet", name: "db" } };
const singleton = { controller: { kind: "ReplicaSet", name: "mail" } };

type Pods = readonly Partial<PodFacts>[];

function podsOn(node: string, pods: Pods): readonly PodFacts[] {
  return pods.map((facts) => buildPodFacts({ ...facts, node }));
}

describe("chooseCanary", () => {
  const cases: readonly (readonly [title: string, better: Pods, worse: Pods])[] = [
    ["an application to system pods", [singleton], [dns]],
    ["system pods to a DaemonSet", [dns], [agent]],
    ["pods that work to pods that fail already", [web, web], [unready]],
    ["stateful pods to a last replica", [database, database], [singleton]],
    ["several stateless pods to a stateful one", [web, web], [database]],
    ["fewer pods", [web], [web, web]],
  ];
  for (const [title, better, worse] of cases)
    it(`prefers ${title}`, () => {
      const pods = [
        ...podsOn("better", better),
        ...podsOn("worse", worse),
        ...podsOn("other", [web, database, dns]),
      ];
      assert.equal(chooseCanary([{ node: "worse" }, { node: "better" }], pods)?.node, "better");
    });
});
