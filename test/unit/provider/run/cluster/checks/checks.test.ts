import assert from "node:assert/strict";
import { cordonAnnotation } from "../../../../../../provider/model/node";
import {
  checkNow,
  expectationOf,
  waitForChecks,
} from "../../../../../../provider/run/cluster/checks/checks";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { failuresOf } from "../../../../../../provider/verify/check";
import { checks, cordonsRestored, nodesReady } from "../../../../../../provider/verify/checks";
import { armFault } from "../../../../../../simulator/cluster/faults";
import type { ExternalCommand } from "../../../../../../provider/ports/external";
import { buildNode, withNode } from "../../../../../support/snapshot-builder";
import { simulate, type Simulation } from "../../../../../simulation/simulate";
import { check, failed, hook, sim } from "../../programs";
import { allowing } from "../../../../../support/request-builder";

const awaited = {
  what: "the cluster to be healthy",
  checks: [nodesReady],
  deadlineMs: 120_000,
};

describe("waitForChecks", () => {
  it("polls until the checks pass twice in a row", async () => {
    const { sim, clock, settle, start } = simulate();
    const run = await start().begin();
    const clear = armFault(sim, { kind: "kubelet-not-ready", node: "demo-worker-1" });
    clock.after(60_000, clear);
    await settle(waitForChecks(run, awaited));
    assert.ok(clock.now() >= 65_000, `passed at ${clock.now()}`);
  });

  for (const [pod, endsBy, endsAfter] of [
    ["kube-scheduler", 22_000, 20_000],
    ["my-static-pod", 30_000, 25_000],
  ] as const)
    it(`ends after ${endsAfter / 1_000} s if Talos reports ${pod} as not ready for 20 s`, async () => {
      const { clock, settle, start } = simulate();
      const run = await start().begin();
      const started = clock.now();
      const observe = async () => {
        const snapshot = await run.observe();
        if (clock.now() - started >= 20_000) return snapshot;
        const unmetConditions = [`staticPods: kube-system/${pod}-demo-control-plane-1 not ready`];
        return withNode(snapshot, "demo-control-plane-1", { machineReady: false, unmetConditions });
      };
      await settle(waitForChecks({ ...run, observe }, { ...awaited, checks }));
      const waited = clock.now() - started;
      assert.ok(waited >= endsAfter && waited <= endsBy, `ended after ${waited} ms`);
    });

  it("reports every reason at the deadline", async () => {
    const { sim, settle, start } = simulate();
    const run = await start().begin();
    armFault(sim, { kind: "kubelet-not-ready", node: "demo-worker-1" });
    armFault(sim, { kind: "kubelet-not-ready", node: "demo-worker-2" });
    await assert.rejects(
      settle(waitForChecks(run, awaited)),
      /nodes-ready: demo-worker-1 is not Ready; demo-worker-2 is not Ready[^]*Code: CHECKS_FAILED$/,
    );
  });
});

/** A run that counts its observations. */
async function begin(
  simulation = simulate(),
): Promise<{ run: RunState; observed: () => number; settle: Simulation["settle"] }> {
  const run = await simulation.start().begin();
  let observed = 0;
  const observe = (): ReturnType<RunState["observe"]> => {
    observed += 1;
    return run.observe();
  };
  return { run: { ...run, observe }, observed: () => observed, settle: simulation.settle };
}

describe("checkNow", () => {
  it("shares one observation among callers that arrive during another", async () => {
    const { run, observed, settle } = await begin();
    const calls = [1, 2, 3].map(() => checkNow(run, checks));
    const [first, second, third] = await settle(Promise.all(calls));
    assert.equal(observed(), 2);
    assert.notEqual(first, second, "a result that predates the call is not reused");
    assert.equal(second, third);
  });

  it("does not share observations between check lists or runs", async () => {
    const simulation = simulate();
    const { settle } = simulation;
    const one = await begin(simulation);
    const other = await begin(simulation);
    await settle(
      Promise.all([
        checkNow(one.run, checks),
        checkNow(one.run, [cordonsRestored]),
        checkNow(other.run, checks),
      ]),
    );
    assert.deepEqual([one.observed(), other.observed()], [2, 1]);
  });

  it("skips a node whose upgrade finishes during the observation", async () => {
    const simulation = simulate();
    const run = await simulation.start().begin();
    const [node] = run.snapshot.nodes;
    assert.ok(node);
    run.progress.nodes.startUpgrade(node.name);
    await simulation.settle(
      run.ports.kubernetes.annotateNode(node.name, { [cordonAnnotation]: "false" }),
    );
    const observe: RunState["observe"] = async () => {
      const seen = await run.observe();
      run.progress.nodes.returnToService(node.name);
      return seen;
    };
    const finishing = { ...run, observe };
    const during = await simulation.settle(checkNow(finishing, [cordonsRestored]));
    assert.deepEqual(failuresOf(during.results), []);
    const after = await simulation.settle(checkNow(finishing, [cordonsRestored]));
    assert.match(failuresOf(after.results).join(), new RegExp(node.name));
  });
});

const done = { kind: "plan", plan: { changes: [], hops: [], hazards: [], lines: [] } } as const;

describe("expectationOf", () => {
  it("expects no Kubernetes version before Kubernetes was upgraded", async () => {
    const run = await simulate().start().begin();
    assert.equal(expectationOf(run).kubernetesVersion, undefined);
    run.planned = done;
    assert.equal(expectationOf(run).kubernetesVersion, "1.35.1");
  });

  it("expects the Kubernetes version of the last hop, not the requested one", async () => {
    const run = await simulate().start().begin();
    run.progress.verification.expectKubernetes("1.34.11");
    assert.equal(expectationOf(run).kubernetesVersion, "1.34.11");
    run.planned = done;
    assert.equal(expectationOf(run).kubernetesVersion, "1.34.11");
  });

  it("tolerates a removed worker, but not a removed control-plane node", async () => {
    const run = await simulate().start().begin();
    const now = {
      ...run.snapshot,
      nodes: run.snapshot.nodes.filter(({ name }) => !name.endsWith("-1")),
    };
    const names = expectationOf(run, now).before.nodes.map(({ name }) => name);
    assert.ok(names.includes("demo-control-plane-1") && !names.includes("demo-worker-1"));
    const unreachable = {
      name: "demo-worker-1",
      address: "",
      role: undefined,
      reason: "no response",
    };
    const down = expectationOf(run, { ...now, unreadable: [unreachable] });
    assert.ok(down.before.nodes.some(({ name }) => name === "demo-worker-1"));
  });

  it("skips machines that joined since the last plan, until the next plan", async () => {
    const run = await simulate().start().begin();
    const replaced = withNode(run.snapshot, "demo-worker-2", { systemUuid: "another" });
    const joined = buildNode({ role: "worker", number: 9 });
    const now = { ...replaced, nodes: [...replaced.nodes, joined] };
    const { inFlight, before } = expectationOf(run, now);
    assert.deepEqual([...inFlight], ["demo-worker-2", "demo-worker-9"]);
    assert.ok(!before.nodes.some(({ name }) => name === "demo-worker-2"));
    run.snapshot = now;
    assert.equal(expectationOf(run, { ...now }).inFlight.size, 0);
  });

  it("skips an unreachable new machine, as well as nodes in flight", async () => {
    const run = await simulate().start().begin();
    run.progress.nodes.startUpgrade("demo-worker-1");
    const joined = { name: "demo-worker-9", address: "", role: undefined, reason: "no response" };
    const known = { name: "demo-worker-2", address: "", role: undefined, reason: "no response" };
    const { inFlight } = expectationOf(run, { ...run.snapshot, unreadable: [joined, known] });
    assert.deepEqual([...inFlight], ["demo-worker-1", "demo-worker-9"]);
  });

  it("reflects what the run has done", async () => {
    const run = await simulate({ request: { allow: allowing("generic-image:gvisor") } })
      .start()
      .begin();
    run.changes.noteBoot("demo-worker-1", { to: "1.12.11", previousBootId: "" });
    run.changes.noteBoot("demo-worker-1", { to: "1.13.0", previousBootId: "" });
    run.progress.nodes.startUpgrade("demo-worker-2");
    const expected = expectationOf(run);
    assert.equal(expected.before, run.before);
    assert.equal(expected.talosVersions.get("demo-worker-1"), "1.13.0");
    assert.ok(expected.inFlight.has("demo-worker-2"));
    assert.deepEqual(expected.droppedExtensions, ["gvisor"]);
  });
});

const minute = 60_000;

describe("the user's health checks in a run", () => {
  it("block every change until they pass twice in a row", async () => {
    const { sim: live, start } = simulate({ sim, request: { healthChecks: [check] } });
    const passesAt = live.clock.now() + 7 * minute;
    const run = () => (live.clock.now() < passesAt ? failed : undefined);
    const result = await start({ external: { run } }).run();
    assert.equal(result.kind, "done");
    const first = live.log.find(({ isMutation }) => isMutation);
    assert.ok((first?.at ?? 0) >= passesAt + 10_000, `changed at ${String(first?.at)}`);
  });

  it("stop the run between two nodes if one keeps failing, and report why", async () => {
    const { sim: live, start } = simulate({
      sim,
      request: { healthChecks: [check], rollbackOnFailure: false },
    });
    const isUpgraded = () =>
      [...live.nodes.values()].some((node) => node.running.talosVersion === "1.13.0");
    const result = await start({
      external: { run: () => (isUpgraded() ? failed : undefined) },
    }).run();
    assert.ok(result.kind === "failed");
    assert.match(
      result.error.message,
      /The run stopped before demo-\S+ went down; storage: it exited with code 1: rebalancing\.[^]*HEALTH_CHECK_CLOSED$/,
    );
    const upgraded = [...live.nodes.values()].filter(
      (node) => node.running.talosVersion === "1.13.0",
    );
    assert.equal(upgraded.length, 1);
  });

  it("each time out from their own first failure", async () => {
    // The first fails for nine minutes. The second only starts failing then.
    const { sim: live, start } = simulate({
      sim,
      request: { healthChecks: [check, { ...check, command: ["other"], timeoutMs: 5 * minute }] },
    });
    const began = live.clock.now();
    const run = ({ command: [name] }: ExternalCommand) => {
      const minutes = (live.clock.now() - began) / minute;
      const isFailing = name === "other" ? minutes >= 9 && minutes < 12 : minutes < 9;
      return isFailing ? failed : undefined;
    };
    assert.equal((await start({ external: { run } }).run()).kind, "done");
  });

  it("stop the run if one is flapping", async () => {
    const { start } = simulate({ sim, request: { healthChecks: [check] } });
    let calls = 0;
    const run = () => ((calls += 1) % 2 === 0 ? undefined : failed);
    const result = await start({ external: { run } }).run();
    assert.ok(result.kind === "failed" && result.error.code === "HEALTH_CHECK_CLOSED");
  });

  it("are interrupted by a stop request", async () => {
    const healthChecks = [{ ...check, timeoutMs: 0 }];
    const { start } = simulate({ sim, request: { healthChecks } });
    let isInterrupted = false;
    const run = ({ signal }: ExternalCommand) => {
      engine.upgrade.stopping.requestStop({ cause: "cancelled", reason: "Pulumi was interrupted" });
      isInterrupted = signal?.aborted === true;
      return { exitCode: undefined, outcome: "it was ended" };
    };
    const engine = start({ external: { run } });
    const result = await engine.run();
    assert.ok(result.kind === "failed" && result.error.code === "RUN_STOPPED");
    assert.ok(isInterrupted);
  });

  for (const [skipAfterHooks, hooks, kind] of [
    [true, ["noout"], "done"],
    [false, ["noout"], "failed"],
    [true, [], "failed"],
  ] as const)
    it(`${kind === "done" ? "are skipped" : "run"} after ${hooks.length} hooks with skipAfterHooks: ${skipAfterHooks}`, async () => {
      const { sim: live, start } = simulate({
        sim,
        request: {
          healthChecks: [{ ...check, skipAfterHooks }],
          hooks: { beforeRun: hooks.map(hook), beforeNode: [], afterNode: [], afterRun: [] },
        },
      });
      const isUpgraded = () =>
        [...live.nodes.values()].some((node) => node.running.talosVersion === "1.13.0");
      const run = ({ command: [name] }: ExternalCommand) =>
        name === check.command[0] && isUpgraded() ? failed : undefined;
      assert.equal((await start({ external: { run } }).run()).kind, kind);
    });
});
