import assert from "node:assert/strict";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import { attemptAnnotation, fallbackAnnotation } from "../../../../../provider/model/fallback";
import type { UpgradeNode } from "../../../../../provider/model/plan";
import { readAttempt, readFallback } from "../../../../../provider/state/fallbacks";
import { PortError } from "../../../../../provider/ports";
import {
  annotate,
  fallbackOf,
  clearAfterUpgrade,
  clearFallback,
  recordFallback,
  recordingFallback,
  withAttempt,
} from "../../../../../provider/run/node/fallback";
import { armFault } from "../../../../../simulator/cluster/faults";
import { nodeAnnotations } from "../../../../simulation/node-objects";
import { simulate, type Simulation } from "../../../../simulation/simulate";
import { sampleError } from "../../../../support/sample-error";

const node = "demo-worker-1";
const image = "example.org/installer:v1.13.0";

const change: UpgradeNode = {
  kind: "upgrade-worker",
  node,
  address: "",
  from: "1.12.0",
  to: "1.13.0",
  image,
  legacy: false,
};
const expected = { extensions: ["gvisor"], schematic: "ab", extensionsMayGo: false };

async function attempt({ sim, settle, start }: Simulation, name: string, error?: Error) {
  const run = await start().begin();
  const address = run.snapshot.nodes.find((each) => each.name === node)?.address ?? "";
  const during: (string | undefined)[] = [];
  const body = (): Promise<void> => {
    during.push(nodeAnnotations(sim, node)[attemptAnnotation]);
    return error === undefined ? Promise.resolve() : Promise.reject(error);
  };
  const promise = settle(
    withAttempt(run, { change: { ...change, node: name, address }, expected }, body),
  );
  const failure: unknown = await promise.then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  const bootId = run.snapshot.nodes.find((each) => each.name === node)?.bootId;
  return { during, failure, bootId, annotations: nodeAnnotations(sim, node) };
}

describe("withAttempt", () => {
  it("annotates the Node before the body, and keeps the annotation after a success", async () => {
    const { during, bootId, annotations } = await attempt(simulate(), node);
    const { extensions, schematic } = expected;
    assert.deepEqual(readAttempt(during[0]), {
      image,
      bootId,
      from: "1.12.0",
      extensions,
      schematic,
    });
    assert.equal(annotations[attemptAnnotation], during[0]);
  });

  for (const code of [
    "NODE_NOT_UPGRADED",
    "NODE_BUSY",
    "QUORUM_AT_RISK",
    "LEADER_NOT_HANDED_OFF",
    "CHECKS_FAILED",
    "DRAIN_OVERRULED",
    "RUN_STOPPED",
    "LEASE_LOST",
    "LEASE_UNPROVEN",
    "FILE_UNUSABLE",
  ] as const) {
    it(`removes the annotation if the node did not reboot: ${code}`, async () => {
      const error = sampleError(code);
      const { failure, annotations } = await attempt(simulate(), node, error);
      assert.equal(failure, error);
      assert.equal(annotations[attemptAnnotation], undefined);
    });
  }

  it("keeps the annotation if the outcome is unknown", async () => {
    const error = new Error("the line is dead");
    const { failure, annotations } = await attempt(simulate(), node, error);
    assert.equal(failure, error);
    assert.notEqual(annotations[attemptAnnotation], undefined);
  });

  it("replaces the attempt with a fallback", async () => {
    const values = { node, image, kind: "old-slot", bootId: "b", runs: "1.12.0", to: "1.13.0" };
    const error = sampleError("NODE_FELL_BACK", { values });
    const { annotations } = await attempt(simulate(), node, error);
    assert.equal(annotations[attemptAnnotation], undefined);
    const { kind, from } = readFallback(node, annotations[fallbackAnnotation]) ?? {};
    assert.deepEqual([kind, from], ["old-slot", "1.12.0"]);
  });

  it("does not run the body if the annotation cannot be set", async () => {
    const simulation = simulate();
    armFault(simulation.sim, { kind: "patch-conflicts", node });
    const { during, failure } = await attempt(simulation, node);
    assert.deepEqual(during, []);
    assert.ok(failure instanceof UpgradeError && failure.code === "CLUSTER_CALL_FAILED");
  });

  it("does not run the body if another node responds at the address", async () => {
    const simulation = simulate();
    const { during, failure } = await attempt(simulation, "demo-worker-9");
    assert.deepEqual(during, []);
    assert.ok(failure instanceof UpgradeError && failure.code === "CLUSTER_CALL_FAILED");
    assert.match(failure.message, /demo-worker-1 responds at .*, the address of demo-worker-9/);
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
    assert.deepEqual([...run.progress.cleared], [node]);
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

const fallback = { node, kind: "not-back", image: "example.org/a:v1.13.0", bootId: "" } as const;
const error = sampleError("NODE_NOT_BACK", { values: { ...fallback, to: "1.13.0" } });

describe("recordingFallback", () => {
  it("stores the fallback on the Node and in the record, and rethrows", async () => {
    const { sim, settle, start } = simulate();
    const run = await start().begin();
    await settle(run.ports.kubernetes.annotateNode(node, { [attemptAnnotation]: "{}" }));
    run.progress.cleared.add(node);
    await assert.rejects(settle(recordingFallback(run, () => Promise.reject(error))), error);
    const annotations = nodeAnnotations(sim, node);
    assert.deepEqual(readFallback(node, annotations[fallbackAnnotation]), fallback);
    assert.equal(annotations[attemptAnnotation], undefined);
    assert.deepEqual([...run.progress.fallbacks.values()], [fallback]);
    assert.equal(run.progress.cleared.size, 0);
  });

  it("stores nothing for another error or a success", async () => {
    const { sim, settle, start } = simulate();
    const run = await start().begin();
    const other = sampleError("NODE_NOT_UPGRADED", { values: { node } });
    await assert.rejects(settle(recordingFallback(run, () => Promise.reject(other))), other);
    assert.equal(await settle(recordingFallback(run, () => Promise.resolve(7))), 7);
    assert.equal(nodeAnnotations(sim, node)[fallbackAnnotation], undefined);
    assert.equal(run.progress.fallbacks.size, 0);
  });
});

describe("recordFallback", () => {
  it("records the fallback in the run even if the annotation cannot be set", async () => {
    const { settle, start } = simulate();
    const run = await start().begin();
    const gone = { ...fallback, node: "gone" };
    await settle(recordFallback(run, gone));
    assert.deepEqual([...run.progress.fallbacks.values()], [gone]);
  });
});
