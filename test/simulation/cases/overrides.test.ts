import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { projectRoot } from "../../../scripts/project-root";
import { armFault } from "../../../simulator/cluster/faults";
import { internalsOf } from "../../../simulator/cluster/internals";
import { rollbackCommandsIn, withConfigCommands } from "../runner/config-commands";
import { type CaseCluster, caseCluster } from "./case-cluster";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";

const [w1, w2, w3] = ["demo-worker-1", "demo-worker-2", "demo-worker-3"];
const allow = ["control-plane-downtime"];

function smallCluster(talosVersion: string, workers = 2): CaseCluster {
  return caseCluster({
    controlPlanes: 1,
    workers,
    workloads: [],
    talosVersion,
    kubernetesVersion: "1.35.1",
  });
}

/** Upgrades, checks that nothing is pending afterwards, and returns each node's Talos version. */
async function settle({ sim, up, preview }: CaseCluster, request: Properties): Promise<string> {
  assert.deepEqual(await up(request), { kind: "done", touched: true });
  assert.equal(await preview(request), "");
  return [...sim.nodes.values()].map(({ running }) => running.talosVersion).join(" ");
}

/** The stack files in a section of the manual, as arguments for the simulated cluster. */
function recipe(path: string, heading: string): readonly Properties[] {
  const page = readFileSync(join(projectRoot(), path), "utf8");
  const section = page.split(/^#+ /m).find((text) => text.startsWith(heading)) ?? "";
  return [...section.matchAll(/```yaml\n([^`]*)```/g)].map(([, text = ""]) => {
    const { config } = parse(text.replaceAll("worker-1", w1)) as { config: Properties };
    return { ...config, allow: [...allow, ...((config["allow"] ?? []) as string[])] };
  });
}

describe("the documented recipes", () => {
  it("upgrade a canary, then the others, then roll one node back", async () => {
    const cluster = smallCluster("1.13.0");
    const states: string[] = [];
    for (const request of [
      ...recipe("docs/recipes.md", "Try a version"),
      ...recipe("docs/troubleshooting.md", "Roll back one node"),
    ])
      states.push(await settle(cluster, request));
    assert.deepEqual(states, [
      "1.13.0 1.13.9 1.13.0",
      "1.13.9 1.13.9 1.13.9",
      "1.13.9 1.13.0 1.13.9",
    ]);
    const reboots = cluster.sim.log.filter(({ action, node }) => action === "down" && node === w1);
    assert.equal(reboots.length, 2);
  });
});

describe("the commands in the error of a node that came back badly", () => {
  const timeouts = { recoverySeconds: 60, verifySeconds: 120 };
  const upgrade = { talosVersion: "1.13.9", allow, timeouts, rollbackOnFailure: false };
  const canary = {
    ...upgrade,
    talosVersion: "1.13.0",
    overrides: [{ nodes: [w1], talosVersion: "1.13.9" }],
  };

  const loseGpu = ({ sim }: CaseCluster): undefined =>
    void injectDefect(sim, { kind: "gpu-not-found", node: w1, talosVersion: "1.13.9" });
  const fault = (kind: "extensions-lost" | "boot-fallback") => (cluster: CaseCluster) =>
    armFault(cluster.sim, { kind, node: w1 });

  for (const [code, request, breakNode, versions] of [
    ["NODE_HAS_LESS", upgrade, loseGpu, "1.13.0 1.13.0 1.13.0"],
    ["NODE_HAS_LESS", canary, loseGpu, "1.13.0 1.13.0 1.13.0"],
    ["NODE_CAME_BACK_DIFFERENT", upgrade, fault("extensions-lost"), "1.13.0 1.13.0 1.13.0"],
  ] as const) {
    it(`roll back after ${code}${request === canary ? " of a canary" : ""}`, async () => {
      const cluster = smallCluster("1.13.0");
      const repair = breakNode(cluster);
      const failed = await cluster.up(request);
      assert.ok(failed.kind === "failed");
      const [reason] = failed.reasons;
      assert.equal(reason?.code, code);
      repair?.();
      assert.equal(await settle(cluster, withConfigCommands(request, reason.text)), versions);
    });
  }

  it("roll back every worker that failed", async () => {
    const cluster = smallCluster("1.13.0", 3);
    // The first worker is upgraded alone.
    for (const node of [w2, w3])
      injectDefect(cluster.sim, { kind: "gpu-not-found", node, talosVersion: "1.13.9" });
    const request = { ...upgrade, workers: { parallel: 2 } };
    const failed = await cluster.up(request);
    assert.ok(failed.kind === "failed");
    const [reason] = failed.reasons;
    assert.equal(reason?.code, "NODE_HAS_LESS");
    const rollback = withConfigCommands(request, reason.text);
    assert.equal(await settle(cluster, rollback), "1.13.0 1.13.0 1.13.0 1.13.0");
  });

  it("allow the loss of an extension that came with the new schematic", async () => {
    const cluster = smallCluster("1.13.0");
    const running = () => cluster.sim.nodes.get(w1)?.running.schematicId;
    const before = running();
    const officialExtensions = ["iscsi-tools", "util-linux-tools", "amd-ucode"].map(
      (name) => `siderolabs/${name}`,
    );
    const schematic = { customization: { systemExtensions: { officialExtensions } } };
    const request = { ...upgrade, schematic };
    loseGpu(cluster);
    const failed = await cluster.up(request);
    assert.ok(failed.kind === "failed");
    const rollback = withConfigCommands(request, failed.reasons[0]?.text ?? "");
    assert.equal(await settle(cluster, rollback), "1.13.9 1.13.0 1.13.0");
    assert.equal(running(), before);
  });

  it("return the other nodes to the version of one that fell back", async () => {
    const cluster = smallCluster("1.13.0");
    fault("boot-fallback")(cluster);
    const failed = await cluster.up(upgrade);
    assert.ok(failed.kind === "failed");
    const text = failed.reasons[0]?.text ?? "";
    // That command would boot the broken slot.
    assert.ok(!text.includes("talosctl rollback"));
    // The error also offers a retry, which is the alternative.
    const rollback = withConfigCommands(upgrade, rollbackCommandsIn(text) ?? "");
    assert.equal(await settle(cluster, rollback), "1.13.0 1.13.0 1.13.0");
  });
});

describe("an override by label", () => {
  it("holds its node for the whole run, even if the label disappears", async () => {
    const cluster = smallCluster("1.13.0");
    const { store } = internalsOf(cluster.sim);
    const label = (labels: Record<string, string>): void => {
      const node = store.get("Node", undefined, w2) ?? assert.fail();
      store.write({
        ...node,
        metadata: { ...node.metadata, labels: { ...node.metadata.labels, ...labels } },
      });
    };
    label({ gpu: "true" });
    cluster.sim.listeners.add((change) => {
      if (change.kind === "log" && change.entry.action === "down") label({ gpu: "false" });
    });
    const overrides = [{ nodeSelector: "gpu=true", talosVersion: "1.13.0" }];
    assert.equal((await cluster.up({ talosVersion: "1.13.9", allow, overrides })).kind, "done");
    const versions = [w1, w2].map((name) => cluster.sim.nodes.get(name)?.running.talosVersion);
    assert.deepEqual(versions, ["1.13.9", "1.13.0"]);
  });
});
