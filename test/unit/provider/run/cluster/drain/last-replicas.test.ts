import assert from "node:assert/strict";
import type { KubernetesApi, Ports } from "../../../../../../provider/ports";
import {
  findLastReplicas,
  awaitOtherReplicas,
  namesOf,
} from "../../../../../../provider/run/cluster/drain/last-replicas";
import { buildRequest } from "../../../../../support/request-builder";
import { buildPodFacts } from "../../pods";
import { simulate } from "../../../../../simulation/simulate";
import type { PodFacts } from "../../../../../../provider/workloads/pod";
import { inCrashLoop, withoutNode } from "../../../../../support/pods";

type Reads = Pick<KubernetesApi, "podsOnNode" | "workload">;

/** A cluster with these pods. Every workload wants two replicas, counted as its Kubernetes controller would. */
function clusterOf(pods: readonly PodFacts[]): Reads {
  return {
    podsOnNode: (node) => Promise.resolve(pods.filter((pod) => pod.node === node)),
    workload: (kind, namespace, name) => {
      const own = pods.filter(
        ({ controller, ...pod }) =>
          pod.namespace === namespace && controller?.kind === kind && controller.name === name,
      );
      const ready = own.filter((pod) => pod.ready && (kind === "StatefulSet" || !pod.terminating));
      return Promise.resolve({ desired: 2, ready: ready.length });
    },
  };
}

function runOn(kubernetes: Reads) {
  return { ports: { kubernetes } as Ports, request: buildRequest() };
}

async function lastOn(pods: readonly PodFacts[], down: readonly string[] = []): Promise<string> {
  return namesOf(await findLastReplicas(runOn(clusterOf(pods)), "w-1", down));
}

describe("findLastReplicas", () => {
  const here = buildPodFacts({ node: "w-1" });
  const there = buildPodFacts({ node: "w-2", name: "web-2" });

  const cases: readonly (readonly [string, readonly PodFacts[], string])[] = [
    ["a workload that is ready elsewhere", [here, there], ""],
    [
      "all of whose ready replicas are here",
      [here, { ...here, name: "web-3" }],
      "ReplicaSet default/web",
    ],
    [
      "whose other replica is not ready",
      [here, { ...there, ready: false }],
      "ReplicaSet default/web",
    ],
    ["whose replica here is not ready", [{ ...here, ready: false }, there], ""],
    ["no replica of which is ready", [{ ...here, ready: false }], ""],
    [
      "a StatefulSet's only replica",
      [{ ...here, controller: { kind: "StatefulSet", name: "db" } }],
      "StatefulSet default/db",
    ],
    [
      "a Job's pod",
      [{ ...here, controller: { kind: "Job", name: "once" }, runsToCompletion: true }],
      "",
    ],
    ["a bare pod", [{ ...here, controller: undefined }], ""],
    ["a DaemonSet's pod", [{ ...here, controller: { kind: "DaemonSet", name: "d" } }], ""],
  ];
  for (const [title, pods, expected] of cases) {
    it(`${title}: ${expected === "" ? "none" : expected}`, async () => {
      assert.equal(await lastOn(pods), expected);
    });
  }

  it("reports whether a workload wants more replicas than the node has", async () => {
    const hasMore = async (pods: readonly PodFacts[]): Promise<readonly boolean[]> =>
      (await findLastReplicas(runOn(clusterOf(pods)), "w-1", [])).map((last) => last.hasMore);
    assert.deepEqual(await hasMore([here]), [true]);
    assert.deepEqual(await hasMore([here, { ...here, ready: false }]), [false]);
  });

  it("does not count replicas on other nodes in flight", async () => {
    assert.equal(await lastOn([here, there], ["w-2"]), "ReplicaSet default/web");
    assert.equal(await lastOn([here, there, { ...there, node: "w-3" }], ["w-2"]), "");
  });

  for (const kind of ["ReplicaSet", "StatefulSet"]) {
    it(`does not count a ${kind}'s terminating replica on a node in flight`, async () => {
      const controller = { kind, name: "db" };
      const leaving = { ...there, controller, terminating: true };
      const pods = [{ ...here, controller }, leaving];
      assert.equal(await lastOn(pods, ["w-2"]), `${kind} default/db`);
      const third = { ...there, controller, node: "w-3" };
      assert.equal(await lastOn([...pods, third], ["w-2"]), "");
    });
  }

  for (const [evictionStrategy, expected] of [
    ["LiveMigrate", 0],
    ["None", 1],
  ] as const)
    it(`finds ${expected} in a virtual machine with the eviction strategy ${evictionStrategy}`, async () => {
      const controller = {
        apiVersion: "kubevirt.io/v1",
        kind: "VirtualMachineInstance",
        name: "vm",
      };
      const pods = [{ ...here, controller }];
      const conditions = [{ type: "LiveMigratable", status: "True" }];
      const vm = { metadata: { name: "vm" }, spec: { evictionStrategy }, status: { conditions } };
      const reads = {
        ...clusterOf(pods),
        objects: () => Promise.resolve([vm]),
        listPods: () => Promise.resolve(pods),
      };
      assert.equal((await findLastReplicas(runOn(reads), "w-1", [])).length, expected);
    });

  it("ignores a workload that does not exist", async () => {
    const reads = { ...clusterOf([here]), workload: () => Promise.resolve(undefined) };
    assert.deepEqual(await findLastReplicas(runOn(reads), "w-1", []), []);
  });
});

describe("awaitOtherReplicas", () => {
  const node = "demo-worker-2";
  const controller = { kind: "StatefulSet", name: "db" };
  const pod = buildPodFacts({ node, name: "db-1", controller });

  /** A database has its second replica on the node. Its first becomes ready at `firstReadyAtMs`. */
  async function begin(firstReadyAtMs: number, desired = 2, other: Partial<PodFacts> = {}) {
    const simulation = simulate();
    const { clock } = simulation;
    const run = await simulation.start().begin();
    const kubernetes: KubernetesApi = {
      ...run.ports.kubernetes,
      podsIn: () =>
        Promise.resolve([
          pod,
          { ...pod, uid: "first", node: "demo-worker-1", ready: false, ...other },
        ]),
      podsOnNode: (name) => Promise.resolve(name === node ? [pod] : []),
      workload: () => Promise.resolve({ desired, ready: clock.now() < firstReadyAtMs ? 1 : 2 }),
    };
    const lastNames = async (): Promise<readonly string[]> => {
      const last = await simulation.settle(
        awaitOtherReplicas({ ...run, ports: { ...run.ports, kubernetes } }, node),
      );
      return last.map(({ name }) => name);
    };
    return { run, clock, lastNames };
  }

  it("waits for a replica elsewhere that is still starting", async () => {
    const { clock, lastNames } = await begin(60_000);
    assert.deepEqual(await lastNames(), []);
    assert.ok(clock.now() >= 60_000 && clock.now() < 70_000);
  });

  it("waits up to the verify timeout for a replica that never gets ready, once per run", async () => {
    const { run, clock, lastNames } = await begin(Infinity);
    assert.deepEqual(await lastNames(), ["db"]);
    const first = clock.now();
    assert.ok(first >= run.request.timeouts.verifyMs);
    assert.deepEqual(await lastNames(), ["db"]);
    assert.ok(clock.now() - first < 1_000);
  });

  it("does not wait if all desired replicas are on the node", async () => {
    const { clock, lastNames } = await begin(Infinity, 1);
    assert.deepEqual(await lastNames(), ["db"]);
    assert.ok(clock.now() < 1_000);
  });

  for (const [title, other, change] of [
    ["is unschedulable", { node: "", ...withoutNode }, {}],
    ["is crash-looping", { ...inCrashLoop }, {}],
    ["is on the same node", { node }, {}],
    [
      "brokenPods selects",
      { labels: { app: "big" } },
      { brokenPods: { matchLabels: { app: "big" } } },
    ],
  ] as const)
    it(`does not wait for a replica that ${title}`, async () => {
      const { run, clock, lastNames } = await begin(Infinity, 2, other);
      Object.assign(run.request, change);
      assert.deepEqual(await lastNames(), ["db"]);
      assert.ok(clock.now() < 1_000);
    });

  it("does not wait for a replica that was not ready before the run", async () => {
    const { run, clock, lastNames } = await begin(Infinity);
    run.progress.baseline = { blockingPdbs: new Set(), unreadyPods: new Set(["first"]) };
    assert.deepEqual(await lastNames(), ["db"]);
    assert.ok(clock.now() < 1_000);
  });

  it("is cancelled by a stop request", async () => {
    const { run, lastNames } = await begin(Infinity);
    run.stopping.requestStop({ cause: "cancelled", reason: "ctrl-c" });
    await assert.rejects(lastNames(), { code: "RUN_STOPPED" });
  });
});
