import assert from "node:assert/strict";
import { journalKey } from "../../../../provider/ports/leases";

describe("journalKey", () => {
  it("names the ConfigMap beside the lease", () => {
    assert.deepEqual(journalKey({ namespace: "kube-system", name: "upgrader" }), {
      namespace: "kube-system",
      name: "upgrader-journal",
    });
  });
});
