import assert from "node:assert/strict";
import {
  attemptAnnotation,
  fallbackKinds,
  fallbackAnnotation,
} from "../../../../provider/model/fallback";

describe("the fallback annotations", () => {
  // Kubernetes: an annotation key has a DNS prefix and a name of at most 63 characters.
  it("are valid and distinct keys", () => {
    for (const key of [attemptAnnotation, fallbackAnnotation]) {
      assert.match(key, /^[a-z.-]+\/[a-z-]{1,63}$/);
    }
    assert.notEqual(attemptAnnotation, fallbackAnnotation);
  });

  it("have distinct kinds", () => {
    assert.equal(new Set(fallbackKinds).size, fallbackKinds.length);
  });
});
