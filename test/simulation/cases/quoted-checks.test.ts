import assert from "node:assert/strict";
import { existingStack } from "./existing-stack";

describe("the expression of a failed health check", () => {
  for (const [marker, isSecret] of [
    ["plain-41c7", false],
    ["secret-9be2", true],
  ] as const)
    it(`is ${isSecret ? "redacted if it is a secret" : "quoted"} in the error and the outputs`, async () => {
      const stack = await existingStack();
      const expr = `!status.nodeInfo.osImage.contains("1.13.4") || metadata.name == "${marker}"`;
      const { code, text } = await stack.up({
        talosVersion: "1.13.4",
        rollbackOnFailure: false,
        healthChecks: [{ apiVersion: "v1", kind: "Node", expr, timeout: "30s" }],
        __secrets: isSecret ? [{ name: "expr", value: expr }] : [],
      });
      // Pulumi encrypts these two.
      const { healthChecks: _checks, __secrets: _secrets, ...outputs } = stack.state.outputs;
      const quoted = [text, JSON.stringify(outputs)].map((each) => each.includes(marker));
      assert.deepEqual([code, ...quoted], ["HEALTH_CHECK_CLOSED", !isSecret, !isSecret]);
    });
});
