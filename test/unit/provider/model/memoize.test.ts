import assert from "node:assert/strict";
import { memoize } from "../../../../provider/model/memoize";

/** A memoized function that records its calls. */
function counted(limit: number) {
  const calls: string[] = [];
  const length = memoize(limit, (text) => {
    calls.push(text);
    if (text === "bad") throw new Error("bad");
    return text === "" ? undefined : text.length;
  });
  return { calls, length };
}

describe("memoize", () => {
  it("computes each result once, including undefined", () => {
    const { calls, length } = counted(10);
    assert.deepEqual(["a", "bb", "a", "", ""].map(length), [1, 2, 1, undefined, undefined]);
    assert.deepEqual(calls, ["a", "bb", ""]);
  });

  it("evicts only the oldest result when full", () => {
    const { calls, length } = counted(2);
    for (const text of ["a", "bb", "", "bb", "", "a"]) length(text);
    assert.deepEqual(calls, ["a", "bb", "", "a"]);
  });

  it("does not cache errors", () => {
    const { calls, length } = counted(2);
    assert.throws(() => length("bad"), /bad/);
    assert.throws(() => length("bad"), /bad/);
    assert.deepEqual(calls, ["bad", "bad"]);
  });
});
