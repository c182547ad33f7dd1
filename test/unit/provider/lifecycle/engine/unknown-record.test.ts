import assert from "node:assert/strict";
import { pauseUpgrades, resumeUpgrades } from "../../../../../cli/pause";
import { breakLease } from "../../../../../cli/lease";
import { defaultLease } from "../../../../../provider/inputs/defaults";
import { createLifecycle } from "../../../../../provider/lifecycle/engine/create-lifecycle";
import { recordAnnotation } from "../../../../../provider/ports/leases";
import { heldLease } from "../../../cli/lease/held-lease";
import { freeLease } from "../../state/build-record";
import { fakeEnvironment, type FakeEnvironment } from "../support/fake-dependencies";

const record = '{"version":3,"holds":["1.13.0"]}';
const code = "RUN_RECORD_UNSUPPORTED";

describe("a run record of an unknown version", () => {
  let sim: FakeEnvironment;
  beforeEach(async () => {
    sim = await fakeEnvironment();
  });
  afterEach(() => {
    sim.remove();
  });

  const pending = () => ({ ...sim.inputs, talosVersion: "1.13.0", kubernetesVersion: "1.35.1" });
  const assertUntouched = async (): Promise<void> => {
    assert.equal(sim.calls.ran, 0);
    assert.equal(sim.leases.writes.length, 1);
    assert.equal((await sim.leases.read(defaultLease))?.annotations[recordAnnotation], record);
  };

  for (const isPending of [true, false])
    it(`fails the preview and the update ${isPending ? "of an upgrade" : "with nothing pending"}`, async () => {
      await sim.leases.create(freeLease(record));
      const inputs = isPending ? pending() : sim.inputs;
      const lifecycle = createLifecycle(sim.dependencies);
      const { failures } = await lifecycle.check({}, inputs);
      assert.match(JSON.stringify(failures), new RegExp(code));
      await assert.rejects(lifecycle.create(inputs), new RegExp(code));
      await assertUntouched();
    });

  for (const holder of ["", "a run that has died"])
    it(`blocks a run that had planned without it, if the holder is "${holder}"`, async () => {
      const withTalosctl: typeof sim.dependencies.withTalosctl = async (options, work) => {
        await sim.leases.create({ ...freeLease(record), holder });
        return sim.dependencies.withTalosctl(options, work);
      };
      const lifecycle = createLifecycle({ ...sim.dependencies, withTalosctl });
      await assert.rejects(lifecycle.create(pending()), new RegExp(code));
      await assertUntouched();
    });

  it("does not block a refresh or a destroy", async () => {
    const lifecycle = createLifecycle(sim.dependencies);
    const { id, outs } = await lifecycle.create(sim.inputs);
    await sim.leases.create(freeLease(record));
    const { props } = await lifecycle.read(id, { ...outs, nodes: [] });
    assert.deepEqual(props["nodes"], outs["nodes"]);
    await lifecycle.diff(id, props, sim.inputs);
    await lifecycle.delete(id, props);
    await assertUntouched();
  });

  it("is kept by pause, resume and unlock", async () => {
    const access = await heldLease({ annotations: { [recordAnnotation]: record } });
    await pauseUpgrades(access, { by: "bob", reason: "incident" });
    await resumeUpgrades(access);
    await breakLease(access, () => Promise.resolve(true));
    const lease = await access.leases.read(access.request);
    assert.deepEqual([lease?.holder, lease?.annotations], ["", { [recordAnnotation]: record }]);
  });
});
