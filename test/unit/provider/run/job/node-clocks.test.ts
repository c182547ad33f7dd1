import assert from "node:assert/strict";
import { findWrongClocks } from "../../../../../provider/run/job/node-clocks";

describe("findWrongClocks", () => {
  for (const [title, ageMs, expected] of [
    ["a Lease that was just renewed", 0, undefined],
    ["the oldest Lease of a Ready node", 50_000, undefined],
    ["a clock that is behind", 900_000, -900_000],
    ["a clock that is ahead", -7_200_000, 7_200_000],
  ] as const)
    it(`finds an offset of ${expected} for ${title}`, () => {
      const now = 10_000_000;
      assert.equal(findWrongClocks(new Map([["w-1", now - ageMs]]), now).get("w-1"), expected);
    });
});
