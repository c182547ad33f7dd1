import assert from "node:assert/strict";
import type { ErrorCode } from "../../provider/errors/catalogue";
import { armFault } from "../../simulator/cluster/faults";
import type { Fault, NodeFaultKind } from "../../simulator/cluster/fault";
import {
  assertDone,
  assertNoViolation,
  assertRuns,
  assertSettled,
  watchOneRun,
} from "./assertions";
import { cordonedNodes } from "./node-objects";
import { simulate, type Simulation } from "./simulate";
import { allowing } from "../support/request-builder";

interface Move {
  readonly api: "legacy" | "lifecycle";
  readonly from: string;
  readonly to: string;
}

// Nodes on 1.12 take the legacy API, nodes on 1.13 the lifecycle API (v1.13.0 hack/release.toml).
const legacy: Move = { api: "legacy", from: "1.12.0", to: "1.13.0" };
const lifecycle: Move = { api: "lifecycle", from: "1.13.0", to: "1.13.9" };

/** The first and the last control-plane node, and a worker. */
const nodes = ["demo-control-plane-1", "demo-control-plane-3", "demo-worker-2"];

/** The expected error if the fault is there from the start. */
function expectedCode(kind: (typeof kinds)[number], move: Move): ErrorCode {
  switch (kind) {
    case "installer-fails":
      // The legacy API reboots after a failure; the lifecycle API leaves the node running.
      return move.api === "legacy" ? "NODE_FELL_BACK" : "NODE_NOT_UPGRADED";
    case "boot-fallback":
    case "upgrade-exits-without-doing":
      return "NODE_FELL_BACK";
    case "node-stays-down":
      return "NODE_NOT_BACK";
    case "etcd-alarm":
      return "PLAN_REFUSED";
    case "kubelet-not-ready":
      return "HEALTH_CHECK_FAILED";
  }
}

const kinds = [
  "installer-fails",
  "boot-fallback",
  "upgrade-exits-without-doing",
  "node-stays-down",
  "etcd-alarm",
  "kubelet-not-ready",
] as const satisfies readonly NodeFaultKind[];

describe("simulated faults", () => {
  for (const move of [legacy, lifecycle]) {
    for (const kind of kinds) {
      const hit = kind === "etcd-alarm" ? nodes.slice(0, 2) : nodes;
      it(`${kind} on nodes of each kind, ${move.api} API: fails with the right code, resumes once it is cleared`, async () => {
        for (const node of hit) await runWithFault({ kind, node }, move, expectedCode(kind, move));
      });
    }

    it(`an image that the registry does not have, ${move.api} API: nothing is drained`, async () => {
      const simulation = simulateMove(move);
      const { schematic } = simulation.sim.options;
      const reference = `factory.talos.dev/metal-installer/${schematic?.id ?? ""}:v${move.to}`;
      await assertFailsThenResumes(
        simulation,
        { kind: "image-missing", reference },
        "IMAGE_NOT_PULLED",
      );
      assertRuns(simulation.sim, { talosVersion: move.to, kubernetesVersion: "1.35.1" });
    });
  }
});

function simulateMove(move: Move): Simulation {
  return simulate({
    sim: { seed: 11, talosVersion: move.from },
    request: { talosVersion: move.to },
  });
}

async function runWithFault(fault: Fault, move: Move, code: ErrorCode): Promise<void> {
  const simulation = simulateMove(move);
  await assertFailsThenResumes(simulation, fault, code);
  assertRuns(simulation.sim, { talosVersion: move.to, kubernetesVersion: "1.35.1" });
}

async function assertFailsThenResumes(
  simulation: Simulation,
  fault: Fault,
  code: ErrorCode,
): Promise<void> {
  const { sim, clock } = simulation;
  const clear = armFault(sim, fault);
  clock.advance(60_000);
  const first = watchOneRun(sim, {});
  const failed = await simulation.start().run();
  first.finish();
  assert.equal(failed.kind, "failed", `${JSON.stringify(fault)} was not noticed`);
  assert.equal(failed.error.code, code, failed.error.message);
  if ("node" in fault && code !== "PLAN_REFUSED") {
    const namesNode = code === "HEALTH_CHECK_FAILED" || failed.error.message.includes(fault.node);
    assert.ok(namesNode, failed.error.message);
  }
  assert.deepEqual(cordonedNodes(sim), fault.kind === "node-stays-down" ? [fault.node] : []);
  clear();
  clock.advance(600_000);
  const retryFallback = "node" in fault ? [fault.node] : [];
  const second = watchOneRun(sim, { retryFallback });
  assertDone(
    await simulation
      .start({}, { allow: allowing(...retryFallback.map((name) => `retry-fallback:${name}`)) })
      .run(),
  );
  second.finish();
  assertNoViolation(sim);
  await assertSettled(simulation);
}
