import assert from "node:assert/strict";
import { PortError } from "../../../provider/ports";

describe("PortError", () => {
  it("has a kind, a message and a cause", () => {
    const cause = new Error("connect ECONNREFUSED");
    const error = new PortError({ kind: "unreachable", message: "nothing answers" }, { cause });
    assert.ok(error instanceof Error);
    assert.deepEqual(
      [error.name, error.kind, error.message, error.cause],
      ["PortError", "unreachable", "nothing answers", cause],
    );
  });

  it("redacts its message", () => {
    const message = "GET https://ann:quiet@cp-1 failed";
    const error = new PortError({ kind: "other", message });
    assert.equal(error.message, "GET https://[redacted]@cp-1 failed");
  });

  it("keeps its kind through a promise", async () => {
    const failing = Promise.reject(new PortError({ kind: "conflict", message: "stale" }));
    await assert.rejects(failing, { name: "PortError", kind: "conflict" });
  });
});
