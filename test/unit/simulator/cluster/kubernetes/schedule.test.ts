import assert from "node:assert/strict";
import { plantDefect } from "../../../../../simulator/cluster/defects/plant-defect";
import { deployment, localVolume } from "../../../../../simulator/cluster/defects/workload-defects";
import { internalsOf } from "../../../../../simulator/cluster/internals";
import {
  allocatableOf,
  chooseNode,
  claimsOf,
  hasRoom,
  type LabelSelector,
  matchesSelector,
  nodesOfVolume,
  quantityOf,
  reachesVolumes,
  requestedByNode,
  requestsOf,
  toleratesCordon,
} from "../../../../../simulator/cluster/kubernetes/schedule";
import { cordon, objectOf, podsOn, smallSimulated } from "../fixtures/small-world";

describe("chooseNode", () => {
  it("takes the node with the fewest pods of the workload, the first among equals", () => {
    const { sim, worker } = smallSimulated();
    const web = objectOf(sim, "Deployment", "web", "default");
    assert.equal(chooseNode(sim, web, []), worker(1));
    const onFirst = podsOn(sim, worker(1)).slice(0, 1);
    assert.equal(chooseNode(sim, web, onFirst), worker(2));
  });

  it("follows node selectors", () => {
    const { sim, worker } = smallSimulated();
    const onSecond = { nodeSelector: { "kubernetes.io/hostname": worker(2).name } };
    assert.equal(chooseNode(sim, deployment({ name: "a", pod: onSecond }), []), worker(2));
    const nowhere = { nodeSelector: { disk: "ssd" } };
    assert.equal(chooseNode(sim, deployment({ name: "a", pod: nowhere }), []), undefined);
  });

  it("looks for room for what a workload asks for", () => {
    const { sim, worker } = smallSimulated();
    const asking = (cpu: string) => deployment({ name: "a", requests: { cpu } });
    assert.equal(chooseNode(sim, asking("3"), []), worker(1));
    assert.equal(chooseNode(sim, asking("4"), []), undefined);
    plantDefect(sim, { kind: "no-room-elsewhere" });
    assert.equal(chooseNode(sim, asking("3"), []), undefined);
    assert.equal(chooseNode(sim, asking("500m"), []), worker(1));
  });

  it("takes a cordoned node only for what tolerates the cordon", () => {
    const { sim, worker } = smallSimulated();
    cordon(sim, worker(1).name);
    assert.equal(chooseNode(sim, deployment({ name: "a" }), []), worker(2));
    const pod = { tolerations: [{ key: "node.kubernetes.io/unschedulable", operator: "Exists" }] };
    assert.equal(chooseNode(sim, deployment({ name: "a", pod }), []), worker(1));
  });

  it("keeps workloads off control planes unless they tolerate it or there are no workers", () => {
    const { sim, worker } = smallSimulated();
    for (const number of [1, 2]) cordon(sim, worker(number).name);
    const web = objectOf(sim, "Deployment", "web", "default");
    assert.equal(chooseNode(sim, web, []), undefined);
    const dns = objectOf(sim, "Deployment", "coredns", "kube-system");
    assert.equal(chooseNode(sim, dns, [])?.role, "controlplane");
    const alone = smallSimulated({ workers: 0 });
    const own = objectOf(alone.sim, "Deployment", "web", "default");
    assert.equal(chooseNode(alone.sim, own, [])?.role, "controlplane");
  });
});

const mebibyte = 2 ** 20;

describe("room", () => {
  it("is what a node gives less what its pods ask for", () => {
    const { sim, controlPlane, worker } = smallSimulated();
    const node = objectOf(sim, "Node", worker(1).name);
    // 8 GiB less 384 and 100 MiB.
    const memoryBytes = (8192 - 484) * mebibyte;
    assert.deepEqual(allocatableOf(node), { cpuMillis: 3950, memoryBytes });
    const requested = requestedByNode(sim);
    for (const { name } of sim.nodes.values()) {
      const pods = podsOn(sim, worker(1).name === name ? worker(1) : controlPlane(1));
      assert.ok(pods.length > 0);
      assert.ok((requested.get(name)?.cpuMillis ?? 0) >= 100, name);
    }
    // Static pods 260m and flannel 100m (v1.13.0 …/controllers/k8s: control_plane_static_pod.go, k8stemplates).
    const least = requested.get(controlPlane(3).name)?.cpuMillis ?? 0;
    assert.ok(least === 360 || least === 460, String(least));
  });

  it("adds the requests of all containers", () => {
    const requests = { cpu: "100m", memory: "10Mi" };
    const container = { name: "c", image: "i", resources: { requests } };
    const spec = { containers: [container, container, { name: "d", image: "i" }] };
    assert.deepEqual(requestsOf(spec), { cpuMillis: 200, memoryBytes: 20 * mebibyte });
    assert.deepEqual(requestsOf(undefined), { cpuMillis: 0, memoryBytes: 0 });
  });

  it("ends with CPU or memory, whichever ends first", () => {
    const all = { cpuMillis: 1000, memoryBytes: 100 };
    const part = { cpuMillis: 600, memoryBytes: 10 };
    assert.equal(hasRoom(all, undefined, part), true);
    assert.equal(hasRoom(all, part, part), false);
    assert.equal(hasRoom(all, part, { cpuMillis: 400, memoryBytes: 90 }), true);
    assert.equal(hasRoom(all, part, { cpuMillis: 0, memoryBytes: 91 }), false);
  });
});

describe("quantityOf", () => {
  it("reads what the world writes", () => {
    const read = ["4", "3950m", "70Mi", "8388608Ki", "2Gi"].map(quantityOf);
    assert.deepEqual(read, [4, 3.95, 70 * 2 ** 20, 2 ** 33, 2 ** 31]);
  });

  it("takes anything else for nothing", () => {
    for (const text of [undefined, "", "much", "1.5", "1T"]) assert.equal(quantityOf(text), 0);
  });
});

describe("volumes and nodes", () => {
  it("knows from where a volume can be reached", () => {
    const [volume] = localVolume("data", "w-1");
    assert.ok(volume);
    assert.deepEqual(nodesOfVolume(volume), ["w-1"]);
    assert.equal(nodesOfVolume({ ...volume, spec: {} }), undefined);
  });

  it("lets a claim that is bound to a local volume only be used there", () => {
    const { sim } = smallSimulated();
    for (const object of localVolume("data", "demo-worker-1"))
      internalsOf(sim).store.create(object);
    const reaches = (names: readonly string[], node: string) =>
      reachesVolumes(sim, { namespace: "default", names }, node);
    assert.equal(reaches(["data"], "demo-worker-1"), true);
    assert.equal(reaches(["data"], "demo-worker-2"), false);
    assert.equal(reaches(["unbound"], "demo-worker-2"), true);
    assert.equal(reaches([], "demo-worker-2"), true);
  });

  it("finds the claims of a pod", () => {
    const volumes = [
      { name: "a", persistentVolumeClaim: { claimName: "a-claim" } },
      { name: "b", emptyDir: {} },
    ];
    assert.deepEqual(claimsOf({ volumes }), ["a-claim"]);
    assert.deepEqual(claimsOf(undefined), []);
  });
});

describe("matchesSelector", () => {
  const labels = { app: "web", tier: "front" };
  const expression = (key: string, operator: string, ...values: string[]): LabelSelector => ({
    matchExpressions: [{ key, operator, values }],
  });
  const cases: [string, LabelSelector, boolean][] = [
    ["nothing asked", {}, true],
    ["every label", { matchLabels: { app: "web", tier: "front" } }, true],
    ["one other value", { matchLabels: { app: "web", tier: "back" } }, false],
    ["In", expression("app", "In", "api", "web"), true],
    ["not In", expression("app", "In", "api"), false],
    ["NotIn", expression("app", "NotIn", "web"), false],
    ["NotIn of a label that is not there", expression("zone", "NotIn", "a"), true],
    ["Exists", expression("tier", "Exists"), true],
    ["DoesNotExist", expression("tier", "DoesNotExist"), false],
    ["an operator that is none", expression("tier", "Gt", "1"), false],
  ];
  for (const [what, selector, expected] of cases)
    it(`${what}: ${String(expected)}`, () => {
      assert.equal(matchesSelector(selector, labels), expected);
    });
});

const key = "node.kubernetes.io/unschedulable";

describe("toleratesCordon", () => {
  const cases: readonly (readonly [object, boolean])[] = [
    [{ operator: "Exists" }, true],
    [{ operator: "Exists", effect: "NoSchedule" }, true],
    [{ key, operator: "Exists" }, true],
    [{ key, effect: "NoSchedule" }, true],
    [{ operator: "Exists", effect: "NoExecute" }, false],
    [{ key: "node-role.kubernetes.io/control-plane", operator: "Exists" }, false],
    [{ key, value: "another" }, false],
  ];
  for (const [toleration, expected] of cases)
    it(`${expected ? "holds" : "does not hold"} for ${JSON.stringify(toleration)}`, () =>
      assert.equal(toleratesCordon([toleration]), expected));

  it("does not hold without tolerations", () => assert.equal(toleratesCordon([]), false));
});
