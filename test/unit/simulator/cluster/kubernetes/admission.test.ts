import assert from "node:assert/strict";
import {
  type AdmissionWebhookOptions,
  installAdmissionWebhook,
  webhookRule,
} from "../../../../../simulator/cluster/add-ons/admission-webhook";
import { evictPod } from "../../../../../simulator/cluster/kubernetes/budgets";
import { terminatePod } from "../../../../../simulator/cluster/kubernetes/pods";
import { isActive, isPodReady } from "../../../../../simulator/cluster/kubernetes/read-objects";
import type { World } from "../../../../../simulator/cluster/types";
import { cordon, smallWorld, worldError } from "../fixtures/small-world";

function firstPod(world: World, namespace: string) {
  const [pod] = world.kubernetes.list("Pod", namespace);
  assert.ok(pod);
  return pod;
}

/** A cluster whose only webhook pod is being deleted. */
function withoutWebhookPod(options: AdmissionWebhookOptions) {
  const small = smallWorld();
  installAdmissionWebhook(small.world, options);
  const namespace = options.kind === "capsule" ? "capsule-system" : "kyverno";
  terminatePod(small.world, firstPod(small.world, namespace));
  return small;
}

const calls = {
  cordon: (world: World) => cordon(world, "demo-worker-2"),
  evict: (world: World) =>
    evictPod(world, { namespace: "default", name: firstPod(world, "default").metadata.name }),
  lease: (world: World) =>
    world.kubernetes.create({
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
      const { world } = withoutWebhookPod(options);
      for (const [name, call] of Object.entries(calls)) {
        if (!failing.includes(name)) call(world);
        else assert.throws(() => call(world), worldError("internal", /failed calling webhook "/));
      }
    });

  it("delays the pods of controllers until it is back", () => {
    const { world, clock, rest } = withoutWebhookPod({});
    terminatePod(world, firstPod(world, "default"));
    clock.advance(1_000);
    assert.equal(world.kubernetes.list("Pod", "default").filter(isActive).length, 2);
    rest();
    assert.equal(world.kubernetes.list("Pod", "default").filter(isPodReady).length, 3);
  });

  it("never comes back if it intercepts its own pods", () => {
    const { world, rest } = withoutWebhookPod({ namespaceSelector: {} });
    rest();
    assert.deepEqual(world.kubernetes.list("Pod", "kyverno"), []);
  });
});
