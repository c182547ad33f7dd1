import assert from "node:assert/strict";
import { UpgradeError } from "../../../../../../provider/errors/upgrade-error";
import { attemptAnnotation, fallbackAnnotation } from "../../../../../../provider/model/fallback";
import type { UpgradeNode } from "../../../../../../provider/model/plan";
import { readAttempt, readFallback } from "../../../../../../provider/state/fallbacks";
import { PortError } from "../../../../../../provider/ports";
import {
  annotate,
  fallbackOf,
  clearAfterUpgrade,
  clearFallback,
  recordAttempt,
  recordFailedAttempt,
} from "../../../../../../provider/run/upgrade/node/fallback";
import { armFault } from "../../../../../../simulator/cluster/faults";
import { nodeAnnotations } from "../../../../../simulation/node-objects";
import { simulate, type Simulation } from "../../../../../simulation/simulate";
import { sampleError } from "../../../../../support/sample-error";
import { startTurn } from "../../../../../../provider/run/upgrade/node/node-turn";

const node = "demo-worker-1";
const image = "example.org/installer:v1.13.0";

async function workerTurn({ start }: Simulation) {
  const change: UpgradeNode = {
    kind: "upgrade-worker",
    node,
    address: "",
    from: "1.12.0",
    to: "1.13.0",
    image,
    legacy: false,
  };
  const expected = { extensions: ["gvisor"], schematic: "ab" };
  return { ...startTurn(await start().begin(), change), expected, bootId: "before" };
}

describe("recordAttempt", () => {
  it("annotates the Node", async () => {
    const simulation = simulate();
    await simulation.settle(recordAttempt(await workerTurn(simulation), "unconfirmed"));
    assert.deepEqual(readAttempt(nodeAnnotations(simulation.sim, node)[attemptAnnotation]), {
      image,
      bootId: "before",
      from: "1.12.0",
      extensions: ["gvisor"],
      schematic: "ab",
      installation: "unconfirmed",
    });
  });

  it("fails if the annotation cannot be set", async () => {
    const simulation = simulate();
    armFault(simulation.sim, { kind: "patch-conflicts", node });
    const recorded = recordAttempt(await workerTurn(simulation), "legacy");
    await assert.rejects(simulation.settle(recorded), { code: "CLUSTER_CALL_FAILED" });
  });
});

describe("recordFailedAttempt", () => {
  const fellBack = sampleError("NODE_FELL_BACK", {
    values: { node, image, kind: "old-slot", bootId: "after" },
  });
  const notBack = sampleError("NODE_NOT_BACK", {
    values: { node, image, kind: "not-back", bootId: "before" },
  });
  for (const [error, installation, keepsAttempt, kind] of [
    [sampleError("NODE_NOT_UPGRADED"), undefined, false, undefined],
    [sampleError("QUORUM_AT_RISK"), undefined, false, undefined],
    [sampleError("RUN_STOPPED"), undefined, false, undefined],
    [sampleError("NODE_NOT_UPGRADED"), "unconfirmed", true, undefined],
    [sampleError("QUORUM_AT_RISK"), "complete", true, undefined],
    [sampleError("RUN_STOPPED"), "complete", true, undefined],
    [new Error("the line is dead"), undefined, true, undefined],
    [fellBack, "complete", false, "old-slot"],
    [notBack, undefined, false, "not-back"],
    [notBack, "complete", true, "not-back"],
  ] as const) {
    const name = error instanceof UpgradeError ? error.code : "an unknown error";
    it(`${keepsAttempt ? "keeps" : "removes"} the attempt after ${name}, with ${installation ?? "no"} installation`, async () => {
      const simulation = simulate();
      const turn = { ...(await workerTurn(simulation)), installation };
      await simulation.settle(recordAttempt(turn, installation));
      turn.run.progress.fallbacks.clear(node);
      await simulation.settle(recordFailedAttempt(turn, error));
      const annotations = nodeAnnotations(simulation.sim, node);
      const fallback = readFallback(node, annotations[fallbackAnnotation]);
      assert.equal(attemptAnnotation in annotations, keepsAttempt);
      assert.deepEqual([fallback?.kind, fallback?.from], [kind, kind && "1.12.0"]);
      assert.deepEqual(turn.run.progress.fallbacks.found.get(node), fallback);
      assert.equal(turn.run.progress.fallbacks.cleared.has(node), kind === undefined);
    });
  }

  it("records a fallback in the run even if the annotation cannot be set", async () => {
    const simulation = simulate();
    const turn = await workerTurn(simulation);
    armFault(simulation.sim, { kind: "patch-conflicts", node });
    await simulation.settle(recordFailedAttempt(turn, fellBack));
    assert.equal(turn.run.progress.fallbacks.found.get(node)?.kind, "old-slot");
  });
});

const values = { node: "w-1", kind: "old-slot", image: "installer:v1.13.0", bootId: "b" };

describe("fallbackOf", () => {
  it("reads the fallback from an error, also after withChanged", () => {
    const error = sampleError("NODE_FELL_BACK", { values });
    assert.deepEqual(fallbackOf(error), values);
    assert.deepEqual(fallbackOf(error.withChanged(["something"])), values);
  });

  it("returns undefined for other errors", () => {
    assert.equal(fallbackOf(sampleError("NODE_NOT_UPGRADED", { values })), undefined);
    assert.equal(fallbackOf(sampleError("NODE_FELL_BACK")), undefined);
    assert.equal(fallbackOf(new Error("no")), undefined);
  });
});

describe("annotate", () => {
  it("sets and removes annotations without retrying", async () => {
    const { sim, settle, start } = simulate();
    const { ports } = start();
    assert.equal(await settle(annotate(ports, node, { a: "1", b: "2" })), undefined);
    assert.equal(await settle(annotate(ports, node, { a: null })), undefined);
    assert.equal(nodeAnnotations(sim, node)["a"], undefined);
    assert.equal(nodeAnnotations(sim, node)["b"], "2");
    assert.ok(sim.clock.now() < 1_000);
  });

  it("retries until the API is reachable", async () => {
    const { sim, settle, start } = simulate();
    const { kubernetes, ...others } = start().ports;
    let left = 5;
    const annotateNode: typeof kubernetes.annotateNode = (name, annotations) => {
      left -= 1;
      const unreachable = new PortError({ kind: "unreachable", message: "no route" });
      return left > 0 ? Promise.reject(unreachable) : kubernetes.annotateNode(name, annotations);
    };
    const ports = { ...others, kubernetes: { ...kubernetes, annotateNode } };
    assert.equal(await settle(annotate(ports, node, { a: "1" })), undefined);
    assert.equal(nodeAnnotations(sim, node)["a"], "1");
  });

  it("gives up after two minutes and returns the reason", async () => {
    const { sim, settle, start } = simulate();
    armFault(sim, { kind: "patch-conflicts", node });
    const reason = await settle(annotate(start().ports, node, { a: "1" }));
    assert.match(reason ?? "", /demo-worker-1/);
    assert.ok(sim.clock.now() >= 120_000 && sim.clock.now() < 130_000);
  });

  it("does not wait for a Node that was deleted, and has nothing to remove from it", async () => {
    const { sim, settle, start } = simulate();
    assert.match((await settle(annotate(start().ports, "nobody", { a: "1" }))) ?? "", /nobody/);
    assert.equal(await settle(annotate(start().ports, "nobody", { a: null })), undefined);
    assert.ok(sim.clock.now() < 1_000);
  });
});

describe("clearFallback", () => {
  it("removes the upgrade annotations and keeps all others", async () => {
    const { sim, settle, start } = simulate();
    const run = await start().begin();
    const initial = { [attemptAnnotation]: "{}", [fallbackAnnotation]: "{}", other: "1" };
    await settle(run.ports.kubernetes.annotateNode(node, initial));
    assert.equal(await settle(clearFallback(run, node)), undefined);
    const annotations = nodeAnnotations(sim, node);
    assert.deepEqual(
      Object.keys(initial).map((name) => annotations[name]),
      [undefined, undefined, "1"],
    );
    assert.deepEqual([...run.progress.fallbacks.cleared], [node]);
  });

  it("returns the reason if the patch is rejected", async () => {
    const { sim, settle, start } = simulate();
    const run = await start().begin();
    armFault(sim, { kind: "patch-conflicts", node });
    assert.match((await settle(clearFallback(run, node))) ?? "", /demo-worker-1/);
  });
});

describe("clearAfterUpgrade", () => {
  it("only warns if the annotations cannot be removed", async () => {
    const { sim, settle, start } = simulate();
    const engine = start();
    armFault(sim, { kind: "patch-conflicts", node });
    await settle(clearAfterUpgrade(await engine.begin(), node));
    const { lines } = engine.ports.reporter;
    assert.ok(lines.some(({ text }) => /worker-1: cannot remove .*annotations/.test(text)));
  });
});
