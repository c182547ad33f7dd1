import assert from "node:assert/strict";
import { outputAt } from "../../../../provider/model/output-path";

describe("outputAt", () => {
  const outputs = { "a.b": "flat", a: { b: "hidden", c: [{ "admin.yaml": "deep" }] }, text: "x" };
  for (const [path, expected] of [
    ["text", "x"],
    ["a.b", "flat"],
    ['a.c[0]["admin.yaml"]', "deep"],
    ["a.c[1].d", undefined],
    ["text.length", undefined],
    ["a.constructor", undefined],
  ] as const)
    it(`returns ${String(expected)} for ${path}`, () => {
      assert.equal(outputAt(outputs, path), expected);
    });
});
