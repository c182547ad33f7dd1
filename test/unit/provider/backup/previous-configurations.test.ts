import assert from "node:assert/strict";
import { configurationLocation } from "../../../../provider/backup/previous-configurations";

const file = "demo-1-T.w-1.machine-configuration.yaml";

describe("configurationLocation", () => {
  for (const [places, expected] of [
    [["/b/demo-1-T.snapshot"], `/b/${file}`],
    [["/b/demo-1-T.snapshot.age"], `/b/${file}.age`],
    [["s3://b/demo-1-T.snapshot.age"], `s3://b/${file}.age`],
    [["s3://b/demo-1-T.snapshot", "/b/demo-1-T.snapshot"], `/b/${file}`],
    [["s3://b/demo-1-T.snapshot"], undefined],
    [["/b/demo-1-T.untried"], undefined],
  ] as const) {
    it(`is ${expected ?? "unknown"} for a backup at ${places.join(" and ")}`, () => {
      const backup = { path: places[0], places: [...places], size: 1, sha256: "", etcdRevision: 1 };
      assert.equal(configurationLocation(backup, "w-1"), expected);
    });
  }
});
