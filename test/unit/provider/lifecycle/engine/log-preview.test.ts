import assert from "node:assert/strict";
import {
  createLifecycle,
  type Lifecycle,
} from "../../../../../provider/lifecycle/engine/create-lifecycle";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { fallbackOf, withFallbacks } from "../../plan/fallbacks/fallbacks-builder";
import { fakeEnvironment, type FakeEnvironment } from "../support/fake-dependencies";

const node = "demo-worker-1";

describe("a fallback that only the state knows", () => {
  let sim: FakeEnvironment;
  let lifecycle: Lifecycle;
  let olds: Readonly<Record<string, unknown>>;

  beforeEach(async () => {
    sim = await fakeEnvironment();
    lifecycle = createLifecycle(sim.dependencies);
    const { outs } = await lifecycle.create(sim.inputs);
    olds = { ...outs, fallbacks: [fallbackOf(node)] };
    sim.logs.length = 0;
  });

  afterEach(() => {
    sim.remove();
  });

  const request = (allow: readonly string[] = []) => ({
    ...sim.inputs,
    talosVersion: "1.13.0",
    allow,
  });

  it("is a warning in the preview and refuses the update", async () => {
    assert.deepEqual((await lifecycle.check({}, request())).failures, []);
    assert.deepEqual(await lifecycle.diff("id", olds, request()), { changes: true });
    const refused = sim.logs.filter((line) => line.includes("will be refused"));
    assert.equal(refused.length, 1);
    assert.match(refused[0] ?? "", /^warning: .*refused.*retry-fallback:demo-wor/);
    await assert.rejects(lifecycle.update("id", olds, request()), /NODE_FELL_BACK_BEFORE/);
    assert.equal(sim.calls.ran, 0);
  });

  it("is not logged again if the annotation already fails check", async () => {
    sim.snapshot = withFallbacks(buildSnapshot(), fallbackOf(node));
    const { failures } = await lifecycle.check({}, request());
    assert.match(
      failures.map(({ reason }) => reason).join(),
      /^[^(]*retry-fallback[^(]*\(NODE_FELL_BACK_BEFORE\)$/,
    );
    await lifecycle.diff("id", olds, request());
    assert.deepEqual(sim.logs, []);
  });

  it("is cleared by retry-fallback and removed from the outputs", async () => {
    const cleared = request([`retry-fallback:${node}`]);
    await lifecycle.diff("id", olds, cleared);
    assert.deepEqual(sim.logs, []);
    const { outs } = await lifecycle.update("id", olds, cleared);
    assert.equal(sim.calls.ran, 1);
    assert.deepEqual(outs["fallbacks"], []);
  });

  it("stays in the outputs of a refresh", async () => {
    const { props } = await lifecycle.read("id", olds);
    assert.deepEqual(props["fallbacks"], [fallbackOf(node)]);
  });
});

describe("a retry-fallback that has no effect", () => {
  it("is valid, and is logged in every preview and on create", async () => {
    const sim = await fakeEnvironment();
    const lifecycle = createLifecycle(sim.dependencies);
    const inputs = { ...sim.inputs, allow: ["retry-fallback:demo-worker-9"] };
    const note = /^info: .*"retry-fallback:demo-worker-9".*no node/;
    const { outs } = await lifecycle.create(inputs);
    assert.match(sim.logs.join("\n"), note);
    sim.logs.length = 0;
    assert.deepEqual(await lifecycle.diff("id", outs, inputs), { changes: false });
    assert.match(sim.logs.join("\n"), note);
    sim.remove();
  });
});
