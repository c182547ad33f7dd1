import assert from "node:assert/strict";
import type {
  KubernetesChange,
  WorkloadRollout,
} from "../../../../../../provider/model/unresolved";
import type { ObservedRegression } from "../../../../../../provider/run/job/owners/judge";
import { suspectRollouts } from "../../../../../../provider/run/recovery/rollback/kubernetes-suspects";

function rollout(name: string, hasBegun: boolean): WorkloadRollout {
  return {
    kind: "DaemonSet",
    namespace: "kube-system",
    name,
    isOfTalos: true,
    unavailable: 0,
    before: { digest: "old", images: [`${name}:old`] },
    ...(hasBegun && { after: { digest: "new", images: [`${name}:new`] } }),
  };
}

const change = {
  from: "1.34.1",
  to: "1.34.3",
  controlPlane: [
    {
      node: "cp-1",
      from: "1.34.1",
      patched: { kind: "control-plane", previousTags: { "kube-scheduler": "v1.34.1" } },
    },
  ],
  rollouts: [rollout("kube-proxy", true), rollout("kube-flannel", true), rollout("agent", false)],
} as unknown as KubernetesChange;

function regression(details: Partial<ObservedRegression>): ObservedRegression {
  const evidence = { withChange: "keeps-failing", withoutChange: "untested" } as const;
  const subject = "Deployment shop/web";
  return {
    signal: "pods",
    subject,
    nodes: [],
    symptom: "",
    impact: "cluster",
    evidence,
    ...details,
  };
}

describe("suspectRollouts", () => {
  const begun = ["kube-proxy", "kube-flannel"];
  const confirmed = { withChange: "keeps-failing", withoutChange: "works" } as const;
  const rows: readonly [string, readonly Partial<ObservedRegression>[], readonly string[]][] = [
    ["nothing fails", [], []],
    ["an application fails", [{}], begun],
    ["one of them fails", [{}, { subject: "DaemonSet kube-system/kube-proxy" }], ["kube-proxy"]],
    ["an unchanged add-on fails", [{ subject: "DaemonSet kube-system/agent" }], begun],
    ["a component fails", [{ subject: "Pod kube-system/kube-scheduler-cp-1" }], []],
    ["a kubelet fails", [{ signal: "kubelet", nodes: ["w-1"] }], []],
    ["pods fail under a new kubelet, without a comparison", [{ nodes: ["w-1"] }], begun],
    ["pods fail only under a new kubelet", [{ nodes: ["w-1"], evidence: confirmed }], []],
  ];

  for (const [title, failures, expected] of rows)
    it(`returns [${expected.join()}] if ${title}`, () => {
      const names = suspectRollouts(change, failures.map(regression)).map(({ name }) => name);
      assert.deepEqual(names, expected);
    });
});
