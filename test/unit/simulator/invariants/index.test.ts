import assert from "node:assert/strict";
import { appointReferee, invariants, watchInvariants } from "../../../../simulator/invariants";
import type { Invariant } from "../../../../simulator/invariants/invariant";
import { announce } from "../../../../simulator/cluster/record";
import { exportsOf } from "../../../support/exports-of";
import { smallWorld } from "../cluster/fixtures/small-world";

describe("the list of invariants", () => {
  it("holds every property that there is", async () => {
    const all = await exportsOf("simulator/invariants");
    const declared = all.filter(
      (value) => typeof (value as Invariant | undefined)?.watch === "function",
    );
    assert.deepEqual(new Set(declared), new Set(invariants));
  });

  it("finds nothing in a world where nothing happens", () => {
    const { world, clock } = smallWorld();
    const referee = watchInvariants(world);
    clock.advance(3_600_000);
    assert.deepEqual(referee.finish(), []);
  });
});

const strict: Invariant = {
  name: "strict",
  watch: (_world, report, { workersDown }) => ({
    onChange() {
      report(`changed, ${JSON.stringify(workersDown)}`);
    },
    onFinish() {
      report("ended");
    },
  }),
};

describe("appointReferee", () => {
  it("tells each violation once, to the caller and in the world", () => {
    const { world, clock } = smallWorld();
    const referee = appointReferee(world, [strict], {});
    clock.advance(3);
    announce(world, { kind: "etcd" });
    announce(world, { kind: "etcd" });
    assert.deepEqual(referee.violations(), [{ at: 3, invariant: "strict", detail: "changed, 1" }]);
    assert.deepEqual(world.violations, referee.violations());
  });

  it("judges the end once and looks no more after it", () => {
    const { world } = smallWorld();
    const referee = appointReferee(world, [strict], { workersDown: 2 });
    assert.equal(referee.finish().length, 1);
    assert.equal(referee.finish().length, 1);
    announce(world, { kind: "etcd" });
    assert.equal(world.violations.length, 1);
  });
});
