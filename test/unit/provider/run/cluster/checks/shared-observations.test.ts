import assert from "node:assert/strict";
import type { Focus } from "../../../../../../provider/observe/settled-workers";
import {
  oneAtATime,
  sharedObservations,
} from "../../../../../../provider/run/cluster/checks/shared-observations";
import { buildSnapshot } from "../../../../../support/snapshot-builder";

/** Wraps a call whose results the test resolves manually. */
function manualCall() {
  const pending: { resolve: (n: number) => void; reject: (error: Error) => void }[] = [];
  const call = oneAtATime(
    () => new Promise<number>((resolve, reject) => pending.push({ resolve, reject })),
  );
  const turn = () => new Promise<void>((resolve) => setImmediate(resolve));
  return { pending, call, turn };
}

describe("oneAtATime", () => {
  it("shares the next call among callers that arrive while one runs", async () => {
    const { pending, call, turn } = manualCall();
    const first = call();
    const others = [call(), call(), call()];
    assert.equal(pending.length, 1);
    pending[0]?.resolve(1);
    assert.equal(await first, 1);
    await turn();
    assert.equal(pending.length, 2);
    pending[1]?.resolve(2);
    assert.deepEqual(await Promise.all(others), [2, 2, 2]);
  });

  it("never returns a result that predates the call", async () => {
    const { pending, call, turn } = manualCall();
    const first = call();
    pending[0]?.resolve(1);
    await first;
    await turn();
    const second = call();
    assert.equal(pending.length, 2);
    pending[1]?.resolve(2);
    assert.equal(await second, 2);
  });

  it("continues after a failed call", async () => {
    const { pending, call, turn } = manualCall();
    const first = call();
    const second = call();
    pending[0]?.reject(new Error("away"));
    await assert.rejects(first, /away/);
    await turn();
    pending[1]?.resolve(2);
    assert.equal(await second, 2);
  });
});

describe("sharedObservations", () => {
  const cases: readonly [string, readonly (Focus | undefined)[], Focus | undefined][] = [
    [
      "the workers of all callers",
      [{ nodes: ["a"] }, {}, { nodes: ["b"] }],
      { isSafetyCheck: false, nodes: ["a", "b"] },
    ],
    [
      "live, if one caller is a safety check",
      [{}, { isSafetyCheck: true }],
      { isSafetyCheck: true, nodes: [] },
    ],
    ["all nodes, if one caller needs them", [{ nodes: ["a"] }, undefined, {}], undefined],
  ];
  for (const [title, waiting, expected] of cases)
    it(`reads ${title}`, async () => {
      const requested: (Focus | undefined)[] = [];
      const observe = sharedObservations((focus) => {
        requested.push(focus);
        return Promise.resolve(buildSnapshot());
      });
      await Promise.all([observe(), ...waiting.map((focus) => observe(focus))]);
      assert.deepEqual(requested, [undefined, expected]);
    });
});
