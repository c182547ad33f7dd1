import assert from "node:assert/strict";
import { fallbackAnnotation } from "../../../provider/model/fallback";
import { armFault } from "../../../simulator/cluster/faults";
import { nodeAnnotations } from "../../simulation/node-objects";
import { mutationsOf, openStage, runningOn, type Stage } from "./support/stage";

const node = "demo-control-plane-2";

describe("engine: a node that fell back", function () {
  let stage: Stage;
  let clearFault: () => void;
  const request = { talosVersion: "1.13.0", upgradeType: "os" };
  const annotation = () => nodeAnnotations(stage.simulator.sim, node)[fallbackAnnotation];

  before(async () => {
    stage = await openStage({ sim: { controlPlanes: 3, workers: 0 } });
    await stage.openStack("dev");
    stage.configure(request);
    clearFault = armFault(stage.simulator.sim, { kind: "boot-fallback", node });
  });

  after(() => {
    stage.close();
  });

  it("stops the run, and is recorded on its Node and in the outputs", async () => {
    const output = await stage.fails("up");
    assert.match(output, /Code: NODE_FELL_BACK\b/);
    assert.match(
      output,
      /Changed so far: .*upgrade of demo-control-plane-2 to \S+ \S+ was started/,
    );
    assert.match(annotation() ?? "", /"old-slot".*:v1\.13\.0/);
    assert.match(stage.engine.state("dev"), /"fallbacks":\[\{[^}]*demo-control-plane-2/);
    assert.ok(runningOn(stage).includes(`${node} 1.12.0 1.34.1`));
  });

  it("is not retried by a plain up, which prints the reason and the setting that allows it", async () => {
    clearFault();
    const before = mutationsOf(stage).length;
    const output = await stage.fails("up");
    assert.match(output, /NODE_FELL_BACK_BEFORE/);
    assert.match(
      output,
      /allow: \["control-plane-downtime", "retry-fallback:demo-control-plane-2"\]/,
    );
    assert.deepEqual(mutationsOf(stage).slice(before), []);
  });

  it("is not retried if its annotation was removed, because the Lease records it", async () => {
    const { kubernetes } = stage.simulator.sim;
    const object = kubernetes.get("Node", undefined, node);
    assert.ok(object);
    const { [fallbackAnnotation]: _removed, ...annotations } = object.metadata.annotations ?? {};
    kubernetes.update({ ...object, metadata: { ...object.metadata, annotations } });
    const output = await stage.fails("preview");
    assert.match(output, /NODE_FELL_BACK_BEFORE/);
  });

  it("is not retried if the Lease was deleted too, because the state records it", async () => {
    stage.simulator.sim.kubernetes.delete("Lease", "kube-system", "pulumi-talos-upgrade");
    const before = mutationsOf(stage).length;
    const preview = await stage.succeeds("preview");
    assert.match(preview.output, /pulumi up will be refused/);
    const output = await stage.fails("up");
    assert.match(output, /NODE_FELL_BACK_BEFORE/);
    assert.deepEqual(mutationsOf(stage).slice(before), []);
  });

  it("is upgraded when allow lists it, and its fallback record is cleared", async () => {
    const allow = ["control-plane-downtime", `retry-fallback:${node}`];
    stage.configure({ ...request, allow });
    await stage.succeeds("up");
    assert.ok(runningOn(stage).every((line) => line.includes(" 1.13.0 ")));
    assert.equal(annotation(), undefined);
    assert.doesNotMatch(stage.engine.state("dev"), /"fallbacks":\s*\[\s*\{/);
    const again = await stage.succeeds("preview --expect-no-changes");
    assert.match(again.output, /that node did not fall back\. Remove it/);
  });
});
