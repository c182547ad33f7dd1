import assert from "node:assert/strict";
import type { BegunHop } from "../../../../../../provider/model/unresolved";
import { WorkloadHistory } from "../../../../../../provider/run/job/owners/workload-history";
import type { PodFacts } from "../../../../../../provider/workloads/pod";
import { templateKey } from "../../../../../../provider/workloads/workload";
import { buildPodFacts } from "../../pods";
import { buildHop, recordOf } from "./hops";

const now = 100 * 3_600_000;

/** A ready pod that started this many seconds ago. */
function startedPod(seconds: number, container = {}, facts: Partial<PodFacts> = {}): PodFacts {
  const startedAt = now - seconds * 1_000;
  const state = { kind: "running", startedAt } as const;
  return buildPodFacts({
    readyChangedAt: startedAt,
    containers: [{ image: "web", ready: true, restartCount: 0, state, ...container }],
    ...facts,
  });
}

const steady = startedPod(3_600);
const exiting = startedPod(30, { restartCount: 9, lastRunMs: 60_000 });
const template = templateKey(steady);
const historyAfter = (hop?: BegunHop) => new WorkloadHistory(recordOf(hop));
const unchanged = { hasChangedKubernetes: false };

describe("WorkloadHistory", () => {
  for (const [title, pod, worked] of [
    ["runs steadily", steady, "now"],
    ["has only just started", startedPod(1), "never"],
    ["is ready between two crashes", exiting, "never"],
    ["is not ready", { ...steady, ready: false }, "never"],
  ] as const)
    it(`has seen a template work ${worked} if its pod ${title}`, () => {
      const history = historyAfter();
      history.observe([pod], now, unchanged);
      assert.equal(history.templateOf(pod).worked, worked);
    });

  it("stores what exited before the upgrade, and when that began", () => {
    const first = historyAfter();
    first.start([exiting], now);
    const next = historyAfter(buildHop(first.stored()));
    assert.ok(next.standingOf(exiting, now).exitsAsBefore);
    const unreadySince = (readyChangedAt: number) =>
      next.predatesUpgrade({ ...steady, ready: false, readyChangedAt });
    assert.deepEqual([unreadySince(now - 1), unreadySince(now + 1)], [true, false]);
  });

  for (const [when, see] of [
    ["at its start", (history: WorkloadHistory) => history.start([steady], now)],
    ["later", (history: WorkloadHistory) => history.observe([steady], now, unchanged)],
  ] as const)
    it(`trusts that a job has seen a pod ready ${when}, even if its node's clock is behind`, () => {
      const history = historyAfter(buildHop({ upgradeBeganAt: now }));
      see(history);
      const failing = { ...steady, ready: false, readyChangedAt: now - 600_000 };
      assert.equal(history.predatesUpgrade(failing), false);
      assert.equal(history.predatesUpgrade({ ...failing, uid: "sibling" }), true);
    });

  it("excuses nothing that a later job finds exiting, since the change may be the cause", () => {
    const history = historyAfter(buildHop());
    history.start([exiting], now);
    assert.equal(history.standingOf(exiting, now).exitsAsBefore, false);
  });

  it("stores what a test has shown at once, and keeps earlier facts", () => {
    const record = recordOf(buildHop({ unsteadyTemplates: [{ template, runMs: 5 }] }));
    new WorkloadHistory(record).store(steady, { failsWithoutChange: true });
    const next = historyAfter(record.current);
    assert.deepEqual(next.storedFor(template), { template, runMs: 5, failsWithoutChange: true });
    assert.equal(next.isTestable(steady), false);
  });

  for (const hasChangedKubernetes of [false, true])
    it(`takes a template that it first sees ${hasChangedKubernetes ? "after" : "before"} a change of Kubernetes as ${hasChangedKubernetes ? "" : "not "}the user's rollout`, () => {
      const history = historyAfter();
      history.observe([steady], now, { hasChangedKubernetes });
      assert.equal(history.templateOf(steady).isUsersRollout, hasChangedKubernetes);
    });

  it("expires one pod, and not its siblings", () => {
    const history = historyAfter();
    history.expire(steady);
    const expired = [steady, { ...steady, uid: "sibling" }].map(
      (pod) => history.standingOf(pod, now).isExpired,
    );
    assert.deepEqual(expired, [true, false]);
  });

  it("knows the shortest start of a workload that is within the limit", () => {
    const history = historyAfter();
    const startMs = (ms: number): number => {
      history.noteStartTime(startedPod(3_600, {}, { readyChangedAt: now - 3_600_000 + ms }), 100);
      return history.knownStartMs(steady);
    };
    assert.deepEqual([101, 80, 90, 70].map(startMs), [0, 80, 80, 70]);
  });
});
