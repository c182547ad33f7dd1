import assert from "node:assert/strict";
import { configurationLocation } from "../../../../provider/backup/previous-configurations";

const file = "demo-1-T.w-1.machine-configuration.yaml.age";

describe("configurationLocation", () => {
  for (const [path, expected] of [
    ["/b/demo-1-T.snapshot.age", `/b/${file}`],
    ["s3://b/demo-1-T.snapshot.age", `s3://b/${file}`],
    ["/b/demo-1-T.untried.age", undefined],
  ] as const) {
    it(`is ${expected ?? "unknown"} for a backup at ${path}`, () => {
      const backup = { path, size: 1, sha256: "", etcdRevision: 1 };
      assert.equal(configurationLocation(backup, "w-1"), expected);
    });
  }
});
