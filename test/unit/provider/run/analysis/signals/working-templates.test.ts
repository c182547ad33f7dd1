import assert from "node:assert/strict";
import { hasFailedBetweenJobs } from "../../../../../../provider/run/analysis/signals/working-templates";
import { recordChange } from "../../../../../../provider/run/job/hop/begun-hop";
import { pendingKubelets } from "../../../../../../provider/run/job/progress";
import type { PodFacts } from "../../../../../../provider/workloads/pod";
import { simulate } from "../../../../../simulation/simulate";
import { buildPodFacts } from "../../pods";

const minuteMs = 60_000;
const state = { kind: "running", startedAt: 0 } as const;
const containers = [{ name: "web", image: "web", ready: false, restartCount: 0, state }];
const ofDaemonSet = { controller: { kind: "DaemonSet", name: "web" } };

interface Row {
  readonly pod?: Partial<PodFacts>;
  /** When its sibling became ready. The pod lost its readiness after ten minutes. */
  readonly siblingMinute?: number;
  readonly isFirstJob?: true;
  readonly wasSeenReady?: true;
  readonly expected: boolean;
}

const rows: Readonly<Record<string, Row>> = {
  "a replica that has lost its readiness": { expected: true },
  "a replica that has never been ready": { pod: { readyChangedAt: 0 }, expected: false },
  "a replica for which another has taken over": { siblingMinute: 10, expected: false },
  "a DaemonSet's pod, which has no standby": {
    pod: ofDaemonSet,
    siblingMinute: 10,
    expected: true,
  },
  "a replica in the upgrade's first job": { isFirstJob: true, expected: false },
  "a replica that this job has seen ready": { wasSeenReady: true, expected: false },
};

describe("hasFailedBetweenJobs", () => {
  for (const [title, row] of Object.entries(rows))
    it(`is ${row.expected} for ${title}`, async () => {
      const run = await simulate().start().begin();
      recordChange(run, pendingKubelets(run)[0] ?? assert.fail());
      const hopAtStart = row.isFirstJob ? undefined : run.hopRecord.current;
      const pod = buildPodFacts({
        ready: false,
        containers,
        readyChangedAt: 10 * minuteMs,
        ...row.pod,
      });
      const sibling = buildPodFacts({
        uid: "web-2",
        readyChangedAt: (row.siblingMinute ?? 0) * minuteMs,
      });
      if (row.wasSeenReady) run.pods.track([{ ...pod, ready: true }], 0, new Set());
      const job = { ...run, unresolved: { ...run.unresolved, hopAtStart } };
      assert.equal(hasFailedBetweenJobs(job, pod, [pod, sibling]), row.expected);
    });
});
