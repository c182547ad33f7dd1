import assert from "node:assert/strict";
import { liveTableWidth } from "../../../../../provider/adapters/system/terminal";

describe("liveTableWidth", () => {
  const gnu = "speed 38400 baud; rows 24; columns 80; line = 0;\n";
  for (const [name, settings, width] of [
    ["raw mode with GNU stty", `${gnu}-isig -icanon -iexten -echo`, 80],
    [
      "raw mode with BSD stty",
      "speed 9600 baud; 24 rows; 120 columns;\nlflags: -icanon -isig",
      120,
    ],
    ["the normal mode, as with --diff", `${gnu}isig icanon iexten echo`, undefined],
    ["a pager", `${gnu}isig -icanon iexten -echo`, undefined],
    ["an unknown size", "rows 0; columns 0;\n-isig -icanon", undefined],
    ["no terminal", "", undefined],
  ] as const)
    it(`is ${width} for ${name}`, () => {
      assert.equal(
        liveTableWidth(() => settings),
        width,
      );
    });
});
