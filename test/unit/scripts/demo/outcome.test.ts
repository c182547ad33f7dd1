import assert from "node:assert/strict";
import { parseScenario } from "../../../../scripts/demo/scenario";
import { describeEnding, tellVerdict, watchHops } from "../../../../scripts/demo/outcome";
import { createCluster } from "../../../../simulator/cluster/create-cluster";
import { virtualClock } from "../../../../simulator/cluster/clocks";
import { announce } from "../../../../simulator/cluster/record";
import type { SimulatedCluster, SimulatedNode } from "../../../../simulator/cluster/types";

describe("describeEnding", () => {
  const scenario = parseScenario(["--nodes", "1+1"]);
  const simulatedThatWasDown = () => {
    const sim = createCluster({ controlPlanes: 1, workers: 1 }, virtualClock());
    const entry = { node: "demo-worker-1", detail: "", isMutation: false };
    sim.log.push({ ...entry, action: "down", at: 1_000 }, { ...entry, action: "up", at: 61_000 });
    return sim;
  };

  it("tells how long each node was down, in its own time and in ours", () => {
    const text = describeEnding({
      sim: simulatedThatWasDown(),
      scenario,
      factor: 0.02,
      hops: [],
      backups: [],
    });
    assert.match(text, /demo-control-plane-1 +was never down/);
    assert.match(text, /demo-worker-1 +was down for 60 s of its own time \(1\.2 s here\)/);
    assert.match(text, /Backup: none was needed/);
  });

  it("sums up what a node was down over several hops, which are told one by one", () => {
    const sim = simulatedThatWasDown();
    const entry = { node: "demo-worker-1", detail: "", isMutation: false };
    sim.log.push({ ...entry, action: "down", at: 90_000 }, { ...entry, action: "up", at: 120_000 });
    const hops = ["Kubernetes 1.30.4 → 1.31.14", "Talos 1.9.5 → 1.10.9"];
    const text = describeEnding({ sim, scenario, factor: 1, hops, backups: [] });
    assert.match(text, /demo-worker-1 +was down for 90 s in 2 reboots$/m);
    assert.match(text, / in 2 hops\.\n +1\. Kubernetes 1\.30\.4 → 1\.31\.14\n +2\. Talos 1\.9\.5/);
  });

  it("tells where the backup lies", () => {
    const backups = [{ path: "backups/a.snapshot", size: 24_608, proof: "restore" as const }];
    const text = describeEnding({
      sim: simulatedThatWasDown(),
      scenario,
      factor: 1,
      hops: [],
      backups,
    });
    assert.match(text, /was down for 60 s$/m);
    assert.match(text, /Backup: backups\/a\.snapshot \(24608 bytes, proven by restore\)/);
  });
});

describe("tellVerdict", () => {
  const verdictOn = (sim: SimulatedCluster) => {
    const said: string[] = [];
    const scenario = parseScenario(["--to", "1.12.0/1.34.1", "--nodes", "1+1"]);
    return { exitCode: tellVerdict(sim, scenario, (text) => said.push(text)), said: said.join() };
  };
  const simulatedAt = (talosVersion: string, kubernetesVersion: string) =>
    createCluster(
      { controlPlanes: 1, workers: 1, talosVersion, kubernetesVersion },
      virtualClock(),
    );

  it("gives 0 when every node runs the story's end", () => {
    assert.equal(verdictOn(simulatedAt("1.12.0", "1.34.1")).exitCode, 0);
  });

  const violated = simulatedAt("1.12.0", "1.34.1");
  violated.violations.push({ at: 1, invariant: "never-below-quorum", detail: "two are down" });
  for (const [what, sim, complaint, count] of [
    [
      "another Talos",
      simulatedAt("1.11.0", "1.34.1"),
      / runs Talos 1\.11\.0 instead of 1\.12\.0/g,
      2,
    ],
    ["another Kubernetes", simulatedAt("1.12.0", "1.33.0"), / on demo-[\w-]+ is at 1\.33\.0/g, 5],
    ["a violation", violated, /invariant never-below-quorum was violated: two are down/g, 1],
  ] as const) {
    it(`gives 1 and names ${what}`, () => {
      const { exitCode, said } = verdictOn(sim);
      assert.equal(exitCode, 1);
      assert.equal(said.match(complaint)?.length, count, said);
    });
  }
});

describe("watchHops", () => {
  const move = (sim: SimulatedCluster, node: SimulatedNode, talosVersion: string) => {
    node.running = { ...node.running, talosVersion };
    announce(sim, { kind: "node", node: node.name });
  };

  it("notes a move when the last node has made it", () => {
    const sim = createCluster(
      { controlPlanes: 1, workers: 1, talosVersion: "1.9.5" },
      virtualClock(),
    );
    const hops = watchHops(sim);
    const [first, second] = [...sim.nodes.values()];
    assert.ok(first !== undefined && second !== undefined);
    move(sim, first, "1.10.9");
    assert.deepEqual(hops(), []);
    move(sim, second, "1.10.9");
    assert.deepEqual(hops(), ["Talos 1.9.5 → 1.10.9"]);
    second.kubelet.image = "ghcr.io/siderolabs/kubelet:v1.35.1";
    move(sim, second, "1.10.9");
    assert.equal(hops().length, 1);
  });
});
