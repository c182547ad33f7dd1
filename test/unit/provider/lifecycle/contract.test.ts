import assert from "node:assert/strict";
import fc from "fast-check";
import { Struct } from "google-protobuf/google/protobuf/struct_pb";
import { argumentNames } from "../../../../provider/inputs/arguments-schema";
import { unknownValue } from "../../../../provider/inputs/unknown-values";
import {
  createLifecycle,
  type Lifecycle,
} from "../../../../provider/lifecycle/engine/create-lifecycle";
import { PartialFailure } from "../../../../provider/lifecycle/engine/partial-failure";
import { buildSnapshot, clusterUid, withNode } from "../../../support/snapshot-builder";
import {
  fakeEnvironment,
  resultOf,
  unreachable,
  type FakeEnvironment,
} from "./support/fake-dependencies";
import { sampleError } from "../../../support/sample-error";

type Properties = Readonly<Record<string, unknown>>;

const request = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
/** The resource turns the other two into a talosconfig, so they are invalid if they reach the provider. */
const names = (argumentNames[""] ?? []).filter(
  (name) => !["clientConfiguration", "endpoints"].includes(name),
);

/** How far a run got before it stopped. */
interface Stop {
  /** Names of the nodes that run the requested Talos. */
  readonly reached: readonly string[];
  readonly hasBackup: boolean;
  readonly directory: string;
}

const stops: fc.Arbitrary<Stop> = fc.record({
  reached: fc.subarray(["demo-control-plane-1", "demo-control-plane-2", "demo-worker-1"]),
  hasBackup: fc.boolean(),
  directory: fc.string(),
});

// What the engine relies on, in any order of calls (pulumi/pulumi sdk/nodejs/cmd/dynamic-provider).
describe("the contract with the engine", () => {
  let sim: FakeEnvironment;
  let lifecycle: Lifecycle;

  beforeEach(async () => {
    sim = await fakeEnvironment();
    lifecycle = createLifecycle(sim.dependencies);
  });

  afterEach(() => {
    sim.remove();
  });

  const failsAfter = ({ reached, hasBackup, directory }: Stop): void => {
    sim.snapshot = buildSnapshot();
    sim.run = async (run) => {
      const after = reached.reduce(
        (snapshot, node) => withNode(snapshot, node, { talosVersion: "1.13.0" }),
        buildSnapshot(),
      );
      const { backup, ...facts } = await resultOf(sim, run, after);
      const error = sampleError("DISK_FULL", { values: { directory } });
      return { ...facts, backup: hasBackup ? backup : undefined, kind: "failed", error };
    };
  };

  const updateThatFails = async (olds: Properties): Promise<PartialFailure> => {
    try {
      await lifecycle.update("the id", olds, { ...sim.inputs, ...request });
    } catch (error) {
      assert.ok(error instanceof PartialFailure);
      return error;
    }
    assert.fail("the update did not fail");
  };

  for (const name of names) {
    it(`returns an unknown ${name} unchanged, without contacting the cluster`, async () => {
      const news = { ...withoutConflict(sim.inputs, name), [name]: unknownValue };
      const { inputs, failures } = await lifecycle.check({}, news);
      assert.deepEqual(failures, []);
      assert.deepEqual(inputs, { ...news, plan: unknownValue });
      assert.deepEqual(await lifecycle.diff("id", {}, news), { changes: true });
      assert.equal(sim.calls.opened, 0);
    });
  }

  it("accepts any combination of unknown values, including list items", async () => {
    const olds = (await lifecycle.create(sim.inputs)).outs;
    const { opened } = sim.calls;
    await fc.assert(
      fc.asyncProperty(
        fc.subarray([...names], { minLength: 1 }),
        fc.boolean(),
        async (some, deep) => {
          const unknowns = Object.fromEntries(some.map((name) => [name, unknownValue]));
          const nodes = deep ? { nodes: ["demo-worker-1", unknownValue] } : {};
          const news = { ...sim.inputs, ...unknowns, ...nodes };
          const { inputs, failures } = await lifecycle.check(olds, news);
          assertSerializable(inputs);
          assert.ok(failures.length > 0 || inputs.plan === unknownValue);
          if (failures.length === 0) assert.equal(inputs.clusterUid, clusterUid);
          assert.deepEqual(await lifecycle.diff("id", olds, news), { changes: true });
        },
      ),
      { numRuns: 100 },
    );
    assert.equal(sim.calls.opened, opened);
  });

  it("reports partial failures in values that protobuf can serialize", async () => {
    const olds = (await lifecycle.create(sim.inputs)).outs;
    await fc.assert(
      fc.asyncProperty(stops, async (stop) => {
        failsAfter(stop);
        const failure = await updateThatFails(olds);
        assertSerializable(failure.properties);
        assert.equal(failure.id, "the id");
        assert.equal(failure.properties["__provider"], "the shell");
        assert.equal(failure.properties["clusterUid"], clusterUid);
        assert.deepEqual(failure.reasons, [failure.message]);
      }),
      { numRuns: 40 },
    );
  });

  it("resumes after a partial failure: diff reports changes, read and delete work, update finishes", async () => {
    const succeed = sim.run;
    const olds = (await lifecycle.create(sim.inputs)).outs;
    failsAfter({ reached: ["demo-control-plane-1"], hasBackup: true, directory: "/backups" });
    const { properties } = await updateThatFails(olds);
    const news = { ...sim.inputs, ...request };
    assert.deepEqual(await lifecycle.diff("the id", properties, news), { changes: true });
    const read = await lifecycle.read("the id", properties);
    assert.deepEqual(read, { id: "the id", props: properties });
    sim.run = succeed;
    const { outs } = await lifecycle.update("the id", properties, news);
    assert.deepEqual(outs["plan"], []);
    assert.deepEqual(await lifecycle.diff("the id", outs, news), { changes: false });
    const { ran } = sim.calls;
    await lifecycle.delete("the id", properties);
    assert.equal(sim.calls.ran, ran);
  });

  it("reports changes after a partial failure even if the cluster is unreachable", async () => {
    failsAfter({ reached: ["demo-control-plane-1"], hasBackup: true, directory: "/backups" });
    const { properties } = await updateThatFails({});
    sim.openingError = unreachable();
    const news = { ...sim.inputs, ...request };
    assert.deepEqual(await lifecycle.diff("the id", properties, news), { changes: true });
  });

  it("handles a refresh, which passes the last checked inputs as the request", async () => {
    const { inputs } = await lifecycle.check({}, sim.inputs);
    const { outs } = await lifecycle.create(inputs);
    assert.deepEqual(await lifecycle.diff("id", outs, inputs), { changes: false });
    sim.snapshot = withNode(buildSnapshot(), "demo-worker-1", { talosVersion: "1.11.3" });
    sim.now += 31_000;
    const { props } = await lifecycle.read("id", outs);
    assert.notDeepEqual(props, outs);
    assert.deepEqual(await lifecycle.diff("id", props, inputs), { changes: true });
  });

  it("returns the ID and the old values if read fails", async () => {
    const { outs } = await lifecycle.create(sim.inputs);
    sim.openingError = unreachable();
    for (const olds of [outs, { ...outs, schemaVersion: 2 }, { ...outs, requested: undefined }]) {
      assert.deepEqual(await lifecycle.read("the id", olds), { id: "the id", props: olds });
    }
  });

  it("shares one observation between check and diff, unless the credentials differ", async () => {
    const olds = (await lifecycle.create(sim.inputs)).outs;
    const { opened } = sim.calls;
    const { inputs } = await lifecycle.check({}, { ...sim.inputs, ...request });
    assert.deepEqual(await lifecycle.diff("id", olds, inputs), { changes: true });
    assert.equal(sim.calls.opened, opened + 1);
    const another = await fakeEnvironment();
    another.remove();
    const { talosconfig } = another.inputs;
    await lifecycle.diff("id", olds, { ...inputs, talosconfig });
    assert.equal(sim.calls.opened, opened + 2);
  });

  it("observes again after an update, failed or not", async () => {
    const olds = (await lifecycle.create(sim.inputs)).outs;
    const news = { ...sim.inputs, ...request };
    const observesAgain = async () => {
      const { opened } = sim.calls;
      await lifecycle.diff("the id", olds, news);
      assert.equal(sim.calls.opened, opened + 1);
    };
    await lifecycle.check({}, news);
    await lifecycle.update("the id", olds, news);
    await observesAgain();
    failsAfter({ reached: [], hasBackup: false, directory: "/backups" });
    await updateThatFails(olds);
    await observesAgain();
  });

  it("starts no run and no talosctl for check, diff, read and delete", async () => {
    const news = { ...sim.inputs, ...request };
    const { outs } = await lifecycle.create(sim.inputs);
    await lifecycle.check({}, news);
    await lifecycle.diff("id", outs, news);
    await lifecycle.read("id", outs);
    await lifecycle.delete("id", outs);
    assert.deepEqual([sim.calls.ran, sim.calls.talosctl], [0, 0]);
    assert.equal(sim.calls.closed, sim.calls.opened);
  });
});

/** Asserts that the value survives protobuf serialization unchanged. */
function assertSerializable(value: unknown): void {
  const sent = Struct.fromJavaScript(value as never).toJavaScript();
  assert.deepEqual(sent, value);
}

/** The inputs without the credential that conflicts with the named one. */
function withoutConflict(inputs: Properties, name: string): Properties {
  if (name !== "talosconfigPath") return inputs;
  const { talosconfig: _talosconfig, ...others } = inputs;
  return others;
}
