import assert from "node:assert/strict";
import { assertLike } from "./assert-like";

describe("assertLike", () => {
  const reason = "node cp-1 runs 1.13.0 (a+b).";

  it("skips text at each ellipsis, at any depth", () => {
    assertLike([{ reason, count: 1 }], [{ reason: "… cp-1 … 1.13.0 (a+b).", count: 1 }]);
  });

  for (const [title, actual, expected] of [
    ["another name", reason, "… cp-2 …"],
    ["the start of a version", reason, "… 1.13 …"],
    ["the end of a version", reason, "… 13.0 …"],
    ["the start of a name", reason, "… cp …"],
    ["another order", reason, "… 1.13.0 … cp-1 …"],
    ["extra text at the start", reason, "cp-1 …"],
    ["extra text at the end", reason, "… 1.13.0"],
    ["an extra line", `${reason}\n${reason}`, "node …"],
    ["an extra item", [reason, reason], ["node …"]],
    ["a missing item", [], ["…"]],
    ["an extra property", { reason, count: 1 }, { reason: "…" }],
    ["undefined", undefined, "…"],
  ] as const) {
    it(`fails on ${title}`, () => {
      assert.throws(() => {
        assertLike(actual, expected);
      }, assert.AssertionError);
    });
  }
});
