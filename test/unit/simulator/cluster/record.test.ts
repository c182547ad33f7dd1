import assert from "node:assert/strict";
import { announce, recordFact, recordMutation } from "../../../../simulator/cluster/record";
import type { SimulatedChange } from "../../../../simulator/cluster/types";
import { smallSimulated } from "./fixtures/small-world";

describe("the record of a world", () => {
  it("keeps mutations and facts apart, with their time, and tells them", () => {
    const { sim, clock } = smallSimulated();
    const told: SimulatedChange[] = [];
    sim.listeners.add((change) => told.push(change));
    clock.advance(5);
    recordMutation(sim, { node: "a", action: "reboot", detail: "default" });
    recordFact(sim, { node: "a", action: "down", detail: "reboot" });
    assert.deepEqual(sim.log, [
      { at: 5, node: "a", action: "reboot", detail: "default", isMutation: true },
      { at: 5, node: "a", action: "down", detail: "reboot", isMutation: false },
    ]);
    assert.deepEqual(
      told,
      sim.log.map((entry) => ({ kind: "log", entry })),
    );
  });

  it("lets a listener leave while it is told", () => {
    const { sim } = smallSimulated();
    let count = 0;
    const once = () => {
      count += 1;
      sim.listeners.delete(once);
    };
    sim.listeners.add(once);
    announce(sim, { kind: "etcd" });
    announce(sim, { kind: "etcd" });
    assert.equal(count, 1);
  });
});
