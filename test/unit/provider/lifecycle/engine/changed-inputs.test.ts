import assert from "node:assert/strict";
import { changedInputs } from "../../../../../provider/lifecycle/engine/changed-inputs";

describe("changedInputs", () => {
  for (const [name, olds, news, expected] of [
    ["a new plan as an addition", { plan: ["old"] }, { plan: ["new"] }, { plan: "ADD" }],
    ["the same plan, which is still pending", { plan: ["a"] }, { plan: ["a"] }, { plan: "ADD" }],
    ["nothing of a finished plan", { plan: ["old"] }, { plan: [] }, {}],
    [
      "each argument that differs",
      { talosVersion: "1.12.0", allow: ["downgrade"], drain: { a: 1 }, __provider: "x" },
      { talosVersion: "1.13.0", nodes: ["w-1"], drain: { a: 1 }, __provider: "y" },
      { talosVersion: "UPDATE", allow: "DELETE", nodes: "ADD" },
    ],
  ] as const)
    it(`shows ${name}`, () => {
      assert.deepEqual(Object.fromEntries(changedInputs(olds, news)), expected);
    });
});
