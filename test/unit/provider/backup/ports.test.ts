import assert from "node:assert/strict";
import { SealingError, StoreError } from "../../../../provider/backup/ports";

describe("StoreError", () => {
  it("is known by its name and keeps what caused it", () => {
    const cause = new Error("socket hang up");
    const error = new StoreError("the bucket does not answer", { cause });
    assert.equal(String(error), "StoreError: the bucket does not answer");
    assert.equal(error.cause, cause);
  });
});

describe("SealingError", () => {
  it("is told by its name, also where it was loaded twice", () => {
    const error = new SealingError("it is cut off");
    assert.equal(String(error), "SealingError: it is cut off");
    assert.ok(error instanceof Error);
  });
});
