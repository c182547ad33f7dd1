import assert from "node:assert/strict";
import { EncryptionError, StoreError } from "../../../../provider/backup/ports";

describe("StoreError", () => {
  it("has its name and keeps its cause", () => {
    const cause = new Error("socket hang up");
    const error = new StoreError("the bucket does not answer", { cause });
    assert.equal(String(error), "StoreError: the bucket does not answer");
    assert.equal(error.cause, cause);
  });
});

describe("EncryptionError", () => {
  it("is identified by its name, even if the module was loaded twice", () => {
    const error = new EncryptionError("it is cut off");
    assert.equal(String(error), "EncryptionError: it is cut off");
    assert.ok(error instanceof Error);
  });
});
