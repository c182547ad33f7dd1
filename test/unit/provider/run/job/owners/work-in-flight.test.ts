import assert from "node:assert/strict";
import { WorkInFlight } from "../../../../../../provider/run/job/owners/work-in-flight";
import { buildPodFacts } from "../../pods";

function startedAt(time: number, ready = true) {
  const state = { kind: "running", startedAt: time } as const;
  return buildPodFacts({ ready, containers: [{ image: "etcd", ready, restartCount: 0, state }] });
}

describe("WorkInFlight", () => {
  const reboot = { node: "cp-1", description: "the reboot of cp-1" };

  it("awaits a node during its reboot only", async () => {
    const work = new WorkInFlight();
    const observe = () => [work.reboots, work.isAwaited("cp-1")];
    const during = await work.duringReboot(reboot, () => Promise.resolve(observe()));
    assert.deepEqual(during, [[reboot], true]);
    assert.deepEqual(observe(), [[], false]);
  });

  it("keeps awaiting a node whose reboot has failed", async () => {
    const work = new WorkInFlight();
    await assert.rejects(work.duringReboot(reboot, () => Promise.reject(new Error("not back"))));
    assert.deepEqual([work.reboots, work.isAwaited("cp-1")], [[], true]);
  });

  for (const [title, before, after, expected] of [
    ["all have started since the reboot", [startedAt(10)], [startedAt(20)], true],
    ["one has kept its status", [startedAt(10)], [startedAt(20), startedAt(10)], false],
    ["one is not ready", [startedAt(10)], [startedAt(20, false)], false],
    ["none could be read before", [], [startedAt(20)], false],
    ["none can be read now", [startedAt(10)], [], false],
  ] as const)
    it(`${expected ? "believes" : "does not believe"} mirror pods if ${title}`, () => {
      const work = new WorkInFlight();
      work.noteStaticPods("cp-1", before);
      assert.equal(work.isTalosLagging("cp-1", after, 0), expected);
    });

  it("believes mirror pods over Talos for 30 s", () => {
    const work = new WorkInFlight();
    work.noteStaticPods("cp-1", [startedAt(10)]);
    const isLagging = (now: number) => work.isTalosLagging("cp-1", [startedAt(20)], now);
    assert.deepEqual([5_000, 35_000, 35_001].map(isLagging), [true, true, false]);
  });

  it("counts only a new primary as a switchover", () => {
    const work = new WorkInFlight();
    const switches = [["a"], [], ["a"], ["a", "b"], ["b"]].map((names) =>
      work.notePrimaries(
        "db",
        names.map((name) => buildPodFacts({ name })),
      ),
    );
    assert.deepEqual(switches, [false, false, false, true, false]);
  });

  it("leaves the pods of one drain stranded when another drain ends", () => {
    const work = new WorkInFlight();
    const { strandedPods } = work;
    const end = work.strand([{ uid: "a" }]);
    work.strand([{ uid: "b" }]);
    end();
    assert.deepEqual([...strandedPods], ["b"]);
  });
});
