import assert from "node:assert/strict";
import { render } from "../../../../provider/errors/render";
import { describeDroppedDefaults } from "../../../../provider/settings/dropped-defaults";

describe("defaults of Pulumi.yaml that a stack drops", () => {
  const inherited = { "p:drain": { surge: true }, "p:lease": { waitSeconds: "15m" } };
  const surge = "pulumi config set --path drain.surge true";
  for (const [title, own, command] of [
    ["another field", { "p:drain": { pauseSeconds: "30m" } }, surge],
    ["another field as JSON", { "p:drain": '{"barePods":"evict"}' }, surge],
    [
      "two objects",
      { "p:drain": { barePods: "evict" }, "p:lease": { name: "other" } },
      `${surge} && pulumi config set --path lease.waitSeconds 15m`,
    ],
    ["the same field with another value", { "p:drain": { surge: false } }, undefined],
    ["an encrypted object", { "p:drain": { secure: "v1:abc" } }, undefined],
    ["no such object", { "p:timeouts": { runSeconds: 60 } }, undefined],
  ] as const)
    it(`are ${command === undefined ? "not reported" : "reported with a command"} if the stack sets ${title}`, () => {
      const warning = describeDroppedDefaults({ projectName: "p", own, inherited, misplaced: [] });
      assert.equal(warning && render(warning).split("\n  ").at(-1), command);
    });
});
