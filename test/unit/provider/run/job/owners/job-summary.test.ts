import assert from "node:assert/strict";
import type { WorkloadRollout } from "../../../../../../provider/model/unresolved";
import { parseVersion } from "../../../../../../provider/model/version";
import { JobSummary } from "../../../../../../provider/run/job/owners/job-summary";

describe("JobSummary", () => {
  it("adds up the drains of a node, and omits a node without evictions", () => {
    const summary = new JobSummary();
    summary.countEvictions("w-1", 2);
    summary.countEvictions("w-2", 0);
    summary.countEvictions("w-1", 3);
    assert.deepEqual([...summary.evictions], [["w-1", 5]]);
  });

  it("groups reverted nodes by their target, and counts each once", () => {
    const summary = new JobSummary();
    for (const node of ["w-1", "w-2", "w-1"]) summary.noteRevert(node, "kubelet 1.34.0");
    assert.deepEqual([...summary.reverts], [["kubelet 1.34.0", new Set(["w-1", "w-2"])]]);
  });

  it("keeps the latest rollouts of every hop", () => {
    const summary = new JobSummary();
    for (const [version, name] of [
      ["1.34.0", "coredns"],
      ["1.35.0", "outdated"],
      ["1.35.0", "flannel"],
    ] as const)
      summary.noteRollouts(parseVersion(version) ?? assert.fail(), [{ name } as WorkloadRollout]);
    assert.deepEqual(
      summary.rollouts.map(({ name }) => name),
      ["coredns", "flannel"],
    );
  });
});
