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
import {
  cordon,
  objectOf,
  type SmallSimulated,
  smallSimulated,
  simulatedError,
} from "../fixtures/small-world";

function podsOf({ sim }: SmallSimulated, app: string): KubernetesObject[] {
  return sim.kubernetes
    .list("Pod", "default")
    .filter(({ metadata }) => metadata.labels?.app === app);
}

function nodesOf(pods: readonly KubernetesObject[]): (string | undefined)[] {
  return pods.map(({ spec }) => (spec as { nodeName?: string }).nodeName);
}

/** Evicts the only pod of a workload and lets everything happen. Gives where its successor is. */
function evictAndRest(at: SmallSimulated, app: string): (string | undefined)[] {
  const [pod] = podsOf(at, app);
  assert.ok(pod);
  evictPod(at.sim, { namespace: "default", name: pod.metadata.name });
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
      const at = smallSimulated();
      const node = at.worker(1).name;
      plantDefect(at.sim, { kind, node });
      const refused = simulatedError(code, new RegExp(message));
      assert.throws(() => evictAndRest(at, `${app}-${node}`), refused);
    });

  it("let a pod with a volume on a node, or with its selector, run nowhere else", () => {
    const at = smallSimulated();
    const node = at.worker(1).name;
    plantDefect(at.sim, { kind: "local-volume", node });
    plantDefect(at.sim, { kind: "pinned-to-node", node });
    cordon(at.sim, node);
    assert.deepEqual(evictAndRest(at, `local-data-${node}`), [undefined]);
    assert.deepEqual(evictAndRest(at, `pinned-${node}`), [undefined]);
  });

  it("fill the nodes so that an evicted pod waits until its own has room again", () => {
    const at = smallSimulated({ workers: 3 });
    plantDefect(at.sim, { kind: "no-room-elsewhere" });
    const greedy = podsOf(at, "greedy");
    const workers = [1, 2, 3].map((number) => at.worker(number).name);
    assert.deepEqual(nodesOf(greedy).toSorted(), workers);
    const [pod] = greedy;
    assert.ok(pod);
    const [home = ""] = nodesOf([pod]);
    cordon(at.sim, home);
    evictPod(at.sim, { namespace: "default", name: pod.metadata.name });
    at.rest();
    assert.deepEqual(nodesOf(podsOf(at, "greedy")).filter((node) => node !== undefined).length, 2);
    cordon(at.sim, home, false);
    at.rest();
    assert.deepEqual(nodesOf(podsOf(at, "greedy")).toSorted(), workers);
  });

  it("leave room on clusters without workers too", () => {
    const at = smallSimulated({ workers: 0 });
    plantDefect(at.sim, { kind: "no-room-elsewhere" });
    assert.equal(new Set(nodesOf(podsOf(at, "greedy"))).size, 3);
  });

  it("keep the grace that a pod asks for", () => {
    const at = smallSimulated();
    const node = at.worker(2).name;
    plantDefect(at.sim, { kind: "long-grace-period", node, seconds: 600 });
    const [pod] = podsOf(at, `slow-to-end-${node}`);
    assert.ok(pod);
    evictPod(at.sim, { namespace: "default", name: pod.metadata.name });
    const marked = at.sim.kubernetes.get("Pod", "default", pod.metadata.name);
    assert.equal(marked?.metadata.deletionGracePeriodSeconds, 600);
  });

  it("leave nothing behind when they are lifted", () => {
    const at = smallSimulated();
    const count = () => at.sim.kubernetes.list("Pod").length;
    const before = count();
    const node = at.worker(1).name;
    const clears = [
      plantDefect(at.sim, { kind: "last-replicas", node }),
      plantDefect(at.sim, { kind: "bare-pod", node }),
      plantDefect(at.sim, { kind: "local-volume", node }),
    ];
    assert.equal(count(), before + 4);
    for (const clear of clears) clear();
    assert.equal(count(), before);
    assert.deepEqual(at.sim.kubernetes.list("PersistentVolumeClaim"), []);
  });
});

describe("planted objects", () => {
  it("are there at once with all that follows from them, and go as completely", () => {
    const { sim } = smallSimulated();
    const count = () => sim.kubernetes.list("Pod").length;
    const before = count();
    const clear = plantObjects(sim, [deployment({ name: "two", replicas: 2 })]);
    assert.equal(count(), before + 2);
    clear();
    assert.equal(count(), before);
    assert.equal(sim.kubernetes.get("Deployment", "default", "two"), undefined);
    assert.deepEqual(sim.log, []);
  });

  it("are gone only once", () => {
    const { sim } = smallSimulated();
    const wanted = deployment({ name: "two" });
    plantObjects(sim, [wanted]);
    removeWithPods(sim, wanted);
    const revision = sim.etcd.revision;
    removeWithPods(sim, wanted);
    assert.equal(sim.etcd.revision, revision);
  });
});

describe("plantChange", () => {
  it("changes an object and changes it back", () => {
    const { sim, worker } = smallSimulated();
    const which = { kind: "Node", name: worker(1).name };
    const label =
      (value: string) => (object: { metadata: { labels?: Record<string, string> } }) => {
        object.metadata.labels = { ...object.metadata.labels, mark: value };
      };
    const clear = plantChange(sim, which, { make: label("made"), undo: label("undone") });
    const markOf = () => objectOf(sim, "Node", worker(1).name).metadata.labels?.mark;
    assert.equal(markOf(), "made");
    clear();
    assert.equal(markOf(), "undone");
  });

  it("leaves alone what is no longer there", () => {
    const { sim } = smallSimulated();
    const which = { kind: "ConfigMap", namespace: "default", name: "absent" };
    const fail = () => assert.fail("nothing to change");
    plantChange(sim, which, { make: fail, undo: fail })();
  });
});
