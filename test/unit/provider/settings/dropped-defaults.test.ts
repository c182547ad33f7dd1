import assert from "node:assert/strict";
import { render } from "../../../../provider/errors/render";
import { describeDroppedDefaults } from "../../../../provider/settings/dropped-defaults";

describe("defaults of Pulumi.yaml that a stack drops", () => {
  const inherited = { "p:timeouts": { runSeconds: "4h" }, "p:lease": { waitSeconds: "15m" } };
  const limit = "pulumi config set --path timeouts.runSeconds 4h";
  for (const [title, own, command] of [
    ["another field", { "p:timeouts": { nodeSeconds: "30m" } }, limit],
    ["another field as JSON", { "p:timeouts": '{"nodeSeconds":60}' }, limit],
    [
      "two objects",
      { "p:timeouts": { nodeSeconds: 60 }, "p:lease": { name: "other" } },
      `pulumi config set --path lease.waitSeconds 15m && ${limit}`,
    ],
    ["the same field with another value", { "p:timeouts": { runSeconds: 60 } }, undefined],
    ["an encrypted object", { "p:timeouts": { secure: "v1:abc" } }, undefined],
    ["no such object", { "p:workers": { parallel: 2 } }, undefined],
  ] as const)
    it(`are ${command === undefined ? "not reported" : "reported with a command"} if the stack sets ${title}`, () => {
      const warning = describeDroppedDefaults({ projectName: "p", own, inherited, misplaced: [] });
      assert.equal(warning && render(warning).split("\n  ").at(-1), command);
    });
});
