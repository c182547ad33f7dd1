import assert from "node:assert/strict";
import { defaultDrain } from "../../../../../../provider/inputs/defaults";
import type { Message } from "../../../../../../provider/errors/message";
import { render } from "../../../../../../provider/errors/render";
import type { Request } from "../../../../../../provider/model/request";
import { installInventedOperator } from "../../../../../../simulator/cluster/add-ons/invented-operator";
import {
  applyObject,
  harmOf,
} from "../../../../../../simulator/cluster/add-ons/stateful-operators";
import { armFault } from "../../../../../../simulator/cluster/faults";
import { PortError } from "../../../../../../provider/ports";
import { runUpgrade } from "../../../../../../provider/run/run";
import { simulate } from "../../../../../simulation/simulate";
import { ignoreHealthAnnotation } from "../../../../../../provider/workloads/resource-health";

const minute = 60_000;

/** An operator without a PDB, whose resource recovers for some time after a member has moved. */
function simulateOperator(recoveryMs: number, request: Partial<Request> = {}) {
  const simulation = simulate({
    sim: { controlPlanes: 3, workers: 4, workloads: [], kubernetesVersion: "1.35.1" },
    request,
  });
  const { sim } = simulation;
  installInventedOperator(sim, { status: "health", recoveryMs, replicas: 4 });
  const resource = () => sim.kubernetes.get("Store", "data", "store") ?? assert.fail("no Store");
  const run = async (): Promise<string> => {
    const result = await simulation.start().run();
    return result.kind === "failed" ? result.error.code : result.kind;
  };
  return { ...simulation, run, resource };
}

describe("a custom resource that recovers after its pods are ready", () => {
  for (const count of [1, 3])
    it(`loses one member at a time with workers.parallel ${count}`, async () => {
      const { run, sim } = simulateOperator(15 * minute, {
        workersParallel: { kind: "count", count },
      });
      assert.equal(await run(), "done");
      assert.ok(
        sim.log.some(({ action, detail }) => action === "evict" && detail.includes("store-")),
      );
      assert.deepEqual(harmOf(sim), []);
    });

  it("is still waited for after a run that stopped between the eviction and the reboot", async () => {
    const { run, start, sim } = simulateOperator(40 * minute);
    const first = start();
    sim.listeners.add((change) => {
      if (
        change.kind === "log" &&
        change.entry.action === "evict" &&
        change.entry.detail.includes("store-")
      )
        first.upgrade.stopping.requestStop({ cause: "deadline", reason: "the test stopped it" });
    });
    assert.notEqual((await first.run()).kind, "done");
    assert.equal(await run(), "done");
    assert.deepEqual(harmOf(sim), []);
  });

  for (const moment of ["down", "uncordon"])
    it(`is waited for, also by a retry, if its member's worker is deleted at "${moment}"`, async () => {
      const { run, sim, clock } = simulateOperator(90 * minute);
      const node = "demo-worker-1";
      const remove = () => armFault(sim, { kind: "operator-removes-worker", node });
      sim.listeners.add((change) => {
        if (change.kind === "log" && change.entry.action === moment && change.entry.node === node)
          clock.after(20_000, remove);
      });
      assert.equal(await run(), "NODE_HAS_LESS");
      assert.equal(sim.nodes.has(node), false);
      await run();
      assert.deepEqual(harmOf(sim), []);
    });

  for (const kind of ["not-permitted", "other"] as const)
    it(`is named once and not waited for if listing it fails with ${kind}`, async () => {
      const { start, settle } = simulateOperator(600 * minute);
      const { upgrade, ports } = start();
      const warnings: string[] = [];
      const objects: typeof ports.kubernetes.objects = (selection) =>
        selection.kind === "Store"
          ? Promise.reject(new PortError({ kind, message: "refused" }))
          : ports.kubernetes.objects(selection);
      const reporter = {
        ...ports.reporter,
        warn: (text: Message) => void warnings.push(render(text)),
      };
      const kubernetes = { ...ports.kubernetes, objects };
      const result = await settle(
        runUpgrade({ ...upgrade, ports: { ...ports, kubernetes, reporter } }),
      );
      assert.equal(result.kind, "done");
      assert.equal(warnings.filter((text) => text.includes("Store")).length, 1);
    });

  it("also stops the retry, until the user exempts it", async () => {
    const drain = { ...defaultDrain, waitMs: 12 * minute } as const;
    const { run, start, sim, resource } = simulateOperator(600 * minute, { drain });
    assert.equal(await run(), "NODE_HAS_LESS");
    const retry = await start().run();
    assert.ok(retry.kind === "failed");
    assert.equal(retry.error.code, "NODE_HAS_LESS");
    assert.match(
      retry.error.message,
      /kubectl annotate .* --namespace \S+ \S+\/ignore-health=true/,
    );
    assert.deepEqual(harmOf(sim), []);
    const annotations = { [ignoreHealthAnnotation]: "true" };
    applyObject(sim, { ...resource(), metadata: { ...resource().metadata, annotations } });
    assert.equal(await run(), "done");
  });
});
