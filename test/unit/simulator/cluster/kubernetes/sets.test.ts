import assert from "node:assert/strict";
import { isPodReady, nodeNameOf } from "../../../../../simulator/cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../../../../../simulator/cluster/object-store";
import { evictPod } from "../../../../../simulator/cluster/kubernetes/budgets";
import { cordon, objectOf, smallSimulated, type SmallSimulated } from "../fixtures/small-world";

interface Numbers {
  readonly observedGeneration: number;
  readonly desiredNumberScheduled: number;
  readonly updatedNumberScheduled: number;
  readonly numberReady: number;
  readonly numberUnavailable?: number;
}

function proxies({ sim }: SmallSimulated): KubernetesObject[] {
  return sim.kubernetes
    .list("Pod", "kube-system")
    .filter(({ metadata }) => metadata.labels?.["k8s-app"] === "kube-proxy");
}

function setImage({ sim }: SmallSimulated, image: string): void {
  const set = objectOf(sim, "DaemonSet", "kube-proxy", "kube-system");
  const text = JSON.stringify(set.spec).replace(/registry\.k8s\.io\/kube-proxy:[^"]+/, image);
  sim.kubernetes.update({ ...set, spec: JSON.parse(text) as object });
}

function numbers({ sim }: SmallSimulated): Numbers {
  return objectOf(sim, "DaemonSet", "kube-proxy", "kube-system").status as Numbers;
}

describe("reconcileDaemonSets", () => {
  it("keeps one pod on every node", () => {
    const at = smallSimulated();
    const nodes = proxies(at).map(({ spec }) => (spec as { nodeName: string }).nodeName);
    assert.deepEqual(nodes.sort(), [...at.sim.nodes.keys()].sort());
    assert.equal(numbers(at).numberReady, 5);
  });

  it("rolls a new template with at most one pod away at a time", () => {
    const at = smallSimulated();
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
    const at = smallSimulated();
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

function podsOf({ sim }: SmallSimulated): readonly KubernetesObject[] {
  return sim.kubernetes.list("Pod", "default");
}

function readyReplicas({ sim }: SmallSimulated): unknown {
  const { status } = objectOf(sim, "StatefulSet", "db", "default");
  return (status as { readyReplicas: number }).readyReplicas;
}

describe("reconcileStatefulSets", () => {
  it("has a ready pod of each ordinal, on different nodes", () => {
    const at = smallSimulated({ workloads: [database] });
    assert.deepEqual(
      podsOf(at).map(({ metadata }) => metadata.name),
      ["db-0", "db-1"],
    );
    assert.equal(new Set(podsOf(at).map(nodeNameOf)).size, 2);
    assert.equal(readyReplicas(at), 2);
  });

  it("counts a ready pod that is ending, and starts its successor of the same name when it has gone", () => {
    const at = smallSimulated({ workloads: [database] });
    const { podTermination } = at.sim.options.durations;
    const before = objectOf(at.sim, "Pod", "db-0", "default").metadata.uid;
    evictPod(at.sim, { namespace: "default", name: "db-0" });
    at.clock.advance(podTermination - 1);
    assert.equal(objectOf(at.sim, "Pod", "db-0", "default").metadata.uid, before);
    assert.equal(readyReplicas(at), 2);
    at.clock.advance(59_000);
    assert.notEqual(objectOf(at.sim, "Pod", "db-0", "default").metadata.uid, before);
    assert.equal(readyReplicas(at), 1);
    at.rest();
    assert.equal(readyReplicas(at), 2);
  });

  it("binds a pod that found no node as soon as there is one", () => {
    const at = smallSimulated({ workloads: [database] });
    for (const number of [1, 2]) cordon(at.sim, at.worker(number).name);
    evictPod(at.sim, { namespace: "default", name: "db-0" });
    at.rest();
    assert.equal(nodeNameOf(objectOf(at.sim, "Pod", "db-0", "default")), undefined);
    cordon(at.sim, at.worker(1).name, false);
    at.rest();
    assert.equal(readyReplicas(at), 2);
  });
});
