import assert from "node:assert/strict";
import { problemOf } from "../../../../../../provider/run/recovery/rollback/outcomes";
import { sampleError } from "../../../../../support/sample-error";

describe("problemOf", () => {
  it("returns nothing for a verification that passes", async () => {
    assert.equal(await problemOf(Promise.resolve()), undefined);
  });

  it("returns the error of a verification that fails", async () => {
    const error = sampleError("CHECKS_FAILED");
    assert.equal(await problemOf(Promise.reject(error)), error);
  });

  for (const code of [
    "RUN_STOPPED",
    "LEASE_LOST",
    "CONNECTION_LOST",
    "CORDON_NOT_RESTORED",
  ] as const)
    it(`does not take ${code} for a sign of bad health`, async () => {
      await assert.rejects(problemOf(Promise.reject(sampleError(code))), { code });
    });

  it("does not take a defect for one", async () => {
    await assert.rejects(problemOf(Promise.reject(new TypeError())), TypeError);
  });
});
