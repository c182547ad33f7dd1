import assert from "node:assert/strict";
import { stepTitle } from "../../../cli/run-status";

describe("stepTitle", () => {
  for (const [id, title] of [
    ["back-up-etcd", "Back up etcd"],
    ["roll-back", "Roll back"],
    ["of-another-release", "of-another-release"],
  ] as const)
    it(`shows ${id} as "${title}"`, () => assert.equal(stepTitle(id), title));
});
