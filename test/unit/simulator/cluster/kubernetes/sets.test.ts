import assert from "node:assert/strict";
import { isPodReady, nodeNameOf } from "../../../../../simulator/cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../../../../../simulator/cluster/object-store";
import { evictPod } from "../../../../../simulator/cluster/kubernetes/budgets";
import { cordon, objectOf, smallWorld, type SmallWorld } from "../fixtures/small-world";

interface Numbers {
  readonly observedGeneration: number;
  readonly desiredNumberScheduled: number;
  readonly updatedNumberScheduled: number;
  readonly numberReady: number;
  readonly numberUnavailable?: number;
}

function proxies({ world }: SmallWorld): KubernetesObject[] {
  return world.kubernetes
    .list("Pod", "kube-system")
    .filter(({ metadata }) => metadata.labels?.["k8s-app"] === "kube-proxy");
}

function setImage({ world }: SmallWorld, image: string): void {
  const set = objectOf(world, "DaemonSet", "kube-proxy", "kube-system");
  const text = JSON.stringify(set.spec).replace(/registry\.k8s\.io\/kube-proxy:[^"]+/, image);
  world.kubernetes.update({ ...set, spec: JSON.parse(text) as object });
}

function numbers({ world }: SmallWorld): Numbers {
  return objectOf(world, "DaemonSet", "kube-proxy", "kube-system").status as Numbers;
}

describe("reconcileDaemonSets", () => {
  it("keeps one pod on every node", () => {
    const at = smallWorld();
    const nodes = proxies(at).map(({ spec }) => (spec as { nodeName: string }).nodeName);
    assert.deepEqual(nodes.sort(), [...at.world.nodes.keys()].sort());
    assert.equal(numbers(at).numberReady, 5);
  });

  it("rolls a new template with at most one pod away at a time", () => {
    const at = smallWorld();
    setImage(at, "registry.k8s.io/kube-proxy:v1.35.1");
    let fewest = 5;
    while (at.clock.advanceToNext())
      fewest = Math.min(fewest, proxies(at).filter(isPodReady).length);
    assert.equal(fewest, 4);
    assert.equal(
      proxies(at).every((pod) => JSON.stringify(pod.spec).includes("v1.35.1")),
      true,
    );
  });

  it("counts what it has seen in the status", () => {
    const at = smallWorld();
    setImage(at, "registry.k8s.io/kube-proxy:v1.35.1");
    at.clock.advance(1);
    assert.equal(numbers(at).observedGeneration, 2);
    assert.equal(numbers(at).updatedNumberScheduled, 0);
    assert.equal(numbers(at).numberUnavailable, 1);
    at.rest();
    assert.equal(numbers(at).updatedNumberScheduled, 5);
    assert.equal(numbers(at).desiredNumberScheduled, 5);
  });
});

const database = {
  kind: "StatefulSet",
  namespace: "default",
  name: "db",
  replicas: 2,
  minAvailable: undefined,
  readinessDelaySeconds: 60,
} as const;

function podsOf({ world }: SmallWorld): readonly KubernetesObject[] {
  return world.kubernetes.list("Pod", "default");
}

function readyReplicas({ world }: SmallWorld): unknown {
  const { status } = objectOf(world, "StatefulSet", "db", "default");
  return (status as { readyReplicas: number }).readyReplicas;
}

describe("reconcileStatefulSets", () => {
  it("has a ready pod of each ordinal, on different nodes", () => {
    const at = smallWorld({ workloads: [database] });
    assert.deepEqual(
      podsOf(at).map(({ metadata }) => metadata.name),
      ["db-0", "db-1"],
    );
    assert.equal(new Set(podsOf(at).map(nodeNameOf)).size, 2);
    assert.equal(readyReplicas(at), 2);
  });

  it("counts a ready pod that is ending, and starts its successor of the same name when it has gone", () => {
    const at = smallWorld({ workloads: [database] });
    const { podTermination } = at.world.options.durations;
    const before = objectOf(at.world, "Pod", "db-0", "default").metadata.uid;
    evictPod(at.world, { namespace: "default", name: "db-0" });
    at.clock.advance(podTermination - 1);
    assert.equal(objectOf(at.world, "Pod", "db-0", "default").metadata.uid, before);
    assert.equal(readyReplicas(at), 2);
    at.clock.advance(59_000);
    assert.notEqual(objectOf(at.world, "Pod", "db-0", "default").metadata.uid, before);
    assert.equal(readyReplicas(at), 1);
    at.rest();
    assert.equal(readyReplicas(at), 2);
  });

  it("binds a pod that found no node as soon as there is one", () => {
    const at = smallWorld({ workloads: [database] });
    for (const number of [1, 2]) cordon(at.world, at.worker(number).name);
    evictPod(at.world, { namespace: "default", name: "db-0" });
    at.rest();
    assert.equal(nodeNameOf(objectOf(at.world, "Pod", "db-0", "default")), undefined);
    cordon(at.world, at.worker(1).name, false);
    at.rest();
    assert.equal(readyReplicas(at), 2);
  });
});
