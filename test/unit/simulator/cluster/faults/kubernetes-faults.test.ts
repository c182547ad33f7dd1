import assert from "node:assert/strict";
import { armFault } from "../../../../../simulator/cluster/faults";
import {
  requireApiServer,
  requireCapacity,
  requireNoConflict,
  isStuck,
  addStuckFinalizer,
  kubernetesDelay,
  evictionRejection,
  startedKubeletImage,
} from "../../../../../simulator/cluster/faults/kubernetes-faults";
import { evictPod } from "../../../../../simulator/cluster/kubernetes/pdbs";
import { ClusterError } from "../../../../../simulator/cluster/cluster-error";
import { startCluster } from "../../in-process/start-cluster";
import { objectOf, podsOn, smallCluster, simulatedError } from "../fixtures/small-cluster";
import { controlPlane, faulty, nodeOf, rebootAndRest, worker } from "./fixture";

describe("eviction-refused", () => {
  it("rejects an eviction that the PDB allows, until it is cleared", () => {
    const at = faulty(
      { kind: "eviction-refused", node: worker },
      smallCluster({
        workloads: [{ namespace: "default", name: "web", replicas: 2, minAvailable: undefined }],
      }),
    );
    const pod = podsOn(at.sim, nodeOf(at.sim, worker)).find(
      ({ metadata }) => metadata.namespace === "default",
    );
    assert.ok(pod);
    const evict = () => evictPod(at.sim, { namespace: "default", name: pod.metadata.name });
    assert.throws(evict, simulatedError("too-many-requests"));
    assert.equal(at.fired(), 1);
    assert.equal(evictionRejection(at.sim, "demo-worker-2"), undefined);
    at.clear();
    evict();
    at.rest();
    assert.ok(
      !podsOn(at.sim, nodeOf(at.sim, worker)).some(
        ({ metadata }) => metadata.uid === pod.metadata.uid,
      ),
    );
  });
});

describe("kubelet-not-ready", () => {
  it("shows on the Node and in the machine status until it is cleared", () => {
    const at = faulty({ kind: "kubelet-not-ready", node: worker });
    assert.equal(at.fired(), 0);
    at.rest();
    assert.match(JSON.stringify(objectOf(at.sim, "Node", worker).status), /KubeletNotReady/);
    assert.equal(nodeOf(at.sim, worker).ready, false);
    assert.equal(at.fired(), 1);
    at.clear();
    at.rest();
    assert.equal(nodeOf(at.sim, worker).ready, true);
  });
});

describe("kubelet-other-version", () => {
  it("registers with a different version, and with the configured one when cleared", () => {
    const at = faulty({ kind: "kubelet-other-version", node: worker, version: "1.34.9" });
    const node = rebootAndRest(at, worker);
    assert.match(node.kubelet.image, /:v1\.34\.9$/);
    assert.equal(at.fired(), 1);
    at.clear();
    assert.match(node.kubelet.image, /:v1\.34\.1$/);
  });

  it("starts the configured image on other nodes", () => {
    const at = faulty({ kind: "kubelet-other-version", node: worker, version: "1.34.9" });
    const image = "ghcr.io/siderolabs/kubelet:v1.34.1";
    assert.equal(startedKubeletImage(at.sim, nodeOf(at.sim, controlPlane), image), image);
  });
});

describe("kubernetes-api-away", () => {
  it("rejects all clients while controllers keep running, until it is cleared", async () => {
    const { sim, ports, settle } = startCluster();
    const clear = armFault(sim, { kind: "kubernetes-api-away" });
    await assert.rejects(settle(ports.kubernetes.nodes()), /does not answer/);
    assert.ok((sim.fired.get("kubernetes-api-away") ?? 0) > 0);
    assert.throws(() => requireApiServer(sim), ClusterError);
    clear();
    assert.equal((await settle(ports.kubernetes.nodes())).length, 5);
  });

  it("is not triggered by the simulator's own controllers", () => {
    const at = faulty({ kind: "kubernetes-api-away" });
    rebootAndRest(at, worker);
    assert.equal(at.fired(), 0);
    assert.equal(nodeOf(at.sim, worker).ready, true);
  });
});

describe("kubernetes-api-overloaded", () => {
  it("rejects every request with oneOf 1, until it is cleared", async () => {
    const { sim, ports, settle } = startCluster();
    const clear = armFault(sim, { kind: "kubernetes-api-overloaded", oneOf: 1 });
    await assert.rejects(settle(ports.kubernetes.nodes()), /Too many requests/);
    // A read is retried three times.
    assert.equal(sim.fired.get("kubernetes-api-overloaded"), 4);
    clear();
    assert.equal((await settle(ports.kubernetes.nodes())).length, 5);
  });

  // provider/adapters/kubernetes: a 429 for an eviction can also come from a PDB.
  it("looks like a blocked eviction", async () => {
    const { sim, ports, settle } = startCluster();
    const [pod] = await settle(ports.kubernetes.systemPods());
    assert.ok(pod);
    armFault(sim, { kind: "kubernetes-api-overloaded", oneOf: 1 });
    assert.equal((await settle(ports.kubernetes.evict(pod))).kind, "refused");
  });

  it("rejects a fraction of requests", () => {
    const { sim, fired } = faulty({ kind: "kubernetes-api-overloaded", oneOf: 3 });
    for (let call = 0; call < 300; call++)
      try {
        requireCapacity(sim);
      } catch {
        // Counted by the fault.
      }
    assert.ok(fired() > 50 && fired() < 150, String(fired()));
  });
});

describe("kubernetes-api-slow", () => {
  it("delays every request", async () => {
    const { sim, ports, settle, clock } = startCluster();
    const clear = armFault(sim, { kind: "kubernetes-api-slow", ms: 4_000 });
    await settle(ports.kubernetes.nodes());
    assert.ok(clock.now() >= 4_000);
    assert.equal(sim.fired.get("kubernetes-api-slow"), 1);
    clear();
    assert.equal(kubernetesDelay(sim), 0);
  });

  it("returns the configured delay", () => {
    assert.equal(kubernetesDelay(faulty({ kind: "kubernetes-api-slow", ms: 7 }).sim), 7);
  });
});

describe("patch-conflicts", () => {
  it("rejects patches of its Node until it is cleared", async () => {
    const { sim, ports, settle } = startCluster();
    const clear = armFault(sim, { kind: "patch-conflicts", node: worker });
    const patch = (name: string) =>
      settle(ports.kubernetes.patchNode(name, { unschedulable: true, annotations: {} }));
    await assert.rejects(patch(worker), /has been modified/);
    await patch("demo-worker-2");
    assert.equal(sim.fired.get("patch-conflicts"), 1);
    clear();
    await patch(worker);
    requireNoConflict(sim, worker);
    assert.equal(sim.fired.get("patch-conflicts"), 1);
  });
});

describe("pod-stuck-terminating", () => {
  it("keeps a deleted pod until it is cleared", () => {
    const at = faulty(
      { kind: "pod-stuck-terminating", node: worker },
      smallCluster({
        workloads: [{ namespace: "default", name: "web", replicas: 2, minAvailable: undefined }],
      }),
    );
    const onWorker = () =>
      podsOn(at.sim, nodeOf(at.sim, worker)).filter(
        ({ metadata }) => metadata.namespace === "default",
      );
    const [pod] = onWorker();
    assert.ok(pod);
    evictPod(at.sim, { namespace: "default", name: pod.metadata.name });
    at.rest();
    const kept = onWorker().find(({ metadata }) => metadata.uid === pod.metadata.uid);
    assert.ok(kept?.metadata.deletionTimestamp);
    assert.equal(isStuck(kept), true);
    assert.equal(isStuck(pod), false);
    assert.equal(at.fired(), 1);
    at.clear();
    at.rest();
    assert.ok(!onWorker().some(({ metadata }) => metadata.uid === pod.metadata.uid));
  });

  it("adds no finalizer on other nodes", () => {
    const at = faulty({ kind: "pod-stuck-terminating", node: worker });
    const pod = { apiVersion: "v1", kind: "Pod", metadata: { name: "a" } };
    addStuckFinalizer(at.sim, pod, "demo-worker-2");
    assert.equal(isStuck(pod), false);
  });
});
