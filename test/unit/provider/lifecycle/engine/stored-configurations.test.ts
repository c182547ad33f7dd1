import assert from "node:assert/strict";
import { createLifecycle } from "../../../../../provider/lifecycle/engine/create-lifecycle";
import { fakeEnvironment, type FakeEnvironment } from "../support/fake-dependencies";

describe("stored machine configurations", () => {
  let sim: FakeEnvironment;

  beforeEach(async () => {
    sim = await fakeEnvironment();
  });

  afterEach(() => {
    sim.remove();
  });

  it("are mentioned in the preview of a Kubernetes upgrade", async () => {
    await createLifecycle(sim.dependencies).check(
      {},
      { ...sim.inputs, kubernetesVersion: "1.35.1" },
    );
    assert.equal(sim.logs.filter((line) => /configurations.*1\.35\.1/.test(line)).length, 1);
  });

  it("are mentioned once in an update", async () => {
    const lifecycle = createLifecycle(sim.dependencies);
    const inputs = { ...sim.inputs, kubernetesVersion: "1.35.1" };
    await lifecycle.check({}, inputs);
    await lifecycle.create(inputs);
    assert.equal(sim.logs.filter((line) => /configurations.*1\.35\.1/.test(line)).length, 1);
  });

  // The cluster runs 1.34.1.
  for (const [title, stored, requested, isReported] of [
    ["is older than the state", { kubernetesVersion: "1.35.1" }, "1.35.1", true],
    ["is as in the state", {}, "1.35.1", false],
    ["went back on request", { kubernetesVersion: "1.34.3" }, "1.34.1", false],
    ["is another cluster's", { kubernetesVersion: "1.35.1", clusterUid: "other" }, "1.35.1", false],
  ] as const)
    it(`are ${isReported ? "" : "not "}blamed if Kubernetes ${title}`, async () => {
      const lifecycle = createLifecycle(sim.dependencies);
      const { outs } = await lifecycle.create(sim.inputs);
      const inputs = { ...sim.inputs, kubernetesVersion: requested };
      await lifecycle.diff("id", { ...outs, ...stored }, inputs);
      const warnings = sim.logs.filter((line) => /^warning: .*configuration/.test(line));
      assert.equal(warnings.length, Number(isReported));
    });
});
