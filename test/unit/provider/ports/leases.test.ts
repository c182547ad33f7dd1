import assert from "node:assert/strict";
import { journalKey } from "../../../../provider/ports/leases";

describe("journalKey", () => {
  it("derives the ConfigMap from the Lease", () => {
    assert.deepEqual(journalKey({ namespace: "kube-system", name: "upgrader" }), {
      namespace: "kube-system",
      name: "upgrader-journal",
    });
  });
});
