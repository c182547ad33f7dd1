import assert from "node:assert/strict";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { assertRuns } from "../../simulation/assertions";
import { skipBecause } from "../../support/skip-because";
import { talosctlBinary } from "./wire-cluster";
import { openWireRoll, type WireRoll } from "./wire-roll";

const request = { kubernetesVersion: "1.34.3", rollbackOnFailure: true };

for (const talosVersion of ["1.12.0", "1.13.0"] as const)
  describe(`a Kubernetes patch with talosctl ${talosVersion}`, () => {
    let roll: WireRoll | undefined;

    afterEach(async () => roll?.close());

    it("is reverted on its first kubelet, and finishes once it is fixed and accepted", async function () {
      const binary = await talosctlBinary(talosVersion);
      if ("reason" in binary) skipBecause(this, binary.reason);
      const workloads = [{ namespace: "default", name: "web", replicas: 2, minAvailable: 1 }];
      const cluster = { talosVersion, kubernetesVersion: "1.34.2", workers: 2, workloads };
      roll = await openWireRoll({
        sim: cluster,
        talosctl: binary.path,
        request: { ...request, talosVersion },
      });
      const { sim } = roll.simulator;
      const nodes = [...sim.nodes.values()];
      const fix = injectDefect(sim, {
        kind: "kubelet-breaks-pods",
        app: "web",
        kubernetesVersion: "1.34.3",
        pods: "all",
      });

      const failed = await roll.up();
      assert.ok(failed.kind === "failed");
      assert.equal(failed.code, "ROLLED_BACK", failed.message);
      for (const { kubelet } of nodes) assert.match(kubelet.image, /:v1\.34\.2$/);
      const together = sim.log.filter(({ detail }) =>
        /apiserver:v1\.34\.3.*scheduler:v1\.34\.3/.test(detail),
      );
      assert.equal(together.length, 3);

      fix();
      assert.deepEqual(await roll.up({ allow: ["retry-fallback:1.34.3"] }), { kind: "done" });
      assertRuns(sim, { talosVersion, kubernetesVersion: "1.34.3" });
    });
  });
