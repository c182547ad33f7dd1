import assert from "node:assert/strict";
import {
  evaluatePath,
  failedPaths,
  type PathEvidence,
  type PathVerdict,
} from "../../../../provider/verify/pod-paths";

describe("evaluatePath", () => {
  const rows: readonly (readonly [string, Partial<PathEvidence>, PathVerdict])[] = [
    ["it works from one unchanged node", { controls: ["fails", "works"] }, "guilty"],
    ["it does so despite a new policy", { controls: ["works"], policies: "changed" }, "guilty"],
    ["it fails from unchanged nodes too", { controls: ["fails", "not-run"] }, "unknown"],
    [
      "it does, and its target has the change",
      { controls: ["fails"], dependsOnChange: true },
      "needs-rollback",
    ],
    [
      "it does, and a policy is new",
      { controls: ["fails"], policies: "changed", dependsOnChange: true },
      "innocent",
    ],
    ["no unchanged node is left", {}, "needs-rollback"],
    ["none is left, and a policy is new", { policies: "changed" }, "innocent"],
    ["none is left, and policies cannot be read", { policies: "unreadable" }, "unknown"],
    ["no control has run", { controls: ["not-run", "no-target", "no-baseline"] }, "needs-rollback"],
  ];
  for (const [title, evidence, verdict] of rows)
    it(`is ${verdict} if ${title}`, () => {
      const base = { controls: [], policies: "unchanged", dependsOnChange: false } as const;
      assert.equal(evaluatePath({ ...base, ...evidence }), verdict);
    });
});

describe("failedPaths", () => {
  it("lists Services before DNS, which needs them, and no path that was not tested", () => {
    const fails = { kind: "fails", symptom: "", hosts: [] } as const;
    const failed = failedPaths({
      dns: fails,
      pod: { kind: "not-run", reason: "" },
      service: fails,
    });
    assert.deepEqual(
      failed.map(({ path }) => path),
      ["service", "dns"],
    );
  });
});
