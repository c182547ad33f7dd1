import assert from "node:assert/strict";
import type { Request } from "../../provider/model/request";
import type { RunResult } from "../../provider/run/job/run-result";
import { watchInvariants } from "../../simulator/invariants";
import type { NodeFaultKind } from "../../simulator/cluster/fault";
import { armFault } from "../../simulator/cluster/faults";
import { seededRandom, type Random } from "../../simulator/cluster/seeded-random";
import { farHops, farRequest, farStart } from "../support/multi-hop-plan";
import {
  assertDone,
  assertNoViolation,
  assertRuns,
  assertSettled,
  resume,
  watchOneRun,
} from "./assertions";
import { cordonedNodes } from "./node-objects";
import { simulate, type Simulation } from "./simulate";
import { allowing } from "../support/request-builder";

interface Shape {
  readonly controlPlanes: number;
  readonly workers: number;
}

const small: Shape = { controlPlanes: 1, workers: 1 };
const usual: Shape = { controlPlanes: 3, workers: 2 };

describe("multi-hop upgrades from Talos 1.9.5 with Kubernetes 1.30.4 to 1.13.0 with 1.36.1", () => {
  for (const [shape, seeds] of [
    [small, [1, 2, 3, 4, 5, 6]],
    [usual, [1, 2]],
  ] as const) {
    for (const seed of seeds) {
      it(`${shape.controlPlanes}+${shape.workers}, seed ${seed}: all the hops in one run with one backup`, async () => {
        const simulation = simulateMultiHop(seed, shape);
        const { sim } = simulation;
        const checker = watchInvariants(sim);
        const engine = simulation.start();
        const result = await engine.run();
        assertDone(result);
        checker.finish();
        await assertUpgraded(simulation);
        const hopLines = engine.ports.reporter.lines.filter(({ text }) => /^Hop \d/.test(text));
        assert.deepEqual(
          hopLines.map(({ text }) => text.replace(/ \(.*/, "")),
          farHops.map((hop, index) => `Hop ${index + 1} of ${farHops.length}: ${hop}`),
        );
        const snapshots = sim.log.filter(({ action }) => action === "etcd-snapshot");
        assert.equal(snapshots.length, 1);
        const reboots = sim.log.filter(({ action }) => action === "down");
        const down = new Set(reboots.map(({ node }) => node));
        assert.deepEqual([...down].toSorted(), [...sim.nodes.keys()].toSorted());
        assert.equal(reboots.length, 4 * sim.nodes.size);
      });
    }
  }
});

describe("multi-hop upgrades that are interrupted", () => {
  for (const [index, hop] of farHops.entries()) {
    it(`resume after a kill at the start of a hop: ${hop}`, async () => {
      const simulation = simulateMultiHop(index + 1, small);
      await interruptAt(simulation, index + 1, (kill) => {
        kill();
      });
      await resume(simulation);
      await assertUpgraded(simulation);
    });
  }

  for (const seed of [1, 2, 3, 4, 5, 6, 7, 8]) {
    it(`resume after a kill during a hop: seed ${seed}`, async () => {
      const simulation = simulateMultiHop(seed, seed % 4 === 0 ? usual : small);
      const random = seededRandom(seed * 13);
      await interruptAt(simulation, 1 + random.integer(farHops.length), (kill) => {
        simulation.clock.after(random.integer(400_000), kill);
      });
      await resume(simulation);
      await assertUpgraded(simulation);
    });
  }

  const kinds: readonly NodeFaultKind[] = [
    "installer-fails",
    "boot-fallback",
    "node-stays-down",
    "upgrade-exits-without-doing",
    "etcd-alarm",
    "kubelet-not-ready",
  ];
  for (const [index, kind] of kinds.entries()) {
    for (const seed of [1, 2]) {
      it(`resume once ${kind} is cleared: seed ${seed}`, async () => {
        const simulation = simulateMultiHop(seed, small);
        const node = "demo-control-plane-1";
        const hop = 2 + seededRandom(seed * 19 + index).integer(farHops.length - 3);
        let clear = (): void => undefined;
        const result = await interruptAt(simulation, hop, () => {
          clear = armFault(simulation.sim, { kind, node });
        });
        assert.equal(result?.kind, "failed", `not noticed at hop ${hop}`);
        clear();
        simulation.clock.advance(600_000);
        const allow = [...simulation.request.allow, ...allowing(`retry-fallback:${node}`)];
        await resume(simulation, { allow });
        await assertUpgraded(simulation);
      });
    }
  }
});

/** A cluster on the initial versions, generated from the seed. */
function simulateMultiHop(seed: number, shape: Shape): Simulation {
  const random = seededRandom(seed);
  // A single voter loses quorum with each reboot, and etcd cannot go back across a minor.
  const allow: Request["allow"] =
    shape.controlPlanes < 3 ? allowing("control-plane-downtime", "etcd-minor-crossing") : [];
  const workloads = [drawWorkload(random, shape)];
  const durations = {
    boot: 5_000 + random.integer(120_000),
    etcdRejoin: 1_000 + random.integer(40_000),
    kubeletReady: 2_000 + random.integer(60_000),
    install: 5_000 + random.integer(60_000),
  };
  return simulate({
    sim: { ...shape, ...farStart, seed, workloads, durations },
    request: { ...farRequest, allow },
  });
}

/** A PDB can be satisfied only if evicted pods have another node to go to. */
function drawWorkload(random: Random, { workers }: Shape) {
  const replicas = 2 + random.integer(3);
  const minAvailable = workers > 1 ? 1 + random.integer(replicas - 1) : undefined;
  return { namespace: "default", name: "web", replicas, minAvailable };
}

// The longest call, a pull with its validation, plus a margin.
const inFlightMs = 30_000;

/** Runs until the end or the kill. `interrupt` is called when this hop begins. Returns undefined for a killed run. */
async function interruptAt(
  simulation: Simulation,
  hop: number,
  interrupt: (kill: () => void) => void,
): Promise<RunResult | undefined> {
  const watch = watchOneRun(simulation.sim, { mayUndo: true });
  const result = await simulation.settle(
    new Promise<RunResult | undefined>((resolve, reject) => {
      const engine = simulation.start({
        onLine: ({ text }) => {
          if (text.startsWith(`Hop ${hop} of `)) interrupt(kill);
        },
      });
      const kill = (): void => {
        engine.ports.kill();
        resolve(undefined);
      };
      engine.start().then(resolve, reject);
    }),
  );
  // A node carries out a call that it has received even after the kill. That still counts as part of this run.
  simulation.clock.advance(inFlightMs);
  watch.finish();
  return result;
}

async function assertUpgraded(simulation: Simulation): Promise<void> {
  assertNoViolation(simulation.sim);
  assertRuns(simulation.sim, farRequest);
  assert.deepEqual(cordonedNodes(simulation.sim), []);
  await assertSettled(simulation);
}
