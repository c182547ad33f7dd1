import assert from "node:assert/strict";
import { injectDefect } from "../../../../../simulator/cluster/defects/inject-defect";
import { programContainers } from "../../../../../simulator/cluster/kubernetes/container-programs";
import { ownedBy } from "../../../../../simulator/cluster/kubernetes/owners";
import { dropsPodTraffic } from "../../../../../simulator/cluster/kubernetes/pod-network";
import { templateOf } from "../../../../../simulator/cluster/kubernetes/pods";
import { imagesOf, isPodReady } from "../../../../../simulator/cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../../../../../simulator/cluster/object-store";
import { strategicMergePatch } from "../../../../../simulator/kubernetes-api/patches";
import { objectOf, smallCluster } from "../fixtures/small-cluster";

function withWorkload(kind: string, name: string) {
  const cluster = smallCluster();
  const { sim } = cluster;
  const read = () => objectOf(sim, kind, name, "kube-system");
  const patch = (body: unknown): void => {
    sim.kubernetes.update(strategicMergePatch(read(), body) as KubernetesObject);
    cluster.rest();
  };
  return {
    ...cluster,
    read,
    patch,
    setImage: (image: string) =>
      patch({ spec: { template: { spec: { containers: [{ name, image }] } } } }),
    owned: (ofKind: string) => ownedBy(sim.kubernetes.list(ofKind), read()),
  };
}

describe("simulated rollouts", () => {
  it("restore a DaemonSet from its revision, although none of its pods is ready", () => {
    const { sim, setImage, patch, owned } = withWorkload("DaemonSet", "kube-proxy");
    programContainers(sim, {
      selects: (pod) => imagesOf(pod).includes("bad"),
      behave: () => ({ unreadyAfter: 600 }),
    });
    setImage("bad");
    assert.equal(owned("Pod").filter(isPodReady).length, 0);
    patch(owned("ControllerRevision")[0]?.data);
    assert.equal(owned("Pod").filter(isPodReady).length, sim.nodes.size);
    assert.deepEqual(
      owned("ControllerRevision").map(({ revision }) => revision),
      [3, 2],
    );
  });

  it("give a Deployment's restored ReplicaSet the next revision", () => {
    const { read, setImage, patch, owned } = withWorkload("Deployment", "coredns");
    const template = templateOf(read());
    setImage("new");
    patch({ spec: { template } });
    const revisions = [read(), ...owned("ReplicaSet")].map(
      ({ metadata }) => metadata.annotations?.["deployment.kubernetes.io/revision"],
    );
    assert.deepEqual(revisions, ["3", "3", "2"]);
  });

  it("cut the pod network while a defective image runs", () => {
    const { sim, setImage, worker } = withWorkload("DaemonSet", "kube-flannel");
    injectDefect(sim, { kind: "image-cuts-pod-network", image: "bad" });
    setImage("bad");
    assert.ok(dropsPodTraffic(sim, worker(1)));
    setImage("fixed");
    assert.ok(!dropsPodTraffic(sim, worker(1)));
  });
});
