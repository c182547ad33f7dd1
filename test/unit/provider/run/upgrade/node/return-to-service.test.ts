import assert from "node:assert/strict";
import { upgradeNode } from "../../../../../../provider/run/upgrade/node/upgrade-node";
import { pendingNodes } from "../../../../../../provider/run/job/progress";
import {
  installObjects,
  pauseImage,
} from "../../../../../../simulator/cluster/add-ons/install-objects";
import { workloadObject } from "../../../../../../simulator/cluster/add-ons/stateful-operators";
import { simulate } from "../../../../../simulation/simulate";
import { backup } from "../steps/perform";

const confirmationMs = 10_000;
const web = { namespace: "default", name: "web", replicas: 2, minAvailable: undefined };
const agent = { name: "agent", image: pauseImage };
const containers = [{ ...agent, readinessProbe: { initialDelaySeconds: 90 } }];

describe("a node whose DaemonSet pod is ready only after the cluster checks", () => {
  for (const [title, workers, waits] of [
    ["confirms that pod and the evicted ones in the same period", 2, false],
    ["still waits after the uncordon for pods that can run nowhere else", 1, true],
  ] as const)
    it(title, async () => {
      const { sim, clock, start, settle } = simulate({
        sim: { workers, kubernetesVersion: "1.35.1", workloads: [web] },
        request: { nodes: ["demo-worker-1"] },
      });
      installObjects(sim, [
        workloadObject("DaemonSet", {
          ...agent,
          namespace: "apps",
          replicas: 1,
          pod: { containers },
        }),
      ]);
      const run = await start().begin();
      run.progress.backup = backup;
      const [change] = pendingNodes(run, "upgrade-worker");
      assert.ok(change !== undefined);
      await settle(upgradeNode(run, change));
      const uncordon = sim.log.findLast(({ action }) => action === "uncordon");
      assert.ok(uncordon !== undefined);
      assert.equal(clock.now() - uncordon.at >= confirmationMs, waits);
    });
});
