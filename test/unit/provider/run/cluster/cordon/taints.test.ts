import assert from "node:assert/strict";
import { waitingTaint } from "../../../../../../provider/model/node";
import { PortError, type KubernetesApi } from "../../../../../../provider/ports";
import {
  observedTaints,
  removeTaints,
  taintWaitingNodes,
} from "../../../../../../provider/run/cluster/cordon/taints";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { installRook } from "../../../../../../simulator/cluster/add-ons/rook";
import { taintedNodes } from "../../../../../../simulator/invariants/conduct";
import { simulate } from "../../../../../simulation/simulate";

const [first, second, third] = ["demo-worker-1", "demo-worker-2", "demo-worker-3"];

/** A run that has cordoned the first of its workers. `intercept` may reject a request. */
async function atFirstDrain(workers = 3, rook?: Parameters<typeof installRook>[1]) {
  const { sim, start, settle } = simulate({
    sim: { controlPlanes: 1, workers, workloads: [] },
    request: { upgradeType: "os", kubernetesVersion: undefined },
  });
  if (rook !== undefined) installRook(sim, rook);
  const engine = start();
  const real = engine.ports.kubernetes;
  const api = { requests: 0, isDown: false };
  const setNodeTaint: KubernetesApi["setNodeTaint"] = async (...change) => {
    api.requests += 1;
    if (api.isDown) throw new PortError({ kind: "unreachable", message: "no response" });
    await real.setNodeTaint(...change);
  };
  const ports = { ...engine.ports, kubernetes: { ...real, setNodeTaint } };
  const run: RunState = { ...(await engine.begin()), ports };
  run.progress.nodes.startUpgrade(first);
  const warnings = () => ports.reporter.lines.filter(({ kind }) => kind === "warn");
  const tainted = () => taintedNodes(sim).filter((name) => name.includes("worker"));
  return { run, settle, api, warnings, tainted };
}

describe("taintWaitingNodes", () => {
  it("changes each waiting node twice, also with drains in parallel", async () => {
    const { run, settle, api, tainted } = await atFirstDrain();
    await settle(Promise.all([taintWaitingNodes(run), taintWaitingNodes(run)]));
    assert.deepEqual(tainted(), [second, third]);
    run.progress.nodes.startUpgrade(second);
    await settle(taintWaitingNodes(run));
    assert.deepEqual(tainted(), [third]);
    assert.equal(await settle(removeTaints(run)), true);
    assert.deepEqual([tainted(), api.requests], [[], 2 * 3]);
  });

  it("has a taint removed again that another client has restored", async () => {
    const { run, settle, tainted } = await atFirstDrain(2);
    await settle(taintWaitingNodes(run).then(() => removeTaints(run)));
    await settle(run.ports.kubernetes.setNodeTaint(second, waitingTaint, "present"));
    run.snapshot = await settle(run.observe());
    await settle(removeTaints(run, observedTaints(run)));
    assert.deepEqual(tainted(), []);
  });

  it("does nothing if it is switched off", async () => {
    const { run, settle, api } = await atFirstDrain(2);
    const request = { ...run.request, taintWaitingNodes: false };
    await settle(taintWaitingNodes({ ...run, request }));
    assert.equal(api.requests, 0);
  });

  it("gives up after one batch, warns once, and tries again before the next drain", async () => {
    const { run, settle, api, warnings, tainted } = await atFirstDrain(10);
    api.isDown = true;
    await settle(taintWaitingNodes(run).then(() => taintWaitingNodes(run)));
    assert.deepEqual([api.requests, warnings().length], [2 * 8, 1]);
    api.isDown = false;
    await settle(taintWaitingNodes(run));
    assert.equal(tainted().length, 9);
  });

  for (const [toleration, expected] of [
    [{ key: "other", operator: "Exists" }, []],
    [{ operator: "Exists", effect: "NoSchedule" }, []],
    [{ key: waitingTaint.key, operator: "Exists" }, [second]],
    [{ operator: "Exists", effect: "PreferNoSchedule" }, [second]],
  ] as const)
    it(`taints ${expected.length} nodes with OSDs that tolerate ${JSON.stringify(toleration)}`, async () => {
      const { run, settle, tainted } = await atFirstDrain(2, { tolerations: [toleration] });
      await settle(taintWaitingNodes(run));
      assert.deepEqual(tainted(), expected);
    });
});

describe("removeTaints", () => {
  it("prints the command that removes a taint that stays", async () => {
    const { run, settle, api, warnings } = await atFirstDrain(2);
    api.isDown = true;
    assert.equal(await settle(removeTaints(run, [second, first])), false);
    const command = `kubectl taint nodes ${first} ${second} ${waitingTaint.key}:PreferNoSchedule-`;
    assert.ok(warnings()[0]?.text.endsWith(command));
  });

  it("ignores a deleted node", async () => {
    const { run, settle } = await atFirstDrain(1);
    assert.equal(await settle(removeTaints(run, ["deleted"])), true);
  });
});
