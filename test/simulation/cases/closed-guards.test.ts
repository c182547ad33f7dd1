import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import type { Defect } from "../../../simulator/cluster/defects/defect";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { armFault } from "../../../simulator/cluster/faults";
import { pastedSettings } from "../../support/paste";
import { withSettings } from "../runner/config-commands";
import { simulatedStack } from "../simulated-stack";
import { existingStack, versions, worker } from "./existing-stack";

const upgrade = { ...versions, talosVersion: "1.13.4" };

/** The next `timeouts.left` calls whose name ends like this time out. */
function stackWithTimeouts(call: string) {
  const timeouts = { left: 0 };
  const isSilent = (name: string): boolean => name.endsWith(call) && (timeouts.left -= 1) >= 0;
  const stack = simulatedStack({ ...versions, workers: 2, workloads: [] }, { isSilent });
  const machines = [...stack.sim.nodes.values()];
  const upgraded = () =>
    machines.filter(({ running }) => running.talosVersion === upgrade.talosVersion).length;
  return { ...stack, timeouts, upgraded };
}

describe("a preflight read that times out", () => {
  // prettier-ignore
  const rows: readonly [call: string, Defect, blocker: string, withoutRead: string][] = [
    [".customResources", { kind: "managed-elsewhere", by: "tuppr" }, "managed-by-tuppr", "safety-unverified"],
    ["talosInspection.volumes", { kind: "small-boot-partition", node: worker, sizeBytes: 1e8 }, "boot-partition-small", "safety-unverified"],
    ["kubernetesInspection.pods", { kind: "data-on-node", node: worker, volume: "emptyDir" }, "local-data", "safety-unverified"],
    [".capacities", { kind: "managed-elsewhere", by: "omni" }, "managed-by-omni", "safety-unverified"],
    [".pdbsOver", { kind: "budget-without-disruptions", node: worker }, "drain-blocked-by-budget", "not-rehearsed"],
  ];
  for (const [call, defect, blocker, withoutRead] of rows)
    it(`does not remove the blocker ${blocker}`, async () => {
      const stack = stackWithTimeouts(call);
      await stack.job(versions);
      injectDefect(stack.sim, defect);
      const request = { ...upgrade, drain: { surge: false } };
      stack.timeouts.left = 1;
      assert.equal((await stack.job(request)).code, blocker);
      stack.timeouts.left = Infinity;
      const { text } = await stack.job(request);
      assert.deepEqual([text.includes(`(${withoutRead})`), stack.upgraded()], [true, 0], text);
    });

  it("does not block the revert of a failed update, unless it protects the cluster", async () => {
    for (const [call, expected] of [
      [".pdbsOver", "done"],
      [".customResources", "safety-unverified"],
    ] as const) {
      const stack = stackWithTimeouts(call);
      await stack.job(versions);
      const clear = armFault(stack.sim, { kind: "boot-fallback", node: worker });
      assert.equal((await stack.job(upgrade)).code, "NODE_FELL_BACK");
      clear();
      stack.timeouts.left = Infinity;
      assert.equal((await stack.job(versions)).code, expected);
    }
  });
});

describe("a release with a known defect that a later patch fixes", () => {
  const extensions = [{ name: "iscsi-tools", version: "v0.2.0" }];
  const iscsi = { schematic: { id: "ab".repeat(32), factory: "factory.talos.dev", extensions } };
  const [bad, code] = [{ talosVersion: "1.13.8" }, "iscsi-records-unreadable"];

  for (const setting of ["talosVersion", "allow"])
    it(`is refused until the printed command for ${setting} is pasted`, async () => {
      const stack = await existingStack(iscsi);
      const refusal = await stack.up(bad);
      assert.equal(refusal.code, code);
      const value = pastedSettings(refusal.text).get(setting) ?? assert.fail(refusal.text);
      assert.equal((await stack.up(withSettings(bad, [[setting, value]]))).code, "done");
    });

  const later = { ...iscsi, talosVersion: "1.13.9" };
  // prettier-ignore
  const rows: readonly [string, CreateClusterOptions, Properties][] = [
    ["nodes that it does not affect", { schematic: { ...iscsi.schematic, extensions: [] } }, {}],
    ["a repair", iscsi, { allow: [`repair-from:${versions.talosVersion}`] }],
    ["a revert", later, { allow: ["downgrade-from:1.13.9"] }],
  ];
  for (const [title, cluster, settings] of rows)
    it(`is not refused for ${title}`, async () => {
      const stack = await existingStack(cluster, {
        talosVersion: cluster.talosVersion ?? versions.talosVersion,
      });
      assert.deepEqual(await stack.up({ ...bad, ...settings }), { code: "done", text: "" });
    });

  it("is not refused once its hop has begun", async () => {
    const stack = await existingStack(iscsi);
    stack.at("uncordon", 1, stack.kill);
    assert.equal((await stack.up({ ...bad, allow: [`overrule:${code}@1.13.8`] })).code, "killed");
    await stack.wait(3_600_000);
    assert.deepEqual(await stack.up(bad), { code: "done", text: "" });
  });
});
