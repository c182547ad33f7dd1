import assert from "node:assert/strict";
import { cordonAnnotation } from "../../../../../../provider/model/node";
import {
  clearFallbacks,
  restoreCordons,
} from "../../../../../../provider/run/upgrade/steps/restore";
import { fallbackAnnotation } from "../../../../../../provider/model/fallback";
import { PortError } from "../../../../../../provider/ports";
import { cordonedNodes, nodeAnnotations } from "../../../../../simulation/node-objects";
import { simulate, type Simulation } from "../../../../../simulation/simulate";
import { assertLike } from "../../../../../support/assert-like";
import { backup, perform } from "./perform";
import { allowing } from "../../../../../support/request-builder";

async function leaveCordon({ settle, start }: Simulation, node: string): Promise<void> {
  const { kubernetes } = start().ports;
  await settle(
    kubernetes.patchNode(node, {
      unschedulable: true,
      annotations: { [cordonAnnotation]: "false" },
    }),
  );
}

describe("step restore-cordons", () => {
  it("is due for an earlier run's cordon, and undoes it after the backup", async () => {
    const simulation = simulate();
    await leaveCordon(simulation, "demo-worker-1");
    const run = await simulation.start().begin();
    assert.equal(restoreCordons.isDue(run), true);
    await assert.rejects(perform(simulation, run, restoreCordons), /BACKUP_MISSING/);
    run.progress.backup = backup;
    await perform(simulation, run, restoreCordons);
    assert.deepEqual(cordonedNodes(simulation.sim), []);
  });

  it("is not due without a cordon annotation", async () => {
    assert.equal(restoreCordons.isDue(await simulate().start().begin()), false);
  });

  it("waits until unschedulable pods are ready again", async () => {
    const simulation = simulate({ sim: { controlPlanes: 1, workers: 0, workloads: [] } });
    const { sim, clock, settle } = simulation;
    await leaveCordon(simulation, "demo-control-plane-1");
    for (const pod of sim.kubernetes.list("Pod", "kube-system")) {
      if (pod.metadata.labels?.["k8s-app"] !== "kube-dns") continue;
      sim.kubernetes.delete("Pod", "kube-system", pod.metadata.name);
    }
    clock.advance(60_000);
    const run = await simulation.start().begin();
    run.progress.backup = backup;
    await perform(simulation, run, restoreCordons);
    const workload = run.ports.kubernetes.workload("Deployment", "kube-system", "coredns");
    assert.deepEqual(await settle(workload), { desired: 2, ready: 2 });
  });
});

const node = "demo-worker-1";
const runs = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };

describe("step lift-fallbacks", () => {
  it("clears a fallback named in retry-fallback with no upgrade pending, after the backup", async () => {
    const simulation = simulate({
      sim: runs,
      request: { allow: allowing(`retry-fallback:${node}`) },
    });
    const { sim, settle, start } = simulation;
    await settle(start().ports.kubernetes.annotateNode(node, { [fallbackAnnotation]: "{}" }));
    const run = await start().begin();
    assert.equal(clearFallbacks.isDue(run), true);
    await assert.rejects(perform(simulation, run, clearFallbacks), /BACKUP_MISSING/);
    run.progress.backup = backup;
    await perform(simulation, run, clearFallbacks);
    assert.equal(nodeAnnotations(sim, node)[fallbackAnnotation], undefined);
    assertLike(run.progress.notes.all, [`removed the annotations … from ${node}`]);
  });

  it("is not due for a fallback that nothing clears", async () => {
    const { settle, start } = simulate({ sim: runs });
    await settle(start().ports.kubernetes.annotateNode(node, { [fallbackAnnotation]: "{}" }));
    assert.equal(clearFallbacks.isDue(await start().begin()), false);
  });

  it("fails if the annotation cannot be removed", async () => {
    const simulation = simulate({ sim: runs });
    const { kubernetes } = simulation.start().ports;
    await simulation.settle(
      kubernetes.annotateNode(node, {
        [fallbackAnnotation]: JSON.stringify({ kind: "old-slot", image: "a/b:v1.13.0" }),
      }),
    );
    const run = await simulation.start().begin();
    run.progress.backup = backup;
    const unreachable = new PortError({ kind: "unreachable", message: "no route to it" });
    const kubernetesDown = {
      ...run.ports.kubernetes,
      annotateNode: () => Promise.reject(unreachable),
    };
    const disconnected = { ...run, ports: { ...run.ports, kubernetes: kubernetesDown } };
    await assert.rejects(
      perform(simulation, disconnected, clearFallbacks),
      /no route to it[^]*CLUSTER_CALL_FAILED/,
    );
  });
});
