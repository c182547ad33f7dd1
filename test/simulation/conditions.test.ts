import assert from "node:assert/strict";
import type { Properties } from "../../provider/lifecycle/engine/properties";
import { baselineAnnotation } from "../../provider/model/fallback";
import {
  installObjects,
  pauseImage,
  withBehavior,
} from "../../simulator/cluster/add-ons/install-objects";
import { installInventedOperator } from "../../simulator/cluster/add-ons/invented-operator";
import {
  applyObject,
  definitionObject,
  harmOf,
  isRunning,
  workloadObject,
} from "../../simulator/cluster/add-ons/stateful-operators";
import type { CreateClusterOptions } from "../../simulator/cluster/create-cluster";
import { armFault } from "../../simulator/cluster/faults";
import { internalsOf } from "../../simulator/cluster/internals";
import { nodeNameOf } from "../../simulator/cluster/kubernetes/read-objects";
import description from "../support/invented-add-on.json";
import { simulatedStack } from "./simulated-stack";
import { withVersions } from "../support/with-versions";

const minute = 60_000;
const worker = "demo-worker-1";
const nodeSelector = { "kubernetes.io/hostname": worker };
const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.34.1" };

function openStack(options: CreateClusterOptions = {}) {
  const checks = { isWell: true };
  const run = () => (checks.isWell ? undefined : { exitCode: 1, outcome: "it failed" });
  const stack = simulatedStack(
    { ...versions, controlPlanes: 1, workers: 2, workloads: [], ...options },
    { external: { run } },
  );
  const { sim, clock } = stack;
  const base = { ...versions, talosVersion: "1.13.4", allow: ["control-plane-downtime"] };
  const job = (request: Properties = {}) =>
    stack.job(withVersions({ ...base, lease: { waitSeconds: 600 }, ...request }));
  /** Calls `listener` whenever the cluster logs the action. */
  const on = (action: string, listener: (node: string | undefined) => unknown): void => {
    sim.listeners.add((change) => {
      if (change.kind === "log" && change.entry.action === action) listener(change.entry.node);
    });
  };
  const after = (action: string, node: string, ms: number, act: () => unknown): void => {
    on(action, (name) => name === node && clock.after(ms, () => void act()));
  };
  const deleteWorkerWhenDown = (): void => {
    after("down", worker, 5_000, () =>
      armFault(sim, { kind: "operator-removes-worker", node: worker }),
    );
  };
  const up = async (request?: Properties) => (await job(request)).code;
  const reboots = (): number => sim.log.filter(({ action }) => action === "down").length;
  return { ...stack, checks, job, up, on, after, deleteWorkerWhenDown, reboots };
}

const type = { apiVersion: "example.org/v1", kind: "Pool" };
const rule = { apiVersions: [type.apiVersion], kind: type.kind, safe: "status.isSafe" };
const pool = (name: string, isSafe: boolean) => ({
  ...type,
  metadata: { namespace: "default", name },
  status: { isSafe },
});

describe("an add-on that becomes unsafe", () => {
  const request = {
    healthChecks: [{ command: ["is-well"], timeout: "1h" }],
    addOns: [{ name: "Pools", resources: [rule] }],
    drain: { timeoutSeconds: 1_800 },
  };
  type Stack = ReturnType<typeof openStack>;
  /** What delays the first worker for 20 minutes, and what must then wait for the add-on. */
  const rows: readonly (readonly [string, (stack: Stack) => unknown, string])[] = [
    [
      "a health check fails",
      ({ checks, clock }) => {
        checks.isWell = false;
        clock.after(20 * minute, () => void (checks.isWell = true));
      },
      "evict",
    ],
    [
      "a Job runs",
      ({ sim }) => {
        const pod = { nodeSelector, restartPolicy: "Never" };
        const build = { namespace: "default", name: "build", image: pauseImage, pod };
        const job = { ...workloadObject("Deployment", build), apiVersion: "batch/v1", kind: "Job" };
        installObjects(sim, [withBehavior(job, { runSeconds: 1_200 })]);
      },
      "evict",
    ],
    [
      "the drain is slow",
      ({ sim, clock }) =>
        clock.after(20 * minute, armFault(sim, { kind: "eviction-refused", node: worker })),
      "down",
    ],
  ];
  for (const [title, delay, action] of rows)
    it(`holds up the node if that happens while ${title}`, async () => {
      const web = { namespace: "default", name: "web", replicas: 4, minAvailable: undefined };
      const stack = openStack({ workloads: [web] });
      const { sim, clock } = stack;
      installObjects(sim, [definitionObject(type.apiVersion, type.kind), pool("a", true)]);
      let safeAgainAt = Infinity;
      stack.after("uncordon", "demo-control-plane-1", 0, () => {
        delay(stack);
        safeAgainAt = clock.now() + 40 * minute;
        clock.after(10 * minute, () => applyObject(sim, pool("a", false)));
        clock.after(40 * minute, () => applyObject(sim, pool("a", true)));
      });
      const times: number[] = [];
      stack.on(action, (node) => node === worker && times.push(clock.now()));
      assert.equal(await stack.up(request), "done");
      assert.ok((times[0] ?? 0) >= safeAgainAt);
    });
});

describe("an add-on with 3,000 resources", () => {
  it("fits into the baseline, which a retry still enforces", async () => {
    const stack = openStack({ workers: 1 });
    const { sim } = stack;
    const name = (index: number): string => `pvc-${String(index).padStart(60, "0")}`;
    const pools = Array.from({ length: 3_000 }, (_, index) => pool(name(index), index > 0));
    installObjects(sim, [definitionObject(type.apiVersion, type.kind), ...pools]);
    const addOns = [{ name: "Pools", resources: [{ ...rule, toleratedAtStart: true }] }];
    const request = { addOns, drain: { waitSeconds: 1 }, timeouts: { recoverySeconds: 30 } };
    stack.after("down", "demo-control-plane-1", 0, () =>
      applyObject(sim, pool(name(2_999), false)),
    );
    assert.deepEqual(
      [await stack.up(request), await stack.up(request)],
      ["NODE_HAS_LESS", "NODE_HAS_LESS"],
    );
    applyObject(sim, pool(name(2_999), true));
    assert.equal(await stack.up(request), "done");
  });
});

describe("a worker that is deleted after its drain", () => {
  const recovering = () => {
    const stack = openStack({ workers: 4 });
    installInventedOperator(stack.sim, { recoveryMs: 200 * minute });
    stack.deleteWorkerWhenDown();
    return stack;
  };
  const drain = { waitSeconds: 600 };

  for (const [code, request] of [
    ["NODE_HAS_LESS", { drain }],
    ["NODE_HAS_LESS", { timeouts: { runSeconds: 900 } }],
    ["killed", {}],
  ] as const)
    it(`still holds up the next node after a run with ${JSON.stringify(request)} ended with ${code}`, async () => {
      const stack = recovering();
      if (code === "killed") stack.after("down", worker, 5 * minute, stack.kill);
      assert.deepEqual(
        [await stack.up(request), await stack.up({ drain })],
        [code, "NODE_HAS_LESS"],
      );
      assert.deepEqual([stack.reboots(), harmOf(stack.sim)], [2, []]);
    });

  it("is no longer waited for after the printed command", async () => {
    const stack = openStack({ workers: 3 });
    const { sim } = stack;
    const db = { namespace: "default", name: "db", image: pauseImage, pod: { nodeSelector } };
    installObjects(sim, [workloadObject("StatefulSet", db)]);
    stack.deleteWorkerWhenDown();
    const request = { timeouts: { recoverySeconds: 60 } };
    await stack.up(request);
    const { code, text } = await stack.job(request);
    assert.equal(code, "LAST_REPLICA_NOT_BACK");
    const [, name = "", key = ""] = /kubectl annotate node (\S+) (\S+)-/.exec(text) ?? [];
    const node = sim.kubernetes.get("Node", undefined, name) ?? assert.fail(text);
    assert.ok(Reflect.deleteProperty(node.metadata.annotations ?? {}, key));
    sim.kubernetes.update(node);
    assert.equal(await stack.up(request), "done");
  });

  it("costs a StatefulSet without a PDB one member at a time, with the documented permissions", async () => {
    const db = { kind: "StatefulSet", namespace: "default", name: "db", replicas: 3 } as const;
    const workloads = [{ ...db, minAvailable: undefined, readinessDelaySeconds: 300 }];
    const stack = openStack({ workers: 4, workloads });
    const { sim } = stack;
    await stack.wait(10 * minute);
    stack.deleteWorkerWhenDown();
    let fewest = 3;
    sim.listeners.add(() => {
      const pods = internalsOf(sim).store.peekAll("Pod", "default");
      const ready = pods.filter((pod) => isRunning(sim, pod));
      fewest = Math.min(fewest, ready.length);
    });
    assert.deepEqual([await stack.up(), fewest], ["done", 2]);
    assert.ok(!JSON.stringify(sim.kubernetes.list("Node")).includes(baselineAnnotation));
    const writes = sim.log
      .filter(({ action, by }) => action.startsWith("kubernetes-") && by === undefined)
      .map(({ action, detail }) => `${action.replace("kubernetes-", "")} ${detail.split(" ")[0]}`);
    assert.deepEqual([...new Set(writes)].toSorted(), [
      "create Event",
      "create Lease",
      "create Pod",
      "delete Pod",
      "update Lease",
      "update Node",
    ]);
  });
});

describe("members of a StatefulSet that share a node", () => {
  for (const [replicas, minAvailable] of [
    [2, undefined],
    [3, undefined],
    [2, 0],
  ] as const)
    it(`leave in turn after earlier drains have gathered all ${replicas}, with minAvailable ${minAvailable}`, async () => {
      const db = { kind: "StatefulSet", namespace: "default", name: "db", replicas } as const;
      const workloads = [{ ...db, minAvailable, readinessDelaySeconds: 30 }];
      const stack = openStack({ workers: 2, workloads });
      await stack.wait(10 * minute);
      let fewest: number = replicas;
      stack.sim.listeners.add(() => {
        const pods = internalsOf(stack.sim).store.peekAll("Pod", "default");
        fewest = Math.min(fewest, pods.filter((pod) => isRunning(stack.sim, pod)).length);
      });
      assert.deepEqual([await stack.up(), fewest], ["done", replicas - 1]);
    });

  it("do not wait for each other if they cannot move", async () => {
    const stack = openStack();
    const db = { namespace: "default", name: "db", image: pauseImage, replicas: 3 };
    installObjects(stack.sim, [workloadObject("StatefulSet", db)]);
    const set = stack.sim.kubernetes.get("StatefulSet", "default", "db") ?? assert.fail();
    const pods = stack.sim.kubernetes.list("Pod", "default");
    assert.equal(pods.filter((pod) => nodeNameOf(pod) === worker).length, 2);
    // Only for the pods that are created from now on.
    const pinned = workloadObject("StatefulSet", { ...db, pod: { nodeSelector } });
    applyObject(stack.sim, { ...set, spec: pinned.spec });
    assert.equal(await stack.up({ nodes: [worker] }), "done");
  });
});

describe("a repair", () => {
  const allow = ["control-plane-downtime", "downgrade"];
  for (const [title, status, more] of [
    ["a custom resource", "condition", {}],
    ["an add-on", "private", { addOns: [description] }],
  ] as const)
    for (const [repair, talosVersion] of [
      ["a new version", "1.13.9"],
      ["a rollback", "1.13.0"],
    ] as const)
      it(`by ${repair} waits for ${title} that recovers from the loss of another node`, async () => {
        const stack = openStack({ workers: 3 });
        const { sim } = stack;
        installInventedOperator(sim, { status, recoveryMs: 30 * minute, hasPdb: true });
        // The run fails at the second worker, so that a repair starts with a node that has a healthy member.
        const nodes = ["demo-control-plane-1", worker];
        assert.equal(await stack.up({ ...more, nodes }), "done");
        assert.equal(await stack.up({ ...more, drain: { waitSeconds: 60 } }), "NODE_HAS_LESS");
        assert.equal(await stack.up({ ...more, talosVersion, allow }), "done");
        assert.deepEqual(harmOf(sim), []);
      });
});
