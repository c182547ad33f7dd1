import assert from "node:assert/strict";
import { v1 } from "../../../provider/lifecycle";

describe("lifecycle", () => {
  it("exports the methods that the serialized provider calls", () => {
    assert.deepEqual(Object.keys(v1).sort(), [
      "check",
      "create",
      "delete",
      "diff",
      "read",
      "update",
    ]);
  });

  it("validates against the local file system", async () => {
    const { failures } = await v1.check({}, { backup: { directory: "/tmp/backups" } });
    assert.deepEqual(
      failures.map(({ reason }) => reason.split(" ", 1)[0]),
      ["talosVersion", "kubernetesVersion", "talosconfig", "backup.directory"],
    );
  });
});
