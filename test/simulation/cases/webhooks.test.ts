import assert from "node:assert/strict";
import {
  type AdmissionWebhookOptions,
  installAdmissionWebhook,
  webhookRule,
} from "../../../simulator/cluster/add-ons/admission-webhook";
import { upgradeUnattended } from "../reference-clusters/upgrade-cluster";
import { caseCluster } from "./case-cluster";

const onNodes = { kind: "capsule" } as const;
const onLeases = { ...onNodes, rules: [webhookRule("coordination.k8s.io", ["leases"])] };
const onEvictions = { ...onNodes, rules: [webhookRule("", ["pods/eviction"], ["CREATE"])] };
const onOwnPods = { kind: "kyverno", namespaceSelector: {} } as const;
const withoutKubeSystem = {
  matchExpressions: [
    { key: "kubernetes.io/metadata.name", operator: "NotIn", values: ["kube-system"] },
  ],
};

// The webhook, the number of workers, the running Talos, and whether the upgrade is refused.
const cases: readonly (readonly [string, AdmissionWebhookOptions, number, string, boolean])[] = [
  ["on Nodes, on the only worker", onNodes, 1, "1.13.0", true],
  [
    "on Nodes, pinned to one of two workers",
    { ...onNodes, node: "demo-worker-2" },
    2,
    "1.13.0",
    true,
  ],
  ["on Nodes, with a second worker", onNodes, 2, "1.13.0", false],
  ["on Nodes, on a single node", onNodes, 0, "1.13.0", false],
  ["on Nodes, on a single node that Talos drains", onNodes, 0, "1.12.0", true],
  ["on Nodes, without any pod", { ...onNodes, replicas: 0 }, 2, "1.13.0", true],
  ["on Nodes, that fails open", { ...onNodes, failurePolicy: "Ignore" }, 1, "1.13.0", false],
  ["on all resources", { ...onNodes, rules: [webhookRule("*", ["*"], ["*"])] }, 1, "1.13.0", true],
  ["on Leases, on the only worker", onLeases, 1, "1.13.0", true],
  ["on Leases, with a second worker", onLeases, 2, "1.13.0", false],
  [
    "on Leases outside kube-system",
    { ...onLeases, namespaceSelector: withoutKubeSystem },
    1,
    "1.13.0",
    false,
  ],
  ["on evictions, on the only worker", onEvictions, 1, "1.13.0", false],
  [
    "on evictions, with two pods on the only worker",
    { ...onEvictions, replicas: 2 },
    1,
    "1.13.0",
    false,
  ],
  ["on other pods, on the only worker", { kind: "kyverno" }, 1, "1.13.0", false],
  ["on its own pods, with one replica", onOwnPods, 2, "1.13.0", true],
  ["on its own pods, with two replicas", { ...onOwnPods, replicas: 2 }, 2, "1.13.0", false],
];

describe("an admission webhook", () => {
  for (const [title, webhook, workers, talosVersion, isRefused] of cases)
    it(`${isRefused ? "is a blocker with a remedy that works" : "does not stop the run"}: ${title}`, async () => {
      // Its pods are evicted after those of the webhook, unless the drain reorders them.
      const workloads = [{ namespace: "shop", name: "shop", replicas: 2, minAvailable: 0 }];
      const sim = {
        controlPlanes: 1,
        workers,
        workloads,
        talosVersion,
        kubernetesVersion: "1.35.1",
      };
      const cluster = caseCluster(sim);
      installAdmissionWebhook(cluster.sim, webhook);
      const request = {
        upgradeType: "os",
        talosVersion: "1.13.9",
        allow: ["control-plane-downtime"],
      };
      const blockers = await upgradeUnattended({ cluster, request });
      assert.deepEqual(blockers, isRefused ? ["webhook-blocks-upgrade"] : []);
    });
});
