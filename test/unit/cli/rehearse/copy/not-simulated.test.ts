import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { describeGaps, type Gap } from "../../../../../cli/rehearse/copy/not-simulated";

describe("the gaps of a saved cluster", () => {
  it("are stored as 0.4.0 stored them, so that its files can still be anonymized", () => {
    // prettier-ignore
    const gaps: Gap[] = ["rollout", "starting", "failing", "external", "finishing", "placement", "untracked", "partialPdb", "splitPdb", "operatorPdb", "storage", "autoscaler", "ownSteps"];
    const stored = gaps.flatMap((gap) => describeGaps({ [gap]: ["a"] })).join("\n");
    assert.equal(
      createHash("sha256").update(stored).digest("hex").slice(0, 16),
      "3f4e9141163550e8",
    );
  });
});
