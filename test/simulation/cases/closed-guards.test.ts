import assert from "node:assert/strict";
import { parse, stringify } from "yaml";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import type { CreateClusterOptions } from "../../../simulator/cluster/create-cluster";
import type { Defect } from "../../../simulator/cluster/defects/defect";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { armFault } from "../../../simulator/cluster/faults";
import { pastedSettings } from "../../support/paste";
import { withSettings } from "../runner/config-commands";
import { simulatedStack } from "../simulated-stack";
import { existingStack, versions, worker } from "./existing-stack";
import { talosconfig } from "../runner/fixture";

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

describe("a cluster that responds again between the check and the update", () => {
  it("is not upgraded without its preflight checks, also with onUnreachable: warn", async () => {
    let isDown = false;
    const stack = simulatedStack(
      { ...versions, workers: 1, workloads: [] },
      {
        isSilent: (call) => isDown && /^(?:talos|kubernetes)/.test(call),
        onLine: ({ kind }) => void (isDown &&= kind !== "warn"),
      },
    );
    await stack.job(versions);
    injectDefect(stack.sim, { kind: "managed-elsewhere", by: "tuppr" });
    const request = { ...upgrade, onUnreachable: "warn" };
    isDown = true;
    assert.deepEqual([(await stack.job(request)).code, isDown], ["CLUSTER_UNREACHABLE", false]);
    assert.equal((await stack.job(request)).code, "managed-by-tuppr");
  });
});

describe("a talosconfig with two contexts", () => {
  async function openStack() {
    const { contexts } = parse(await talosconfig()) as { contexts: { demo: object } };
    const text = stringify({
      context: "demo",
      contexts: { ...contexts, other: { ...contexts.demo } },
    });
    const stack = simulatedStack({ ...versions, workers: 0, workloads: [] });
    return (request: Properties) => stack.job({ talosconfig: text, ...request });
  }

  it("refuses the first upgrade until the printed context is set", async () => {
    const job = await openStack();
    const { code, text } = await job(upgrade);
    assert.equal(code, "context-needed");
    assert.equal((await job(withSettings(upgrade, pastedSettings(text)))).code, "done");
  });

  it("needs no context to record a cluster, or once it is recorded", async () => {
    const job = await openStack();
    for (const request of [versions, upgrade]) assert.equal((await job(request)).code, "done");
  });
});

describe("a registry that lacks the image of the new etcd", () => {
  const allow = ["control-plane-downtime"];
  // prettier-ignore
  const rows: readonly [from: string, to: string, image: string][] = [
    ["1.13.0", "1.13.9", "registry.k8s.io/etcd:v3.6.12"],
    ["1.11.0", "1.11.6", "gcr.io/etcd-development/etcd:v3.6.5"],
    ["1.13.9", "1.13.14", "registry.k8s.io/etcd:v3.6.14"],
    ["1.14.2", "1.14.3", "registry.k8s.io/etcd:v3.7.2"],
    ["1.14.7", "1.14.9", "registry.k8s.io/etcd:v3.7.5"],
    ["1.14.8", "1.15.0", "registry.k8s.io/etcd:v3.7.5"],
  ];
  for (const [talosVersion, to, reference] of rows)
    it(`stops the upgrade to ${to} before a node goes down`, async () => {
      const running = { talosVersion, kubernetesVersion: "1.34.1" };
      const stack = await existingStack({ controlPlanes: 1, ...running }, running);
      const clear = armFault(stack.sim, { kind: "image-missing", reference });
      const request = { ...running, talosVersion: to, allow };
      assert.deepEqual(
        [(await stack.up(request)).code, stack.boots()],
        ["IMAGE_NOT_PULLED", [0, 0]],
      );
      clear();
      assert.equal((await stack.up(request)).code, "done");
    });

  it("stops before the next node if that has dropped the image in the meantime", async () => {
    const stack = await existingStack();
    stack.at("uncordon", 1, () => {
      const reference = "registry.k8s.io/etcd:v3.6.12";
      for (const name of stack.names.slice(0, 3))
        if (stack.node(name).running.talosVersion !== "1.13.9")
          stack.node(name).images.system.delete(reference);
      armFault(stack.sim, { kind: "image-missing", reference });
    });
    const { code } = await stack.up({ talosVersion: "1.13.9" });
    assert.deepEqual([code, stack.logged("down").length], ["IMAGE_NOT_PULLED", 1]);
  });
});
