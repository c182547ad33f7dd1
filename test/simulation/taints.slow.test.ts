import assert from "node:assert/strict";
import { basename } from "node:path";
import { isReportName } from "../../provider/report/cluster-files";
import { readReport } from "../../provider/report/report";
import type { Request } from "../../provider/model/request";
import { installRook } from "../../simulator/cluster/add-ons/rook";
import { harmOf } from "../../simulator/cluster/add-ons/stateful-operators";
import type { CreateClusterOptions } from "../../simulator/cluster/create-cluster";
import { armFault } from "../../simulator/cluster/faults";
import type { SimulatedCluster } from "../../simulator/cluster/types";
import { taintedNodes } from "../../simulator/invariants/conduct";
import { assertDone, assertSettled } from "./assertions";
import { caseCluster } from "./cases/case-cluster";
import { evictionsPerPod, setUps } from "./evictions";
import { simulate } from "./simulate";
import { allowing } from "../support/request-builder";

function talosOnly(sim: CreateClusterOptions = {}, request: Partial<Request> = {}) {
  return simulate({
    sim: { workers: 3, ...sim },
    request: { upgradeType: "os", kubernetesVersion: undefined, ...request },
  });
}

/** Collects the number of tainted nodes whenever a node goes down. */
function watchTaints(sim: SimulatedCluster): readonly number[] {
  const counts: number[] = [];
  sim.listeners.add((change) => {
    if (change.kind === "log" && change.entry.action === "down")
      counts.push(taintedNodes(sim).length);
  });
  return counts;
}

describe("the taint of waiting nodes", () => {
  for (const [name, setUp] of Object.entries(setUps))
    it(`keeps evictions per movable pod at 1.15 or less on 3+12 nodes: ${name}`, async () => {
      const tainted = await evictionsPerPod({ seed: 1, ...setUp, taintWaitingNodes: true });
      const plain = await evictionsPerPod({ seed: 1, ...setUp, taintWaitingNodes: false });
      assert.ok(1 <= tainted && tainted <= 1.15 && tainted < plain, `${tainted} and ${plain}`);
    });

  for (const [title, options, request, expected] of [
    [
      "is set again for each hop",
      { talosVersion: "1.11.0", workers: 1, workloads: [] },
      {},
      [3, 2, 1, 0, 3, 2, 1, 0],
    ],
    [
      "is not set on a single node",
      { controlPlanes: 1, workers: 0, workloads: [] },
      { allow: allowing("control-plane-downtime") },
      [0],
    ],
    [
      "is not set on nodes that the plan leaves out",
      {},
      { nodes: ["demo-worker-1", "demo-worker-3"] },
      [1, 0],
    ],
  ] as const)
    it(title, async () => {
      const { sim, start } = talosOnly(options, request);
      const counts = watchTaints(sim);
      assertDone(await start().run());
      assert.deepEqual(counts, expected);
    });

  it("is absent during a soak", async () => {
    const { sim, start } = talosOnly({}, { soakMs: 60_000 });
    const counts = watchTaints(sim);
    const during = new Set<number>();
    const onLine = ({ text }: { text: string }) => {
      if (text.includes("soak period")) during.add(taintedNodes(sim).length);
    };
    assertDone(await start({ onLine }).run());
    assert.deepEqual([[...during], counts], [[0], [5, 4, 3, 2, 1, 0]]);
  });

  it("is removed after a failure, which the Node's Events show", async () => {
    const { sim, start } = talosOnly();
    const node = "demo-worker-1";
    armFault(sim, { kind: "boot-fallback", node });
    const counts = watchTaints(sim);
    assert.equal((await start().run()).kind, "failed");
    assert.deepEqual([counts.at(-1), taintedNodes(sim)], [2, []]);
    const events = sim.kubernetes.list("Event", "default");
    assert.deepEqual(
      events
        .filter(({ metadata }) => metadata.name.startsWith(node))
        .map((event) => event["reason"]),
      ["TalosUpgradeStarted", "TalosUpgradeFellBack"],
    );
  });

  for (const [title, request] of Object.entries({
    "has it switched off": { taintWaitingNodes: false },
    "has nothing else to do": { nodes: ["demo-control-plane-1"] },
  }))
    it(`is removed after a kill by a run that ${title}`, async () => {
      const simulation = talosOnly();
      const { sim, clock, start } = simulation;
      const killed = start();
      void killed.start();
      while (!sim.log.some(({ action, node }) => action === "cordon" && node === "demo-worker-1")) {
        await new Promise(setImmediate);
        clock.advanceToNext();
      }
      killed.ports.kill();
      assert.equal(taintedNodes(sim).length, 3);
      const { plan } = await start({}, request).plan();
      assert.ok(plan.changes.some(({ kind }) => kind === "remove-taints"));
      const counts = watchTaints(sim);
      assertDone(await start({}, request).run());
      assert.deepEqual([counts.filter(Boolean), taintedNodes(sim)], [[], []]);
      await assertSettled({ ...simulation, start: () => start({}, request) });
    });

  it("leaves a report that counts every eviction", async () => {
    const { sim, files, up } = caseCluster();
    await up({ upgradeType: "os" });
    const [, bytes] = [...files.contents].find(([path]) => isReportName(basename(path))) ?? [];
    const { evictions } = readReport(JSON.parse(new TextDecoder().decode(bytes))) ?? {};
    const evicted = sim.log.filter(({ action }) => action === "evict");
    const web = evicted.filter(({ detail }) => detail.startsWith("default/web-")).length;
    assert.equal(evictions?.total, evicted.length);
    assert.equal(
      evictions.workloads.find(({ name }) => name === "Deployment default/web")?.count,
      web,
    );
  });

  it("does not make Rook skip an OSD", async () => {
    const { sim, start } = talosOnly();
    installRook(sim);
    assertDone(await start().run());
    assert.deepEqual(harmOf(sim), []);
  });
});
