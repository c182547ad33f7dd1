import assert from "node:assert/strict";
import { parseRequest } from "../../../provider/inputs/parse-request";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import type { Gate, VersionHistory } from "../../../provider/model/gate";
import type { StackUpdate } from "../../../provider/ports/stacks";
import { installInventedOperator } from "../../../simulator/cluster/add-ons/invented-operator";
import { simulationEpoch } from "../../../simulator/cluster/clocks";
import { inProcessPorts } from "../../../simulator/in-process";
import type { SimulatedStack } from "../../simulation/simulated-stack";
import { inputContext, minimalInputs } from "../../unit/provider/inputs/minimal-inputs";
import {
  base,
  type Canary,
  fileOf,
  follow,
  names,
  old,
  resourceIn,
  restore,
  talosOn,
  upgradeTo,
} from "./stored-stack";

const [bad, good] = ["1.13.4", "1.13.9"];

/**
 * Written by that package in hourly jobs on simulated clusters. Only the talosconfig and the directory were changed.
 * The expected results are that package's own.
 */
describe("data stored by the package of commit 617ebe9", () => {
  /**
   * By hour: 2, Talos 1.13.4 fails its soak. 4, it is replaced by 1.13.9. 10 to 14, an outage. 24 to 25, a brief one. 30
   * to 32, a closed maintenance window stops three jobs. 45, the last job.
   */
  describe("a canary", () => {
    const updates = JSON.parse(fileOf("commit-617ebe9/canary-updates")) as readonly StackUpdate[];
    const stored = resourceIn(fileOf("commit-617ebe9/canary"));

    /** Today's package runs the job of hour 46, and stores the state. */
    async function rewrite(): Promise<Canary & { readonly outputs: Properties }> {
      const canary = await restore("commit-617ebe9/canary", {
        versions: names.map(() => good),
        hours: 46,
      });
      const at = simulationEpoch + canary.clock.now();
      // Makes the engine call `update` although there is no diff.
      canary.state.hasFailed = true;
      assert.equal(await upgradeTo(canary, good), "done");
      const { id, inputs, outputs } = canary.state;
      const resource = { ...stored, id, inputs, outputs, modified: new Date(at).toISOString() };
      return {
        outputs,
        text: JSON.stringify({ version: 3, deployment: { resources: [resource] } }),
        updates: [{ startedAt: at, endedAt: at + 1_000, hasSucceeded: true }, ...updates],
      };
    }

    const states: readonly [string, () => Promise<Canary>][] = [
      [
        "as it was stored",
        () => Promise.resolve({ text: fileOf("commit-617ebe9/canary"), updates }),
      ],
      ["after today's package has stored it again", rewrite],
    ];
    for (const [when, open] of states)
      describe(when, () => {
        let canary: Canary;
        before(async () => {
          canary = await open();
        });

        it("keeps its soak across a brief outage and stopped jobs", async () => {
          assert.equal((await follow(canary, good, "24h")).runs, good);
        });

        it("counts the soak from the end of the long outage", async () => {
          const { runs, gate } = await follow(canary, good, "36h");
          assert.deepEqual([runs, gate.state], [old, "waiting"]);
          assert.match(gate.opensAt ?? "", /^2026-01-03T02:00:0/);
        });

        it("keeps the gate closed for the rejected version", async () => {
          const { runs, gate } = await follow(canary, bad, "1h");
          assert.deepEqual([runs, gate.state], [old, "blocked"]);
        });
      });

    it("has an empty preview", async () => {
      const canary = await restore("commit-617ebe9/canary", {
        versions: names.map(() => good),
        hours: 46,
      });
      assert.equal(await upgradeTo(canary, good), "same");
    });

    it("keeps its outages, stops and rejected versions in the outputs", async () => {
      const [before, after] = [stored, await rewrite()].map(({ outputs }) => {
        const { outages, stops, rejected } = outputs["versionHistory"] as VersionHistory;
        return { outages, stops, rejected };
      });
      assert.deepEqual(after, before);
    });
  });

  /** A custom resource did not recover after the first worker. Only that Node's baseline shows that it was healthy. */
  describe("a failed upgrade", () => {
    const versions = [bad, bad, old, old];
    const drain = { waitSeconds: 120 };

    async function open(status: "phase" | "broken"): Promise<SimulatedStack> {
      const stack = await restore("commit-617ebe9/failed", {
        versions,
        hours: 4,
        lease: "commit-617ebe9/failed-lease",
      });
      installInventedOperator(stack.sim, { status, recoveryMs: 1_000 });
      const { kubernetes } = inProcessPorts(stack.sim, { talosctlVersion: old });
      const nodes = JSON.parse(fileOf("commit-617ebe9/failed-nodes")) as readonly {
        metadata: { name: string; annotations: Record<string, string> };
      }[];
      for (const { metadata } of nodes)
        await stack.settle(kubernetes.annotateNode(metadata.name, metadata.annotations));
      await stack.wait(60_000);
      return stack;
    }

    it("fails again with the commands to roll back its hop, while the resource is unhealthy", async () => {
      const stack = await open("broken");
      const { code, text } = await stack.job({ ...base, talosVersion: bad, drain });
      assert.deepEqual([code, talosOn(stack)], ["NODE_HAS_LESS", versions]);
      assert.match(text, /pulumi config set .*1\.13\.0/);
    });

    it("finishes once the resource is healthy, and removes the annotations", async () => {
      const stack = await open("phase");
      assert.equal(await upgradeTo(stack, bad, { drain }), "done");
      assert.deepEqual(talosOn(stack), [bad, bad, bad, bad]);
      assert.doesNotMatch(JSON.stringify(stack.sim.kubernetes.list("Node")), /talos-upgrade\./);
      assert.equal(await upgradeTo(stack, bad, { drain }), "same");
    });

    it("can be repaired by another version, while the resource is unhealthy", async () => {
      const stack = await open("broken");
      await upgradeTo(stack, good, { drain });
      assert.ok(talosOn(stack).includes(good));
    });
  });

  it("keeps a cluster paused", async () => {
    const versions = names.map(() => bad);
    const stack = await restore("commit-617ebe9/paused", {
      versions,
      hours: 4,
      lease: "commit-617ebe9/paused-lease",
    });
    const { pause } = stack.state.outputs["gate"] as Gate;
    assert.equal(await upgradeTo(stack, good), "done");
    assert.deepEqual(talosOn(stack), versions);
    assert.deepEqual((stack.state.outputs["gate"] as Gate).pause, pause ?? assert.fail());
  });

  it("accepts its add-on descriptions as the argument addOns", () => {
    const addOns: unknown = JSON.parse(fileOf("commit-617ebe9/add-ons"));
    const parsed = parseRequest({ ...minimalInputs, addOns }, inputContext);
    assert.deepEqual(parsed.kind === "request" ? parsed.request.addOns : parsed, addOns);
  });
});
