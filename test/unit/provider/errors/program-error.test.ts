import assert from "node:assert/strict";
import { RunError } from "@pulumi/pulumi";
import { programError } from "../../../../provider/errors/program-error";

describe("programError", () => {
  it("gives Pulumi the message, and no stack frames to format", () => {
    const error = programError("The stack dev has no output.\nExport it there.");
    assert.ok(RunError.isInstance(error));
    assert.equal(error.stack, "Error: The stack dev has no output.\nExport it there.");
  });

  it("redacts a secret that was passed as a name", () => {
    const { message, stack } = programError('no output "context: a\nkey: LS0tLS1CRUdJTiBLRVk="');
    assert.equal(message, 'no output "context: a\nkey: [redacted]"');
    assert.equal(stack, `Error: ${message}`);
  });
});
