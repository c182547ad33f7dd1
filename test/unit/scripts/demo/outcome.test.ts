import assert from "node:assert/strict";
import { parseStory } from "../../../../scripts/demo/scenario";
import { describeEnding, tellVerdict, watchHops } from "../../../../scripts/demo/outcome";
import { createWorld } from "../../../../simulator/cluster/create-cluster";
import { virtualClock } from "../../../../simulator/cluster/clocks";
import { announce } from "../../../../simulator/cluster/record";
import type { World, WorldNode } from "../../../../simulator/cluster/types";

describe("describeEnding", () => {
  const story = parseStory(["--nodes", "1+1"]);
  const worldThatWasDown = () => {
    const world = createWorld({ controlPlanes: 1, workers: 1 }, virtualClock());
    const entry = { node: "demo-worker-1", detail: "", isMutation: false };
    world.log.push({ ...entry, action: "down", at: 1_000 }, { ...entry, action: "up", at: 61_000 });
    return world;
  };

  it("tells how long each node was down, in its own time and in ours", () => {
    const text = describeEnding({
      world: worldThatWasDown(),
      story,
      factor: 0.02,
      hops: [],
      backups: [],
    });
    assert.match(text, /demo-control-plane-1 +was never down/);
    assert.match(text, /demo-worker-1 +was down for 60 s of its own time \(1\.2 s here\)/);
    assert.match(text, /Backup: none was needed/);
  });

  it("sums up what a node was down over several hops, which are told one by one", () => {
    const world = worldThatWasDown();
    const entry = { node: "demo-worker-1", detail: "", isMutation: false };
    world.log.push(
      { ...entry, action: "down", at: 90_000 },
      { ...entry, action: "up", at: 120_000 },
    );
    const hops = ["Kubernetes 1.30.4 → 1.31.14", "Talos 1.9.5 → 1.10.9"];
    const text = describeEnding({ world, story, factor: 1, hops, backups: [] });
    assert.match(text, /demo-worker-1 +was down for 90 s in 2 reboots$/m);
    assert.match(text, / in 2 hops\.\n +1\. Kubernetes 1\.30\.4 → 1\.31\.14\n +2\. Talos 1\.9\.5/);
  });

  it("tells where the backup lies", () => {
    const backups = [{ path: "backups/a.snapshot", size: 24_608, proof: "restore" as const }];
    const text = describeEnding({ world: worldThatWasDown(), story, factor: 1, hops: [], backups });
    assert.match(text, /was down for 60 s$/m);
    assert.match(text, /Backup: backups\/a\.snapshot \(24608 bytes, proven by restore\)/);
  });
});

describe("tellVerdict", () => {
  const verdictOn = (world: World) => {
    const said: string[] = [];
    const story = parseStory(["--to", "1.12.0/1.34.1", "--nodes", "1+1"]);
    return { exitCode: tellVerdict(world, story, (text) => said.push(text)), said: said.join() };
  };
  const worldAt = (talosVersion: string, kubernetesVersion: string) =>
    createWorld({ controlPlanes: 1, workers: 1, talosVersion, kubernetesVersion }, virtualClock());

  it("gives 0 when every node runs the story's end", () => {
    assert.equal(verdictOn(worldAt("1.12.0", "1.34.1")).exitCode, 0);
  });

  const violated = worldAt("1.12.0", "1.34.1");
  violated.violations.push({ at: 1, invariant: "never-below-quorum", detail: "two are down" });
  for (const [what, world, complaint, count] of [
    ["another Talos", worldAt("1.11.0", "1.34.1"), / runs Talos 1\.11\.0 instead of 1\.12\.0/g, 2],
    ["another Kubernetes", worldAt("1.12.0", "1.33.0"), / on demo-[\w-]+ is at 1\.33\.0/g, 5],
    ["a violation", violated, /invariant never-below-quorum was violated: two are down/g, 1],
  ] as const) {
    it(`gives 1 and names ${what}`, () => {
      const { exitCode, said } = verdictOn(world);
      assert.equal(exitCode, 1);
      assert.equal(said.match(complaint)?.length, count, said);
    });
  }
});

describe("watchHops", () => {
  const move = (world: World, node: WorldNode, talosVersion: string) => {
    node.running = { ...node.running, talosVersion };
    announce(world, { kind: "node", node: node.name });
  };

  it("notes a move when the last node has made it", () => {
    const world = createWorld(
      { controlPlanes: 1, workers: 1, talosVersion: "1.9.5" },
      virtualClock(),
    );
    const hops = watchHops(world);
    const [first, second] = [...world.nodes.values()];
    assert.ok(first !== undefined && second !== undefined);
    move(world, first, "1.10.9");
    assert.deepEqual(hops(), []);
    move(world, second, "1.10.9");
    assert.deepEqual(hops(), ["Talos 1.9.5 → 1.10.9"]);
    second.kubelet.image = "ghcr.io/siderolabs/kubelet:v1.35.1";
    move(world, second, "1.10.9");
    assert.equal(hops().length, 1);
  });
});
