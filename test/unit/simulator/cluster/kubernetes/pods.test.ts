import assert from "node:assert/strict";
import {
  buildPod,
  freshPodName,
  podToken,
  reconcilePods,
  reportReadiness,
  startPod,
  templateHash,
  templateOf,
  terminatePod,
  withPodReadiness,
} from "../../../../../simulator/cluster/kubernetes/pods";
import {
  isMirrorPod,
  isPodReady,
  isTerminating,
  nodeNameOf,
} from "../../../../../simulator/cluster/kubernetes/read-objects";
import { goDown } from "../../../../../simulator/cluster/sequences/shutdown";
import { armFault } from "../../../../../simulator/cluster/faults";
import type { KubernetesObject } from "../../../../../simulator/cluster/object-store";
import { createCluster } from "../../../../../simulator/cluster/create-cluster";
import { virtualClock } from "../../../../../simulator/cluster/clocks";
import { objectOf, podsOn, smallSimulated, type SmallSimulated } from "../fixtures/small-world";

function webPodOn({ sim, worker }: SmallSimulated, number: number) {
  const pod = podsOn(sim, worker(number)).find(({ metadata }) => metadata.labels?.app === "web");
  assert.ok(pod);
  return pod;
}

describe("pods", () => {
  it("get ready after the time they take to start", () => {
    const { sim, clock, worker } = smallSimulated();
    const set = objectOf(sim, "DaemonSet", "kube-proxy", "kube-system");
    const owner = set.metadata.uid ?? "";
    startPod(sim, {
      namespace: "kube-system",
      name: "new",
      labels: { "controller-revision-hash": templateHash(set) },
      owner: { apiVersion: "apps/v1", kind: "DaemonSet", name: "kube-proxy", uid: owner },
      template: {},
      node: worker(1),
    });
    const isReady = () => isPodReady(objectOf(sim, "Pod", "new", "kube-system"));
    clock.advance(sim.options.durations.podStart - 1);
    assert.equal(isReady(), false);
    clock.advance(1);
    assert.equal(isReady(), true);
  });

  it("are marked first and gone after their grace", () => {
    const at = smallSimulated();
    const { name, namespace } = webPodOn(at, 1).metadata;
    terminatePod(at.sim, webPodOn(at, 1));
    const marked = at.sim.kubernetes.get("Pod", namespace, name);
    assert.equal(marked?.metadata.deletionTimestamp, "2026-01-01T00:00:30Z");
    at.clock.advance(at.sim.options.durations.podTermination);
    assert.equal(at.sim.kubernetes.get("Pod", namespace, name), undefined);
  });

  it("that were deleted on a node that is down end when it is back", () => {
    const at = smallSimulated();
    const { name, namespace } = webPodOn(at, 1).metadata;
    goDown(at.sim, at.worker(1), "test");
    terminatePod(at.sim, webPodOn(at, 1));
    at.clock.advance(at.sim.options.durations.boot);
    assert.ok(at.sim.kubernetes.get("Pod", namespace, name));
    at.rest();
    assert.equal(at.sim.kubernetes.get("Pod", namespace, name), undefined);
  });

  it("come back with a node that was away for a short while", () => {
    const at = smallSimulated();
    const uid = webPodOn(at, 1).metadata.uid;
    goDown(at.sim, at.worker(1), "test");
    at.clock.advance(55_000);
    assert.equal(isPodReady(webPodOn(at, 1)), false);
    at.rest();
    assert.equal(webPodOn(at, 1).metadata.uid, uid);
    assert.equal(isPodReady(webPodOn(at, 1)), true);
  });

  it("move after five minutes on a node that stays away; those of DaemonSets wait", () => {
    const at = smallSimulated();
    armFault(at.sim, { kind: "node-stays-down", node: at.worker(1).name });
    goDown(at.sim, at.worker(1), "test");
    at.rest();
    const onDead = podsOn(at.sim, at.worker(1)).filter((pod) => !isTerminating(pod));
    const owners = onDead.map(({ metadata }) => metadata.ownerReferences?.[0]?.kind);
    assert.deepEqual(owners, ["DaemonSet", "DaemonSet"]);
    const ready = podsOn(at.sim, at.worker(2)).filter(isPodReady);
    assert.equal(ready.filter(({ metadata }) => metadata.labels?.app === "web").length, 3);
  });

  it("that are marked without a node go at once", () => {
    const { sim } = smallSimulated();
    const metadata = { name: "lost", namespace: "default" };
    sim.kubernetes.create({ apiVersion: "v1", kind: "Pod", metadata, spec: {} });
    terminatePod(sim, objectOf(sim, "Pod", "lost", "default"));
    reconcilePods(sim);
    assert.equal(sim.kubernetes.get("Pod", "default", "lost"), undefined);
  });

  it("are mirror pods when their kubelet says so", () => {
    const at = smallSimulated();
    const name = `kube-scheduler-${at.controlPlane(1).name}`;
    assert.equal(isMirrorPod(objectOf(at.sim, "Pod", name, "kube-system")), true);
    assert.equal(isMirrorPod(webPodOn(at, 1)), false);
  });
});

const workload = (image: string): KubernetesObject => ({
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name: "web" },
  spec: {
    template: {
      metadata: { labels: { app: "web" } },
      spec: { containers: [{ name: "web", image }] },
    },
  },
});

describe("buildPod", () => {
  const owner = { apiVersion: "apps/v1", kind: "ReplicaSet", name: "web-1", uid: "u" };
  const template = templateOf(workload("pause:1"));
  const build = (node?: { name: string; address: string }) =>
    buildPod({ namespace: "default", name: "a", labels: { hash: "1" }, owner, template, node });

  it("binds a pod to its node and its owner, pending", () => {
    const { metadata, spec, status } = build({ name: "n1", address: "10.0.0.1" });
    assert.deepEqual(metadata.labels, { app: "web", hash: "1" });
    assert.deepEqual(metadata.ownerReferences, [{ ...owner, controller: true }]);
    assert.equal((spec as { nodeName?: string }).nodeName, "n1");
    assert.match(JSON.stringify(status), /"phase":"Pending".*"hostIP":"10\.0\.0\.1"/);
  });

  it("leaves a pod without a node unbound", () => {
    const { spec, status } = build();
    assert.equal("nodeName" in (spec as object), false);
    assert.match(JSON.stringify(status), /"PodScheduled","status":"False"/);
  });
});

describe("the pod template", () => {
  it("has a hash that changes with it", () => {
    assert.equal(templateHash(workload("pause:1")), templateHash(workload("pause:1")));
    assert.notEqual(templateHash(workload("pause:1")), templateHash(workload("pause:2")));
  });

  it("gives its pods names of their own", () => {
    const { sim } = smallSimulated();
    const place = { namespace: "default", prefix: "web" };
    const names = Array.from({ length: 20 }, () => freshPodName(sim, place));
    assert.equal(new Set(names).size, 20);
    for (const name of names) assert.match(name, /^web-[a-z2-9]{5}$/);
    const [first] = sim.kubernetes.list("Pod", "default");
    assert.ok(first !== undefined);
    sim.kubernetes.create({ ...first, metadata: { name: "web-bbbbb", namespace: "default" } });
    let asked = 0;
    Object.assign(sim.random, { integer: () => (asked++ < 5 ? 0 : 1) });
    assert.equal(freshPodName(sim, place), "web-ccccc", "another one where it is taken");
  });
});

describe("the status of a pod", () => {
  const setUp = () => {
    const { sim, worker } = smallSimulated();
    const [pod] = podsOn(sim, worker(1));
    assert.ok(pod);
    return { sim, node: worker(1), pod };
  };

  it("runs when it is ready, and goes on running when it is not any more", () => {
    const { sim, node, pod } = setUp();
    assert.equal(nodeNameOf(pod), node.name);
    const sick = withPodReadiness(sim, pod, false);
    assert.match(JSON.stringify(sick.status), /"phase":"Running".*"ready":false/);
    assert.match(JSON.stringify(pod.status), /"ready":true/);
    const fresh = withPodReadiness(sim, { ...pod, status: {} }, false);
    assert.match(JSON.stringify(fresh.status), /"phase":"Pending"/);
  });

  it("is written only where it changes", () => {
    const { sim, pod } = setUp();
    const before = sim.kubernetes.resourceVersion;
    reportReadiness(sim, pod, true);
    assert.equal(sim.kubernetes.resourceVersion, before);
    reportReadiness(sim, pod, false);
    assert.equal(sim.kubernetes.resourceVersion, before + 1);
  });

  it("is terminating once it is marked", () => {
    const { pod } = setUp();
    assert.equal(isTerminating(pod), false);
    pod.metadata.deletionTimestamp = "2026-01-01T00:00:00Z";
    assert.equal(isTerminating(pod), true);
  });
});

describe("podToken", () => {
  it("names the pod and its node, and has no signature", () => {
    const [pod] = createCluster({}, virtualClock()).kubernetes.list("Pod");
    assert.ok(pod);
    const [, payload = "", signature] = podToken(pod).split(".");
    const claims = JSON.parse(Buffer.from(payload, "base64url").toString()) as object;
    const { name, namespace, uid } = pod.metadata;
    const { nodeName } = pod.spec as { nodeName: string };
    assert.deepEqual((claims as Record<string, unknown>)["kubernetes.io"], {
      namespace,
      node: { name: nodeName },
      pod: { name, uid },
      serviceaccount: { name: "default" },
    });
    assert.equal(signature, "");
  });
});
