import assert from "node:assert/strict";
import { trackTemplates } from "../../../../../../provider/run/analysis/signals/working-templates";
import { awaitSteadyReplacements } from "../../../../../../provider/run/recovery/rollback/rollback-test";
import type { PodFacts } from "../../../../../../provider/workloads/pod";
import { simulate } from "../../../../../simulation/simulate";
import { buildPodFacts } from "../../pods";

/** The state of a pod, this long after its creation. */
type Course = (ageMs: number, createdAt: number) => Partial<PodFacts>;

const runMs = 70_000;

function running(startedAt: number, restartCount = 0): Partial<PodFacts> {
  const state = { kind: "running", startedAt } as const;
  return { containers: [{ image: "web:1", ready: true, restartCount, lastRunMs: runMs, state }] };
}

const works: Course = (_, createdAt) => running(createdAt);
const crashes: Course = (ageMs, createdAt) => {
  const restarts = Math.floor(ageMs / runMs);
  return running(createdAt + restarts * runMs, restarts);
};
const completes: Course = (ageMs, createdAt) =>
  ageMs < runMs ? running(createdAt) : { phase: "Succeeded", ready: false };
const isReplacedByCrashingPod: Course = (ageMs, createdAt) =>
  ageMs < 10_000 ? running(createdAt) : { ...crashes(ageMs, createdAt), uid: "uid-next" };

describe("awaitSteadyReplacements", () => {
  const cases: readonly (readonly [string, readonly Course[], isSteady: boolean])[] = [
    ["all pods work", [works, works], true],
    ["a pod completes", [completes], true],
    ["the first pod crashes again", [crashes, works], false],
    ["only the second pod crashes again", [works, crashes], false],
    ["a pod is replaced by one that crashes", [isReplacedByCrashingPod], false],
  ];
  for (const [title, courses, isSteady] of cases)
    it(`${isSteady ? "passes" : "fails"} if ${title}`, async () => {
      const simulation = simulate();
      const run = await simulation.start().begin();
      const { clock, kubernetes } = run.ports;
      const createdAt = clock.now();
      await trackTemplates(run, [buildPodFacts(running(createdAt - 3_600_000))], new Set());
      const pods = (): PodFacts[] =>
        courses.map((course, index) =>
          buildPodFacts({ uid: `uid-${index}`, ...course(clock.now() - createdAt, createdAt) }),
        );
      const listPods = () => Promise.resolve(pods());
      const ports = { ...run.ports, kubernetes: { ...kubernetes, listPods } };
      const crashed = [buildPodFacts(running(createdAt, 3))];
      const error = await simulation.settle(awaitSteadyReplacements({ ...run, ports }, crashed));
      assert.equal(error?.code, isSteady ? undefined : "CHECKS_FAILED");
    });
});
