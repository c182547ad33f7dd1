import assert from "node:assert/strict";
import { defaultDrain } from "../../../../../../provider/inputs/defaults";
import type { UpgradeError } from "../../../../../../provider/errors/upgrade-error";
import type { Fields } from "../../../../../../provider/model/fields";
import type { Request } from "../../../../../../provider/model/request";
import {
  awaitNodeConditions,
  type Moment,
  refreshNodeConditions,
  observeHookEffects,
} from "../../../../../../provider/run/cluster/conditions/node-conditions";
import { recordBaseline } from "../../../../../../provider/run/cluster/workloads/workload-baseline";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { installInventedOperator } from "../../../../../../simulator/cluster/add-ons/invented-operator";
import { armFault } from "../../../../../../simulator/cluster/faults";
import { simulate } from "../../../../../simulation/simulate";
import { buildPodFacts } from "../../pods";
import { stageConfiguration } from "../../../../../../simulator/cluster/machine-configuration/stage";
import { allowing } from "../../../../../support/request-builder";

const [controlPlane, worker] = ["demo-control-plane-2", "demo-worker-1"];
const pool = { apiVersions: ["example.org/v1"], kind: "Pool", safe: "status.isSafe" };
const command = { kind: "command", command: ["run"], timeoutMs: 1_000 } as const;
const noHooks = { beforeRun: [], beforeNode: [], afterNode: [], afterRun: [] };
const request: Partial<Request> = {
  allow: allowing("control-plane-downtime"),
  storage: "wait",
  addOns: [{ name: "Pools", resources: [pool] }],
  healthChecks: [{ ...command, description: undefined, skipAfterHooks: false }],
  drain: { ...defaultDrain, timeoutMs: 5_000, waitMs: 5_000 },
};

/** A cluster in which all conditions have passed once. */
async function begin(name: string, more: Partial<Request> = {}) {
  const simulation = simulate({
    sim: { controlPlanes: 2, workers: 3, workloads: [] },
    request: { ...request, ...more },
  });
  const { sim, settle } = simulation;
  installInventedOperator(sim);
  const state = { objects: {} as Record<string, Fields[]>, isWell: true, hasBuild: false };
  const external = { run: () => (state.isWell ? undefined : { exitCode: 1, outcome: "failed" }) };
  const engine = simulation.start({ external });
  const begun = await engine.begin();
  const { kubernetes } = begun.ports;
  const build = buildPodFacts({ controller: undefined, runsToCompletion: true });
  const run: RunState = {
    ...begun,
    request: { ...begun.request, timeouts: { ...begun.request.timeouts, verifyMs: 5_000 } },
    ports: {
      ...begun.ports,
      kubernetes: {
        ...kubernetes,
        objects: async (selection) =>
          state.objects[selection.kind] ?? kubernetes.objects(selection),
        podsOnNode: async (node) => (state.hasBuild ? [build] : kubernetes.podsOnNode(node)),
      },
    },
  };
  const node = run.snapshot.nodes.find((each) => each.name === name) ?? assert.fail();
  const subject = { run, node, conditions: {} };
  const reads = await settle(awaitNodeConditions(subject, "before"));
  await settle(recordBaseline(run, [name], { withReplicas: true, reads }));
  const outcome = (work: Promise<unknown>): Promise<string> =>
    settle(work).then(
      () => "passed",
      (error: UpgradeError) => error.code,
    );
  const at = (moment: Moment) => outcome(awaitNodeConditions(subject, moment));
  const refresh = () => outcome(refreshNodeConditions(subject, "cordoned"));
  const endHooks = () => settle(observeHookEffects(subject));
  return { ...simulation, endHooks, state, run, at, refresh, lines: engine.ports.reporter.lines };
}

type Cluster = Awaited<ReturnType<typeof begin>>;

const faults = {
  storage: ({ state }) => (state.objects["CustomResourceDefinition"] = [{}]),
  work: ({ state }) => (state.hasBuild = true),
  addOn: ({ state }) =>
    (state.objects["Pool"] = [{ metadata: { name: "a" }, status: { isSafe: false } }]),
  resource: ({ state }) => {
    const status = { conditions: [{ type: "Ready", status: "False" }] };
    state.objects["Store"] = [{ metadata: { namespace: "data", name: "store" }, status }];
  },
  check: ({ state }) => (state.isWell = false),
  node: ({ sim }) => armFault(sim, { kind: "kubelet-not-ready", node: "demo-worker-2" }),
  staged: ({ sim }) => stageConfiguration(sim, worker, ["machine", "env", "KEY"], "value"),
  gate: ({ run }) => {
    const checkBeforeNode = async () =>
      run.stopping.requestStop({ cause: "gate-closed", reason: "" });
    Object.assign(run, { gate: { ...run.gate, checkBeforeNode } });
  },
  // Two healthy members cannot lose one.
  etcd: ({ run }) => Object.assign(run.request, { allow: [] }),
} satisfies Record<string, (cluster: Cluster) => unknown>;

describe("awaitNodeConditions", () => {
  /** Whether the fault stops the node before the cordon, after it, after a hook, after the drain, and if that has displaced a pod. */
  const rows = [
    ["storage", worker, "STORAGE_NOT_READY", "yes yes no yes no"],
    ["work", worker, "DRAIN_REFUSED", "yes yes yes no no"],
    ["addOn", worker, "APPLICATION_NOT_READY", "yes yes no yes no"],
    ["resource", worker, "APPLICATION_NOT_READY", "yes yes no no no"],
    ["check", worker, "HEALTH_CHECK_CLOSED", "yes yes no no no"],
    ["node", worker, "CHECKS_FAILED", "yes yes yes yes yes"],
    ["etcd", controlPlane, "QUORUM_AT_RISK", "yes yes yes yes yes"],
    ["staged", worker, "STAGED_CONFIGURATION_CHANGED", "yes yes yes yes yes"],
  ] as const;
  for (const [fault, node, code, stops] of rows)
    it(`${fault}: ${code} at these moments: ${stops}`, async () => {
      const cluster = await begin(node);
      const { run, at } = cluster;
      faults[fault](cluster);
      const setHooks = (beforeNode: Request["hooks"]["beforeNode"]) =>
        Object.assign(run.request, { hooks: { ...noHooks, beforeNode } });
      const webhook = { kind: "webhook", url: "https://example.org" } as const;
      setHooks([webhook, command]);
      await cluster.endHooks();
      const [afterHook, before] = [await at("cordoned"), await at("before")];
      setHooks([webhook]);
      await cluster.endHooks();
      const outcomes = [before, await at("cordoned"), afterHook, await at("drained")];
      run.progress.workloadBaselines.set(node, {
        ready: { "StatefulSet data/store": 4 },
        resources: {},
      });
      outcomes.push(await at("drained"));
      assert.equal(outcomes.join(" "), stops.replaceAll("yes", code).replaceAll("no", "passed"));
    });

  for (const [fault, node, code] of rows)
    it(`${fault}: ${code} if that begins long after a hook`, async () => {
      const cluster = await begin(node, { hooks: { ...noHooks, beforeNode: [command] } });
      await cluster.endHooks();
      await cluster.settle(cluster.run.ports.clock.sleep(600_000));
      faults[fault](cluster);
      assert.equal(await cluster.refresh(), code);
    });

  for (const moment of ["before", "cordoned", "drained"] as const)
    it(`reads the gate at the moment "${moment}"`, async () => {
      const cluster = await begin(worker);
      faults.gate(cluster);
      assert.equal(await cluster.at(moment), "RUN_STOPPED");
    });

  it("sees a Node that is not Ready although its watch does not", async () => {
    const { start, settle } = simulate({ sim: { workloads: [] } });
    const engine = start();
    const run = await engine.begin();
    const { kubernetes } = engine.ports;
    const { nodes } = kubernetes;
    kubernetes.nodes = async (name, source) =>
      (await nodes(name)).map((each) => ({
        ...each,
        ready: source === "watch" || each.name !== "demo-worker-2",
      }));
    const node = run.snapshot.nodes.find(({ name }) => name === worker) ?? assert.fail();
    await assert.rejects(settle(awaitNodeConditions({ run, node, conditions: {} }, "drained")), {
      code: "CHECKS_FAILED",
    });
  });

  it("reads etcd only for a control-plane node, and no storage if that is off", async () => {
    const cluster = await begin(worker, { storage: "off", healthChecks: [] });
    const { run, clock } = cluster;
    faults.storage(cluster);
    run.progress.health.invalidate();
    const started = clock.now();
    assert.deepEqual(
      [await cluster.at("before"), await cluster.at("drained")],
      ["passed", "passed"],
    );
    assert.ok(clock.now() - started < 2_000);
  });

  it("ends at a stop request, and names the node", async () => {
    const { run, settle } = await begin(worker);
    run.stopping.requestStop({ cause: "cancelled", reason: "the user cancelled it" });
    const node = run.snapshot.nodes.find(({ name }) => name === worker) ?? assert.fail();
    const waiting = settle(awaitNodeConditions({ run, node, conditions: {} }, "drained"));
    await assert.rejects(waiting, /before demo-worker-1 went down[^]*Code: RUN_STOPPED$/);
  });

  it("warns once of a storage risk that it does not wait for", async () => {
    const cluster = await begin(worker, { storage: "warn" });
    const warnings = () => cluster.lines.filter(({ kind }) => kind === "warn").length;
    faults.storage(cluster);
    assert.deepEqual([await cluster.at("before"), warnings()], ["passed", 1]);
    assert.deepEqual([await cluster.at("drained"), warnings()], ["passed", 1]);
  });
});

describe("refreshNodeConditions", () => {
  it("reads the conditions again only if they passed long ago", async () => {
    const cluster = await begin(worker);
    faults.check(cluster);
    assert.equal(await cluster.refresh(), "passed");
    await cluster.settle(cluster.run.ports.clock.sleep(31_000));
    assert.equal(await cluster.refresh(), "HEALTH_CHECK_CLOSED");
  });
});
