import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import {
  createLifecycle,
  type Lifecycle,
} from "../../../../provider/lifecycle/engine/create-lifecycle";
import { readStoredState } from "../../../../provider/lifecycle/engine/stored-state";
import { projectRoot } from "../../../../scripts/project-root";
import { fakeEnvironment, type FakeEnvironment } from "./support/fake-dependencies";

const directory = join(projectRoot(), "test/unit/provider/lifecycle/golden");
const shapes = readdirSync(directory).sort();

/** The outputs of each earlier version, oldest first. A newer version must read them all. */
for (const shape of shapes) {
  describe(`the state in ${shape}`, () => {
    let sim: FakeEnvironment;
    let lifecycle: Lifecycle;
    let olds: Record<string, unknown>;
    let written: Record<string, unknown>;

    beforeEach(async () => {
      sim = await fakeEnvironment();
      lifecycle = createLifecycle(sim.dependencies);
      const text = readFileSync(join(directory, shape), "utf8");
      written = JSON.parse(text) as Record<string, unknown>;
      const requested = { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" };
      olds = { ...sim.inputs, ...written, requested };
    });

    afterEach(() => {
      assert.equal(sim.calls.ran, 0);
      sim.remove();
    });

    it("is read completely", () => {
      const { clusterUid, nodes, plan, lastUpgrade, talosctl, fallbacks } =
        readStoredState(written);
      assert.deepEqual(
        { clusterUid, nodes, plan, lastUpgrade, talosctl, fallbacks },
        {
          clusterUid: written["clusterUid"],
          nodes: written["nodes"],
          plan: [],
          lastUpgrade: written["lastUpgrade"],
          talosctl: written["talosctl"],
          fallbacks: written["fallbacks"] ?? [],
        },
      );
    });

    it("has no diff if nothing is pending", async () => {
      assert.deepEqual(await lifecycle.diff("id", olds, sim.inputs), { changes: false });
      assert.deepEqual(
        await lifecycle.diff("id", olds, { ...sim.inputs, talosVersion: "1.13.0" }),
        {
          changes: true,
        },
      );
    });

    it("keeps its last run and its talosctl through check, refresh and update", async () => {
      const { failures } = await lifecycle.check(olds, sim.inputs);
      assert.deepEqual(failures, []);
      const { props } = await lifecycle.read("id", olds);
      const { outs } = await lifecycle.update("id", olds, sim.inputs);
      for (const after of [props, outs]) {
        assert.deepEqual(after["lastUpgrade"], written["lastUpgrade"]);
        assert.deepEqual(after["talosctl"], written["talosctl"]);
        assert.equal(after["schemaVersion"], 1);
      }
    });

    it("can be deleted", async () => {
      await lifecycle.delete("id", olds);
    });
  });
}

describe("golden states", () => {
  it("are all there", () => {
    assert.deepEqual(shapes, [
      "1-first.json",
      "2-durations.json",
      "3-fallbacks.json",
      "4-proof.json",
      "5-places.json",
    ]);
  });
});
