import assert from "node:assert/strict";
import { findRolloutProblem } from "../../../../../../provider/run/upgrade/manifests/rollout-status";
import type { PodFacts } from "../../../../../../provider/workloads/pod";
import { buildPod } from "../../../../../support/cluster-ports";

function pod({ reason = "", restartCount = 0, lastRunMs = 0, revision = 2 } = {}): PodFacts {
  const ready = reason === "";
  const state = ready ? { kind: "running" as const } : { kind: "waiting" as const, reason };
  return buildPod(
    { component: "kube-proxy", node: "w-1", image: "proxy", ready },
    {
      createdAt: revision,
      labels: { "controller-revision-hash": String(revision) },
      containers: [{ image: "proxy", ready, restartCount, lastRunMs, state }],
    },
  );
}

const [working, old] = [pod(), pod({ revision: 1 })];
const crashing = pod({ reason: "CrashLoopBackOff", restartCount: 1 });

interface Row {
  readonly pods: readonly PodFacts[];
  readonly unavailable?: number;
  readonly workingMs?: number;
  readonly pace?: number;
  readonly generation?: number;
  readonly spec?: object;
}

const rows: Record<string, [Row, string | undefined]> = {
  "working pods": [{ pods: [working, working] }, undefined],
  "no pods": [{ pods: [] }, undefined],
  "a stale status": [{ pods: [working], generation: 2 }, "progressing"],
  "an old pod": [{ pods: [old, working] }, "progressing"],
  "pods that have just started": [{ pods: [working], workingMs: 5_000 }, "progressing"],
  "pods that have worked for a paced period": [
    { pods: [working], workingMs: 5_000, pace: 0.1 },
    undefined,
  ],
  "a pod that has yet to outlive its crash, at any pace": [
    { pods: [pod({ restartCount: 1, lastRunMs: 55_000 })], workingMs: 50_000, pace: 0.1 },
    "progressing",
  ],
  "a first pod that crashes": [{ pods: [old, crashing] }, "failing"],
  "an old pod that crashes": [
    { pods: [pod({ reason: "CrashLoopBackOff", revision: 1 }), working] },
    "progressing",
  ],
  "a failing pull": [{ pods: [pod({ reason: "ImagePullBackOff" })] }, "progressing"],
  "a pod that has yet to outlive its crash": [
    { pods: [pod({ restartCount: 1, lastRunMs: 55_000 })] },
    "progressing",
  ],
  "a pod between its crashes": [{ pods: [pod({ restartCount: 3, lastRunMs: 55_000 })] }, "failing"],
  "a pod that has outlived its crashes": [
    { pods: [pod({ restartCount: 3, lastRunMs: 5_000 })] },
    undefined,
  ],
  "as many failing pods as before": [{ pods: [working, crashing], unavailable: 1 }, undefined],
  "more failing pods than before": [{ pods: [crashing, crashing], unavailable: 1 }, "failing"],
  "a workload that was down before": [{ pods: [old, crashing], unavailable: 2 }, undefined],
  "the strategy OnDelete": [
    { pods: [old], spec: { updateStrategy: { type: "OnDelete" } } },
    undefined,
  ],
  "a paused rollout": [{ pods: [old], spec: { paused: true } }, undefined],
};

describe("findRolloutProblem", () => {
  for (const [title, [row, expected]] of Object.entries(rows))
    it(`reports ${title} as ${expected ?? "no problem"}`, () => {
      const { pods, unavailable = 0, workingMs = 60_000, generation = 1, spec } = row;
      const status = {
        observedGeneration: 1,
        desiredNumberScheduled: pods.length,
        numberReady: pods.filter(({ ready }) => ready).length,
        updatedNumberScheduled: pods.filter(({ createdAt }) => createdAt === 2).length,
      };
      const problem = findRolloutProblem({
        kind: "DaemonSet",
        object: { metadata: { generation }, spec, status },
        pods,
        unavailable,
        workingMs: ({ ready }) => (ready ? workingMs : 0),
        steadyMs: 45_000,
        pace: row.pace,
      });
      assert.equal(problem?.kind, expected);
    });
});
