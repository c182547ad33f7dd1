import assert from "node:assert/strict";
import { fallbackAnnotation } from "../../../provider/model/fallback";
import { armFault } from "../../../simulator/cluster/faults";
import { nodeAnnotations } from "../../simulation/node-objects";
import { pastedSettings } from "../../support/paste";
import { mutationsOf, openFixture, runningOn, type Fixture } from "./support/fixture";

const node = "demo-control-plane-2";
const printedEntries = ["control-plane-downtime", `retry-fallback:${node}@1.13.0`];

describe("engine: a node that fell back", function () {
  let fixture: Fixture;
  let clearFault: () => void;
  const request = { talosVersion: "1.13.0", upgradeType: "os" };
  const annotation = () => nodeAnnotations(fixture.simulator.sim, node)[fallbackAnnotation];

  before(async () => {
    fixture = await openFixture({ sim: { controlPlanes: 3, workers: 0 } });
    await fixture.openStack("dev");
    fixture.configure(request);
    clearFault = armFault(fixture.simulator.sim, { kind: "boot-fallback", node });
  });

  after(() => {
    fixture.close();
  });

  it("stops the run, and is recorded on its Node and in the outputs", async () => {
    const output = await fixture.fails("up");
    assert.match(output, /Code: NODE_FELL_BACK\b/);
    assert.match(
      output,
      /Changed so far: .*upgrade of demo-control-plane-2 to \S+ \S+ was started/,
    );
    assert.match(annotation() ?? "", /"old-slot".*:v1\.13\.0/);
    assert.match(fixture.engine.state("dev"), /"fallbacks":\[\{[^}]*demo-control-plane-2/);
    assert.ok(runningOn(fixture).includes(`${node} 1.12.0 1.34.1`));
  });

  it("is not retried by a plain up, which prints the reason and the setting that allows it", async () => {
    clearFault();
    const before = mutationsOf(fixture).length;
    const output = await fixture.fails("up");
    assert.match(output, /NODE_FELL_BACK_BEFORE/);
    assert.equal(pastedSettings(output).get("allow"), JSON.stringify(printedEntries));
    assert.deepEqual(mutationsOf(fixture).slice(before), []);
  });

  it("is not retried if its annotation was removed, because the Lease records it", async () => {
    const { kubernetes } = fixture.simulator.sim;
    const object = kubernetes.get("Node", undefined, node);
    assert.ok(object);
    const { [fallbackAnnotation]: _removed, ...annotations } = object.metadata.annotations ?? {};
    kubernetes.update({ ...object, metadata: { ...object.metadata, annotations } });
    const output = await fixture.fails("preview");
    assert.match(output, /NODE_FELL_BACK_BEFORE/);
  });

  it("is not retried if the Lease was deleted too, because the state records it", async () => {
    fixture.simulator.sim.kubernetes.delete("Lease", "kube-system", "pulumi-talos-upgrade");
    const before = mutationsOf(fixture).length;
    const preview = await fixture.succeeds("preview");
    assert.match(preview.output, /pulumi up will be refused/);
    const output = await fixture.fails("up");
    assert.match(output, /NODE_FELL_BACK_BEFORE/);
    assert.deepEqual(mutationsOf(fixture).slice(before), []);
  });

  it("is upgraded when allow lists it, and its fallback record is cleared", async () => {
    fixture.configure({ ...request, allow: printedEntries });
    await fixture.succeeds("up");
    assert.ok(runningOn(fixture).every((line) => line.includes(" 1.13.0 ")));
    assert.equal(annotation(), undefined);
    assert.doesNotMatch(fixture.engine.state("dev"), /"fallbacks":\s*\[\s*\{/);
    const again = await fixture.succeeds("preview --expect-no-changes");
    assert.equal(pastedSettings(again.output).get("allow"), '["control-plane-downtime"]');
  });
});
