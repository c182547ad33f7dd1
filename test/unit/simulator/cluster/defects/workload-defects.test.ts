import assert from "node:assert/strict";
import { plantDefect } from "../../../../../simulator/cluster/defects/plant-defect";
import {
  deployment,
  plantChange,
  plantObjects,
  removeWithPods,
} from "../../../../../simulator/cluster/defects/workload-defects";
import { evictPod } from "../../../../../simulator/cluster/kubernetes/budgets";
import type { KubernetesObject } from "../../../../../simulator/cluster/object-store";
import { cordon, objectOf, type SmallWorld, smallWorld, worldError } from "../fixtures/small-world";

function podsOf({ world }: SmallWorld, app: string): KubernetesObject[] {
  return world.kubernetes
    .list("Pod", "default")
    .filter(({ metadata }) => metadata.labels?.app === app);
}

function nodesOf(pods: readonly KubernetesObject[]): (string | undefined)[] {
  return pods.map(({ spec }) => (spec as { nodeName?: string }).nodeName);
}

/** Evicts the only pod of a workload and lets everything happen. Gives where its successor is. */
function evictAndRest(at: SmallWorld, app: string): (string | undefined)[] {
  const [pod] = podsOf(at, app);
  assert.ok(pod);
  evictPod(at.world, { namespace: "default", name: pod.metadata.name });
  at.rest();
  return nodesOf(podsOf(at, app));
}

describe("workload defects", () => {
  const guards = [
    ["budget-without-disruptions", "guarded", "too-many-requests", "disruption budget guarded-"],
    ["two-budgets", "twice-guarded", "internal", "more than one PodDisruptionBudget"],
  ] as const;
  for (const [kind, app, code, message] of guards)
    it(`${kind} refuses an eviction`, () => {
      const at = smallWorld();
      const node = at.worker(1).name;
      plantDefect(at.world, { kind, node });
      const refused = worldError(code, new RegExp(message));
      assert.throws(() => evictAndRest(at, `${app}-${node}`), refused);
    });

  it("let a pod with a volume on a node, or with its selector, run nowhere else", () => {
    const at = smallWorld();
    const node = at.worker(1).name;
    plantDefect(at.world, { kind: "local-volume", node });
    plantDefect(at.world, { kind: "pinned-to-node", node });
    cordon(at.world, node);
    assert.deepEqual(evictAndRest(at, `local-data-${node}`), [undefined]);
    assert.deepEqual(evictAndRest(at, `pinned-${node}`), [undefined]);
  });

  it("fill the nodes so that an evicted pod waits until its own has room again", () => {
    const at = smallWorld({ workers: 3 });
    plantDefect(at.world, { kind: "no-room-elsewhere" });
    const greedy = podsOf(at, "greedy");
    const workers = [1, 2, 3].map((number) => at.worker(number).name);
    assert.deepEqual(nodesOf(greedy).toSorted(), workers);
    const [pod] = greedy;
    assert.ok(pod);
    const [home = ""] = nodesOf([pod]);
    cordon(at.world, home);
    evictPod(at.world, { namespace: "default", name: pod.metadata.name });
    at.rest();
    assert.deepEqual(nodesOf(podsOf(at, "greedy")).filter((node) => node !== undefined).length, 2);
    cordon(at.world, home, false);
    at.rest();
    assert.deepEqual(nodesOf(podsOf(at, "greedy")).toSorted(), workers);
  });

  it("leave room on clusters without workers too", () => {
    const at = smallWorld({ workers: 0 });
    plantDefect(at.world, { kind: "no-room-elsewhere" });
    assert.equal(new Set(nodesOf(podsOf(at, "greedy"))).size, 3);
  });

  it("keep the grace that a pod asks for", () => {
    const at = smallWorld();
    const node = at.worker(2).name;
    plantDefect(at.world, { kind: "long-grace-period", node, seconds: 600 });
    const [pod] = podsOf(at, `slow-to-end-${node}`);
    assert.ok(pod);
    evictPod(at.world, { namespace: "default", name: pod.metadata.name });
    const marked = at.world.kubernetes.get("Pod", "default", pod.metadata.name);
    assert.equal(marked?.metadata.deletionGracePeriodSeconds, 600);
  });

  it("leave nothing behind when they are lifted", () => {
    const at = smallWorld();
    const count = () => at.world.kubernetes.list("Pod").length;
    const before = count();
    const node = at.worker(1).name;
    const lifts = [
      plantDefect(at.world, { kind: "last-replicas", node }),
      plantDefect(at.world, { kind: "bare-pod", node }),
      plantDefect(at.world, { kind: "local-volume", node }),
    ];
    assert.equal(count(), before + 4);
    for (const lift of lifts) lift();
    assert.equal(count(), before);
    assert.deepEqual(at.world.kubernetes.list("PersistentVolumeClaim"), []);
  });
});

describe("planted objects", () => {
  it("are there at once with all that follows from them, and go as completely", () => {
    const { world } = smallWorld();
    const count = () => world.kubernetes.list("Pod").length;
    const before = count();
    const lift = plantObjects(world, [deployment({ name: "two", replicas: 2 })]);
    assert.equal(count(), before + 2);
    lift();
    assert.equal(count(), before);
    assert.equal(world.kubernetes.get("Deployment", "default", "two"), undefined);
    assert.deepEqual(world.log, []);
  });

  it("are gone only once", () => {
    const { world } = smallWorld();
    const wanted = deployment({ name: "two" });
    plantObjects(world, [wanted]);
    removeWithPods(world, wanted);
    const revision = world.etcd.revision;
    removeWithPods(world, wanted);
    assert.equal(world.etcd.revision, revision);
  });
});

describe("plantChange", () => {
  it("changes an object and changes it back", () => {
    const { world, worker } = smallWorld();
    const which = { kind: "Node", name: worker(1).name };
    const label =
      (value: string) => (object: { metadata: { labels?: Record<string, string> } }) => {
        object.metadata.labels = { ...object.metadata.labels, mark: value };
      };
    const lift = plantChange(world, which, { make: label("made"), undo: label("undone") });
    const markOf = () => objectOf(world, "Node", worker(1).name).metadata.labels?.mark;
    assert.equal(markOf(), "made");
    lift();
    assert.equal(markOf(), "undone");
  });

  it("leaves alone what is no longer there", () => {
    const { world } = smallWorld();
    const which = { kind: "ConfigMap", namespace: "default", name: "absent" };
    const fail = () => assert.fail("nothing to change");
    plantChange(world, which, { make: fail, undo: fail })();
  });
});
