import assert from "node:assert/strict";
import {
  type AdmissionWebhookOptions,
  installAdmissionWebhook,
  webhookRule,
} from "../../../../../simulator/cluster/add-ons/admission-webhook";
import { evictPod } from "../../../../../simulator/cluster/kubernetes/pdbs";
import { terminatePod } from "../../../../../simulator/cluster/kubernetes/pods";
import { isActive, isPodReady } from "../../../../../simulator/cluster/kubernetes/read-objects";
import type { SimulatedCluster } from "../../../../../simulator/cluster/types";
import { cordon, smallCluster, simulatedError } from "../fixtures/small-cluster";

function firstPod(sim: SimulatedCluster, namespace: string) {
  const [pod] = sim.kubernetes.list("Pod", namespace);
  assert.ok(pod);
  return pod;
}

/** A cluster whose only webhook pod is being deleted. */
function withoutWebhookPod(options: AdmissionWebhookOptions) {
  const small = smallCluster();
  installAdmissionWebhook(small.sim, options);
  const namespace = options.kind === "capsule" ? "capsule-system" : "kyverno";
  terminatePod(small.sim, firstPod(small.sim, namespace));
  return small;
}

const calls = {
  cordon: (sim: SimulatedCluster) => cordon(sim, "demo-worker-2"),
  evict: (sim: SimulatedCluster) =>
    evictPod(sim, { namespace: "default", name: firstPod(sim, "default").metadata.name }),
  lease: (sim: SimulatedCluster) =>
    sim.kubernetes.create({
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata: { namespace: "kube-system", name: "lock" },
    }),
};

describe("an admission webhook without a ready pod", () => {
  const cases: readonly [AdmissionWebhookOptions, readonly string[]][] = [
    [{ kind: "capsule" }, ["cordon"]],
    [{ kind: "capsule", failurePolicy: "Ignore" }, []],
    [{ kind: "capsule", replicas: 2 }, []],
    [{ kind: "capsule", rules: [webhookRule("*", ["*"])] }, ["cordon", "lease"]],
    [{ rules: [webhookRule("*", ["*/*"])] }, ["cordon", "evict"]],
    [{ rules: [webhookRule("", ["pods/eviction"])] }, ["evict"]],
    [{}, []],
  ];
  for (const [options, failing] of cases)
    it(`fails [${failing.join(", ")}] with ${JSON.stringify(options)}`, () => {
      const { sim } = withoutWebhookPod(options);
      for (const [name, call] of Object.entries(calls)) {
        if (!failing.includes(name)) call(sim);
        else assert.throws(() => call(sim), simulatedError("internal", /failed calling webhook "/));
      }
    });

  it("delays the pods of controllers until it is back", () => {
    const { sim, clock, rest } = withoutWebhookPod({});
    terminatePod(sim, firstPod(sim, "default"));
    clock.advance(1_000);
    assert.equal(sim.kubernetes.list("Pod", "default").filter(isActive).length, 2);
    rest();
    assert.equal(sim.kubernetes.list("Pod", "default").filter(isPodReady).length, 3);
  });

  it("never comes back if it intercepts its own pods", () => {
    const { sim, rest } = withoutWebhookPod({ namespaceSelector: {} });
    rest();
    assert.deepEqual(sim.kubernetes.list("Pod", "kyverno"), []);
  });
});
