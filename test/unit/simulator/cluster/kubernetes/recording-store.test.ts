import assert from "node:assert/strict";
import { stopMember } from "../../../../../simulator/cluster/etcd/membership";
import { demandQuorum } from "../../../../../simulator/cluster/kubernetes/recording-store";
import type { KubernetesObject } from "../../../../../simulator/cluster/object-store";
import { objectOf, smallSimulated, simulatedError } from "../fixtures/small-world";

const lease: KubernetesObject = {
  apiVersion: "coordination.k8s.io/v1",
  kind: "Lease",
  metadata: { name: "guard", namespace: "kube-system" },
  spec: { holderIdentity: "me" },
};

describe("Kubernetes as callers see it", () => {
  it("records every write that changes something, and no other", () => {
    const { sim } = smallSimulated();
    sim.kubernetes.create(lease);
    sim.kubernetes.update(lease);
    sim.kubernetes.update({ ...lease, spec: { holderIdentity: "you" } });
    sim.kubernetes.delete("Lease", "kube-system", "guard");
    sim.kubernetes.delete("Lease", "kube-system", "guard");
    assert.deepEqual(
      sim.log.map(({ action, detail, isMutation }) => [action, detail, isMutation]),
      [
        ["kubernetes-create", "Lease kube-system/guard", true],
        ["kubernetes-update", "Lease kube-system/guard", true],
        ["kubernetes-delete", "Lease kube-system/guard", true],
      ],
    );
  });

  it("calls a cordon a cordon", () => {
    const { sim, worker } = smallSimulated();
    for (const unschedulable of [true, false]) {
      const node = objectOf(sim, "Node", worker(1).name);
      sim.kubernetes.update({ ...node, spec: { unschedulable } });
    }
    assert.deepEqual(
      sim.log.map(({ node, action }) => [node, action]),
      [
        [worker(1).name, "cordon"],
        [worker(1).name, "uncordon"],
      ],
    );
  });

  it("does not record what controllers do", () => {
    const { sim, clock } = smallSimulated();
    const web = objectOf(sim, "Deployment", "web", "default");
    sim.kubernetes.update({ ...web, spec: { ...(web.spec as object), replicas: 5 } });
    clock.advance(60_000);
    assert.equal(sim.log.length, 1);
  });

  it("answers neither reads nor writes without quorum", () => {
    const { sim, controlPlane } = smallSimulated();
    stopMember(sim, controlPlane(1));
    demandQuorum(sim);
    stopMember(sim, controlPlane(2));
    assert.throws(() => sim.kubernetes.list("Node"), simulatedError("unavailable"));
    assert.throws(() => sim.kubernetes.get("Lease", "a", "b"), simulatedError("unavailable"));
    assert.throws(() => sim.kubernetes.create(lease), simulatedError("unavailable"));
    assert.throws(() => sim.kubernetes.update(lease), simulatedError("unavailable"));
    assert.throws(() => sim.kubernetes.delete("Lease", "a", "b"), simulatedError("unavailable"));
    assert.deepEqual(sim.log, []);
  });

  it("lets every write be a revision of etcd", () => {
    const { sim } = smallSimulated();
    const { revision } = sim.etcd;
    const created = sim.kubernetes.create(lease);
    assert.equal(created.metadata.resourceVersion, String(revision + 1));
    assert.equal(sim.kubernetes.resourceVersion, revision + 1);
  });

  it("marks what has finalizers, and a pod, before it goes", () => {
    const { sim } = smallSimulated();
    sim.kubernetes.create({ ...lease, metadata: { ...lease.metadata, finalizers: ["hold"] } });
    const held = sim.kubernetes.delete("Lease", "kube-system", "guard");
    assert.ok(held?.metadata.deletionTimestamp);
    assert.ok(sim.kubernetes.get("Lease", "kube-system", "guard"));
    const [pod] = sim.kubernetes.list("Pod", "default");
    const marked = sim.kubernetes.delete("Pod", "default", pod?.metadata.name ?? "");
    assert.ok(marked?.metadata.deletionTimestamp);
  });
});
