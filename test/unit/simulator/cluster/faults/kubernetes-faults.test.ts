import assert from "node:assert/strict";
import { armFault } from "../../../../../simulator/cluster/faults";
import {
  demandApiServer,
  demandCapacity,
  demandNoConflict,
  isStuck,
  keepFinalizer,
  kubernetesDelay,
  refusalOfEviction,
  startedKubeletImage,
} from "../../../../../simulator/cluster/faults/kubernetes-faults";
import { evictPod } from "../../../../../simulator/cluster/kubernetes/budgets";
import { WorldError } from "../../../../../simulator/cluster/cluster-error";
import { startWorld } from "../../in-process/start-world";
import { objectOf, podsOn, smallWorld, worldError } from "../fixtures/small-world";
import { controlPlane, faulty, nodeOf, rebootAndRest, worker } from "./fixture";

describe("eviction-refused", () => {
  it("refuses what its budget would allow, until it is lifted", () => {
    const at = faulty(
      { kind: "eviction-refused", node: worker },
      smallWorld({
        workloads: [{ namespace: "default", name: "web", replicas: 2, minAvailable: undefined }],
      }),
    );
    const pod = podsOn(at.world, nodeOf(at.world, worker)).find(
      ({ metadata }) => metadata.namespace === "default",
    );
    assert.ok(pod);
    const evict = () => evictPod(at.world, { namespace: "default", name: pod.metadata.name });
    assert.throws(evict, worldError("too-many-requests"));
    assert.equal(at.fired(), 1);
    assert.equal(refusalOfEviction(at.world, "demo-worker-2"), undefined);
    at.lift();
    evict();
    at.rest();
    assert.ok(
      !podsOn(at.world, nodeOf(at.world, worker)).some(
        ({ metadata }) => metadata.uid === pod.metadata.uid,
      ),
    );
  });
});

describe("kubelet-not-ready", () => {
  it("shows on the Node and on the machine until it is lifted", () => {
    const at = faulty({ kind: "kubelet-not-ready", node: worker });
    assert.equal(at.fired(), 0);
    at.rest();
    assert.match(JSON.stringify(objectOf(at.world, "Node", worker).status), /KubeletNotReady/);
    assert.equal(nodeOf(at.world, worker).ready, false);
    assert.equal(at.fired(), 1);
    at.lift();
    at.rest();
    assert.equal(nodeOf(at.world, worker).ready, true);
  });
});

describe("kubelet-other-version", () => {
  it("registers with another version, and with the right one when it is lifted", () => {
    const at = faulty({ kind: "kubelet-other-version", node: worker, version: "1.34.9" });
    const node = rebootAndRest(at, worker);
    assert.match(node.kubelet.image, /:v1\.34\.9$/);
    assert.equal(at.fired(), 1);
    at.lift();
    assert.match(node.kubelet.image, /:v1\.34\.1$/);
  });

  it("starts what is asked for elsewhere", () => {
    const at = faulty({ kind: "kubelet-other-version", node: worker, version: "1.34.9" });
    const image = "ghcr.io/siderolabs/kubelet:v1.34.1";
    assert.equal(startedKubeletImage(at.world, nodeOf(at.world, controlPlane), image), image);
  });
});

describe("kubernetes-api-away", () => {
  it("refuses all callers while controllers go on, until it is lifted", async () => {
    const { world, ports, settle } = startWorld();
    const lift = armFault(world, { kind: "kubernetes-api-away" });
    await assert.rejects(settle(ports.kubernetes.nodes()), /does not answer/);
    assert.ok((world.fired.get("kubernetes-api-away") ?? 0) > 0);
    assert.throws(() => demandApiServer(world), WorldError);
    lift();
    assert.equal((await settle(ports.kubernetes.nodes())).length, 5);
  });

  it("does not fire by what the world does itself", () => {
    const at = faulty({ kind: "kubernetes-api-away" });
    rebootAndRest(at, worker);
    assert.equal(at.fired(), 0);
    assert.equal(nodeOf(at.world, worker).ready, true);
  });
});

describe("kubernetes-api-overloaded", () => {
  it("rejects every call when it is one of one, until it is lifted", async () => {
    const { world, ports, settle } = startWorld();
    const lift = armFault(world, { kind: "kubernetes-api-overloaded", oneOf: 1 });
    await assert.rejects(settle(ports.kubernetes.nodes()), /Too many requests/);
    // A read is tried again three times.
    assert.equal(world.fired.get("kubernetes-api-overloaded"), 4);
    lift();
    assert.equal((await settle(ports.kubernetes.nodes())).length, 5);
  });

  // provider/adapters/kubernetes: 429 to an eviction may come from a budget, too.
  it("is a refusal to an eviction", async () => {
    const { world, ports, settle } = startWorld();
    const [pod] = await settle(ports.kubernetes.systemPods());
    assert.ok(pod);
    armFault(world, { kind: "kubernetes-api-overloaded", oneOf: 1 });
    assert.equal((await settle(ports.kubernetes.evict(pod))).kind, "refused");
  });

  it("rejects some of many", () => {
    const { world, fired } = faulty({ kind: "kubernetes-api-overloaded", oneOf: 3 });
    for (let call = 0; call < 300; call++)
      try {
        demandCapacity(world);
      } catch {
        // Counted by the fault.
      }
    assert.ok(fired() > 50 && fired() < 150, String(fired()));
  });
});

describe("kubernetes-api-slow", () => {
  it("makes every call take longer", async () => {
    const { world, ports, settle, clock } = startWorld();
    const lift = armFault(world, { kind: "kubernetes-api-slow", ms: 4_000 });
    await settle(ports.kubernetes.nodes());
    assert.ok(clock.now() >= 4_000);
    assert.equal(world.fired.get("kubernetes-api-slow"), 1);
    lift();
    assert.equal(kubernetesDelay(world), 0);
  });

  it("tells its own time", () => {
    assert.equal(kubernetesDelay(faulty({ kind: "kubernetes-api-slow", ms: 7 }).world), 7);
  });
});

describe("patch-conflicts", () => {
  it("refuses patches of its Node until it is lifted", async () => {
    const { world, ports, settle } = startWorld();
    const lift = armFault(world, { kind: "patch-conflicts", node: worker });
    const patch = (name: string) =>
      settle(ports.kubernetes.patchNode(name, { unschedulable: true, annotations: {} }));
    await assert.rejects(patch(worker), /has been modified/);
    await patch("demo-worker-2");
    assert.equal(world.fired.get("patch-conflicts"), 1);
    lift();
    await patch(worker);
    demandNoConflict(world, worker);
    assert.equal(world.fired.get("patch-conflicts"), 1);
  });
});

describe("pod-stuck-terminating", () => {
  it("keeps a deleted pod until it is lifted", () => {
    const at = faulty(
      { kind: "pod-stuck-terminating", node: worker },
      smallWorld({
        workloads: [{ namespace: "default", name: "web", replicas: 2, minAvailable: undefined }],
      }),
    );
    const onWorker = () =>
      podsOn(at.world, nodeOf(at.world, worker)).filter(
        ({ metadata }) => metadata.namespace === "default",
      );
    const [pod] = onWorker();
    assert.ok(pod);
    evictPod(at.world, { namespace: "default", name: pod.metadata.name });
    at.rest();
    const kept = onWorker().find(({ metadata }) => metadata.uid === pod.metadata.uid);
    assert.ok(kept?.metadata.deletionTimestamp);
    assert.equal(isStuck(kept), true);
    assert.equal(isStuck(pod), false);
    assert.equal(at.fired(), 1);
    at.lift();
    at.rest();
    assert.ok(!onWorker().some(({ metadata }) => metadata.uid === pod.metadata.uid));
  });

  it("marks nothing on other nodes", () => {
    const at = faulty({ kind: "pod-stuck-terminating", node: worker });
    const pod = { apiVersion: "v1", kind: "Pod", metadata: { name: "a" } };
    keepFinalizer(at.world, pod, "demo-worker-2");
    assert.equal(isStuck(pod), false);
  });
});
