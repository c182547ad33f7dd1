import assert from "node:assert/strict";
import { attemptAnnotation, fallbackAnnotation } from "../../provider/model/fallback";
import { armFault } from "../../simulator/cluster/faults";
import {
  assertDone,
  assertNoViolation,
  assertRuns,
  assertSettled,
  watchOneRun,
} from "./assertions";
import { nodeAnnotations } from "./node-objects";
import { simulate, type Simulation } from "./simulate";
import { allowing } from "../support/request-builder";

const node = "demo-control-plane-2";
const request = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
/** A schematic with the same extensions as the nodes. */
const requested = "ab".repeat(32);

/** Number of writes to the machine or to its Node object. */
function writesTo({ sim }: Simulation): number {
  return sim.log.filter((entry) => entry.isMutation && entry.node === node).length;
}

/** Three runs with the same request must all be refused with this code. */
async function assertRunsAreRefused(simulation: Simulation, code: string): Promise<void> {
  const writes = writesTo(simulation);
  const annotations = nodeAnnotations(simulation.sim, node);
  for (let time = 0; time < 3; time += 1) {
    const watch = watchOneRun(simulation.sim, {});
    const result = await simulation.start().run();
    watch.finish();
    assert.equal(result.kind, "failed");
    assert.equal(result.error.code, "PLAN_REFUSED");
    assert.ok(result.error.message.includes(`[${code}]`), result.error.message);
    simulation.clock.advance(300_000);
  }
  assert.equal(writesTo(simulation), writes);
  assert.deepEqual(nodeAnnotations(simulation.sim, node), annotations);
  assertNoViolation(simulation.sim);
}

async function assertConverges(simulation: Simulation): Promise<void> {
  const watch = watchOneRun(simulation.sim, {});
  assertDone(await simulation.start({}, { allow: allowing(`retry-fallback:${node}`) }).run());
  watch.finish();
  assert.equal(nodeAnnotations(simulation.sim, node)[fallbackAnnotation], undefined);
  assert.equal(nodeAnnotations(simulation.sim, node)[attemptAnnotation], undefined);
  assertNoViolation(simulation.sim);
  assertRuns(simulation.sim, request);
  await assertSettled(simulation);
}

async function assertFails(simulation: Simulation, code: string): Promise<void> {
  const result = await simulation.start().run();
  assert.equal(result.kind === "failed" ? result.error.code : "done", code);
  assert.deepEqual(
    result.fallbacks.map((fallback) => fallback.node),
    [node],
  );
}

/** Calls `then` at the next boot of the machine. */
function onNextBoot({ sim, clock }: Simulation, then: () => void): void {
  const boots = sim.nodes.get(node)?.bootCount ?? 0;
  const poll = (): void => {
    if ((sim.nodes.get(node)?.bootCount ?? 0) > boots) {
      then();
      return;
    }
    clock.after(100, poll);
  };
  poll();
}

/** Kills the process when the node boots, then leaves the node alone for a while. */
async function runUntilKilledByBoot(simulation: Simulation): Promise<void> {
  const engine = simulation.start();
  const killed = new Promise<void>((resolve) => {
    onNextBoot(simulation, () => {
      engine.ports.kill();
      resolve();
    });
  });
  await simulation.settle(Promise.race([engine.start(), killed]));
  simulation.clock.advance(900_000);
}

describe("a node that fell back", () => {
  it("to its old slot is skipped by three runs, and retried with retry-fallback", async function () {
    const simulation = simulate();
    const clear = armFault(simulation.sim, { kind: "boot-fallback", node });
    await assertFails(simulation, "NODE_FELL_BACK");
    clear();
    await assertRunsAreRefused(simulation, "NODE_FELL_BACK_BEFORE");
    await assertConverges(simulation);
  });

  it("is retried with a different image without retry-fallback", async function () {
    const simulation = simulate();
    const clear = armFault(simulation.sim, { kind: "boot-fallback", node });
    await assertFails(simulation, "NODE_FELL_BACK");
    clear();
    const { clock, sim } = simulation;
    clock.advance(60_000);
    assertDone(await simulation.start({}, { talosVersion: "1.13.9" }).run());
    assert.equal(nodeAnnotations(sim, node)[fallbackAnnotation], undefined);
    assertRuns(sim, { ...request, talosVersion: "1.13.9" });
  });

  it("to a different schematic is not retried", async function () {
    const simulation = simulate({ request: { schematicId: requested, rollbackOnFailure: false } });
    const machine = simulation.sim.nodes.get(node);
    assert.ok(machine);
    const { schematicId, extensions } = machine.running;
    simulation.sim.schematics.set(requested, extensions);
    onNextBoot(simulation, () => {
      machine.running = machine.bootTarget = { ...machine.running, schematicId, extensions };
    });
    await assertFails(simulation, "NODE_CAME_BACK_DIFFERENT");
    await assertRunsAreRefused(simulation, "NODE_FELL_BACK_BEFORE");
    await assertConverges(simulation);
  });

  it("without its extensions is not retried until allowed, and the retry restores them", async function () {
    const simulation = simulate({ request: { rollbackOnFailure: false } });
    const clear = armFault(simulation.sim, { kind: "extensions-lost", node });
    const had = simulation.sim.nodes.get(node)?.running.extensions;
    await assertFails(simulation, "NODE_CAME_BACK_DIFFERENT");
    clear();
    await assertRunsAreRefused(simulation, "NODE_FELL_BACK_BEFORE");
    assert.notDeepEqual(simulation.sim.nodes.get(node)?.running.extensions, had);
    await assertConverges(simulation);
    assert.deepEqual(simulation.sim.nodes.get(node)?.running.extensions, had);
  });

  it("without its extensions is detected even if the run was killed before it saw that", async function () {
    const simulation = simulate({ request: { rollbackOnFailure: false } });
    const { sim } = simulation;
    const clear = armFault(sim, { kind: "extensions-lost", node });
    const had = sim.nodes.get(node)?.running.extensions;
    await runUntilKilledByBoot(simulation);
    clear();
    await assertRunsAreRefused(simulation, "NODE_FELL_BACK_BEFORE");
    await assertConverges(simulation);
    assert.deepEqual(sim.nodes.get(node)?.running.extensions, had);
  });

  it("or stayed down is not retried, and its annotation is removed once it runs the new image", async function () {
    const simulation = simulate();
    const clear = armFault(simulation.sim, { kind: "node-stays-down", node });
    await assertFails(simulation, "NODE_NOT_BACK");
    await assertRunsAreRefused(simulation, "NODE_UNREADABLE");
    clear();
    simulation.clock.advance(600_000);
    assertDone(await simulation.start().run());
    assert.equal(nodeAnnotations(simulation.sim, node)[fallbackAnnotation], undefined);
    assertRuns(simulation.sim, request);
    await assertSettled(simulation);
  });

  it("and returned late on its old slot is not retried", async function () {
    const simulation = simulate();
    const returns = armFault(simulation.sim, { kind: "node-stays-down", node });
    const boots = armFault(simulation.sim, { kind: "boot-fallback", node });
    await assertFails(simulation, "NODE_NOT_BACK");
    returns();
    simulation.clock.advance(600_000);
    boots();
    await assertRunsAreRefused(simulation, "NODE_FELL_BACK_BEFORE");
    await assertConverges(simulation);
  });

  it("is detected even if the run was killed before it saw the fallback", async function () {
    const simulation = simulate();
    const { sim } = simulation;
    const clear = armFault(sim, { kind: "boot-fallback", node });
    await runUntilKilledByBoot(simulation);
    clear();
    assert.equal(nodeAnnotations(sim, node)[fallbackAnnotation], undefined);
    await assertRunsAreRefused(simulation, "NODE_FELL_BACK_BEFORE");
    await assertConverges(simulation);
  });
});
