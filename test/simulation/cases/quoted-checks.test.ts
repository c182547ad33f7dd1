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

describe("the values that a failed health check has read", () => {
  const value = "host=db correct-horse";
  for (const [kind, expr] of [
    ["ConfigMap", 'object.data.dsn.contains("sslmode")'],
    ["ConfigMap", "int(object.data.dsn) > 0"],
    ["Secret", 'object.data.dsn.contains("sslmode")'],
  ] as const)
    it(`are at most in the terminal, for ${expr} on a ${kind}`, async () => {
      const stack = await existingStack();
      const metadata = { namespace: "default", name: "settings" };
      stack.sim.kubernetes.create({ apiVersion: "v1", kind, metadata, data: { dsn: value } });
      const healthChecks = [{ apiVersion: "v1", kind, ...metadata, expr, timeout: "30s" }];
      const { code, text } = await stack.up({ talosVersion: "1.13.4", healthChecks });
      const stored = [text, JSON.stringify([stack.state, stack.sim.kubernetes.list("Lease")])];
      assert.deepEqual([code, stored.join().includes(value)], ["HEALTH_CHECK_CLOSED", false]);
      assert.equal(stack.lines.join().includes(value), kind !== "Secret");
    });
});
