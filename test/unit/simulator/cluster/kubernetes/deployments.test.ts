import assert from "node:assert/strict";
import { terminatePod } from "../../../../../simulator/cluster/kubernetes/pods";
import { isPodReady } from "../../../../../simulator/cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../../../../../simulator/cluster/object-store";
import { ownedBy, unlessSettled } from "../../../../../simulator/cluster/kubernetes/deployments";
import { createCluster } from "../../../../../simulator/cluster/create-cluster";
import { internalsOf } from "../../../../../simulator/cluster/internals";
import { virtualClock } from "../../../../../simulator/cluster/clocks";
import { cordon, objectOf, smallSimulated, type SmallSimulated } from "../fixtures/small-world";

function webPods({ sim }: SmallSimulated): KubernetesObject[] {
  return sim.kubernetes
    .list("Pod", "default")
    .filter(({ metadata }) => metadata.labels?.app === "web");
}

function nodesOf(pods: KubernetesObject[]): (string | undefined)[] {
  return pods.map(({ spec }) => (spec as { nodeName?: string }).nodeName);
}

function updateSpec({ sim }: SmallSimulated, change: object): void {
  const web = objectOf(sim, "Deployment", "web", "default");
  sim.kubernetes.update({ ...web, spec: { ...(web.spec as object), ...change } });
}

describe("reconcileDeployments", () => {
  it("replaces a pod that goes, on another schedulable node, after termination and start", () => {
    const at = smallSimulated();
    cordon(at.sim, at.worker(1).name);
    const victim = webPods(at).find((pod) => nodesOf([pod])[0] === at.worker(1).name);
    assert.ok(victim);
    terminatePod(at.sim, victim);
    at.clock.advance(at.sim.options.durations.podStart - 1);
    assert.equal(webPods(at).filter(isPodReady).length, 2);
    at.rest();
    const ready = webPods(at).filter(isPodReady);
    assert.equal(ready.length, 3);
    assert.equal(nodesOf(ready).filter((name) => name === at.worker(2).name).length, 2);
  });

  it("owns its pods through a ReplicaSet", () => {
    const at = smallSimulated();
    const owner = webPods(at)[0]?.metadata.ownerReferences?.[0];
    assert.equal(owner?.kind, "ReplicaSet");
    const set = objectOf(at.sim, "ReplicaSet", owner.name, "default");
    assert.equal(set.metadata.ownerReferences?.[0]?.name, "web");
    assert.deepEqual(set.status, { replicas: 3, readyReplicas: 3 });
  });

  it("leaves a pod pending while no node has room, and binds it when one has", () => {
    const at = smallSimulated();
    for (const number of [1, 2]) cordon(at.sim, at.worker(number).name);
    const [victim] = webPods(at);
    if (victim !== undefined) terminatePod(at.sim, victim);
    at.rest();
    assert.equal(nodesOf(webPods(at)).includes(undefined), true);
    cordon(at.sim, at.worker(1).name, false);
    at.rest();
    assert.equal(webPods(at).filter(isPodReady).length, 3);
  });

  it("rolls a new template with no fewer ready pods than wanted", () => {
    const at = smallSimulated();
    const template = {
      metadata: { labels: { app: "web" } },
      spec: { containers: [{ name: "web", image: "new" }] },
    };
    updateSpec(at, { template });
    let fewest = 3;
    while (at.clock.advanceToNext())
      fewest = Math.min(fewest, webPods(at).filter(isPodReady).length);
    assert.equal(fewest, 3);
    assert.equal(webPods(at).length, 3);
    assert.equal(
      webPods(at).every((pod) => JSON.stringify(pod.spec).includes('"image":"new"')),
      true,
    );
  });

  it("follows the number of replicas, both ways, and says so in its status", () => {
    const at = smallSimulated();
    for (const replicas of [5, 1]) {
      updateSpec(at, { replicas });
      at.rest();
      assert.equal(webPods(at).length, replicas);
      const status = objectOf(at.sim, "Deployment", "web", "default").status as Record<
        string,
        unknown
      >;
      assert.equal(status.readyReplicas, replicas);
    }
    const { metadata, status } = objectOf(at.sim, "Deployment", "web", "default");
    assert.equal((status as Record<string, unknown>).observedGeneration, metadata.generation);
  });
});

describe("reconcileOrphans", () => {
  it("takes away what a deleted workload owned, and nothing else", () => {
    const { sim, rest } = smallSimulated();
    const others = sim.kubernetes.list("Pod", "kube-system").length;
    sim.kubernetes.delete("Deployment", "default", "web");
    rest();
    assert.deepEqual(sim.kubernetes.list("Pod", "default"), []);
    assert.deepEqual(sim.kubernetes.list("ReplicaSet", "default"), []);
    assert.equal(sim.kubernetes.list("Pod", "kube-system").length, others);
  });

  it("takes the pods of a deleted DaemonSet too", () => {
    const { sim, rest } = smallSimulated();
    sim.kubernetes.delete("DaemonSet", "kube-system", "kube-flannel");
    rest();
    const left = sim.kubernetes
      .list("Pod")
      .filter(({ metadata }) => metadata.name.startsWith("kube-flannel"));
    assert.deepEqual(left, []);
  });
});

function pod(name: string, ...owners: string[]): KubernetesObject {
  const ownerReferences = owners.map((uid) => ({
    apiVersion: "apps/v1",
    kind: "ReplicaSet",
    name: "web",
    uid,
  }));
  return { apiVersion: "v1", kind: "Pod", metadata: { name, ownerReferences } };
}

const set = (uid: string): KubernetesObject => ({
  apiVersion: "apps/v1",
  kind: "ReplicaSet",
  metadata: { name: "web", uid },
});

describe("ownedBy", () => {
  it("gives those that name the owner, in their order, beside other owners too", () => {
    const pods = [pod("b", "1"), pod("a", "2", "1"), pod("c", "2"), pod("d")];
    const names = (uid: string): string[] =>
      ownedBy(pods, set(uid)).map(({ metadata }) => metadata.name);
    assert.deepEqual(names("1"), ["b", "a"]);
    assert.deepEqual(names("2"), ["a", "c"]);
    assert.deepEqual(names("3"), []);
  });

  it("looks at each list for itself", () => {
    assert.equal(ownedBy([pod("a", "1")], set("1")).length, 1);
    assert.equal(ownedBy([], set("1")).length, 0);
  });
});

describe("unlessSettled", () => {
  const sim = createCluster({}, virtualClock());
  const { store } = internalsOf(sim);

  it("does not repeat work that wrote nothing, until one of its objects is another", () => {
    const [object, pod] = [{}, {}];
    let looks = 0;
    const look = (seen: readonly object[]): void =>
      unlessSettled(sim, { object, seen }, () => void (looks += 1));
    look([pod]);
    look([pod]);
    assert.equal(looks, 1);
    look([pod, {}]);
    look([{}]);
    assert.equal(looks, 3);
  });

  it("works again where it wrote something", () => {
    const object = {};
    const work = (): void => {
      const metadata = { name: `written-${store.resourceVersion}`, namespace: "default" };
      store.create({ apiVersion: "v1", kind: "ConfigMap", metadata });
    };
    const before = store.resourceVersion;
    unlessSettled(sim, { object, seen: [] }, work);
    unlessSettled(sim, { object, seen: [] }, work);
    assert.equal(store.resourceVersion, before + 2);
  });
});
