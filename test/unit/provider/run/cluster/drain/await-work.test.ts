import assert from "node:assert/strict";
import { PortError } from "../../../../../../provider/ports";
import {
  readIdlePods,
  workHasFinished,
} from "../../../../../../provider/run/cluster/drain/await-work";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { simulate } from "../../../../../simulation/simulate";
import { buildPodFacts } from "../../pods";
import { requireConditions } from "../../../../../../provider/run/cluster/workloads/require-conditions";
import type { PodFacts } from "../../../../../../provider/workloads/pod";

const minute = 60_000;

/** A pod of a Workflow that is on its node from one minute to another. */
function step(node: string, from: number, to: number, facts: Partial<PodFacts> = {}) {
  const name = `${node}-${from}`;
  const controller = { kind: "Workflow", name: "build" };
  return {
    from,
    to,
    ...buildPodFacts({ node, name, uid: name, controller, runsToCompletion: true, ...facts }),
  };
}

async function runWith(
  pods: readonly ReturnType<typeof step>[],
  objects: () => object[] = () => [],
) {
  const { start, settle, clock } = simulate({
    sim: { controlPlanes: 1, workers: 0, workloads: [] },
  });
  const begun = await start().begin();
  const started = clock.now();
  const minutes = (): number => Math.floor((clock.now() - started) / minute);
  const podsOnNode = (node: string) =>
    Promise.resolve(
      pods.filter((pod) => pod.node === node && pod.from <= minutes() && minutes() < pod.to),
    );
  const kubernetes = {
    ...begun.ports.kubernetes,
    podsOnNode,
    objects: () => Promise.resolve(objects().map((each) => ({ ...each }))),
  };
  const run: RunState = { ...begun, ports: { ...begun.ports, kubernetes } };
  return { run, settle, minutes };
}

function awaitRunningWork(run: RunState, name: string, options: { isCordoned: boolean }) {
  const condition = workHasFinished(run, { name, bootId: "1" }, options);
  return requireConditions(run, [condition], { node: name, before: "before the test ended" });
}

describe("workHasFinished", () => {
  // The pods, the nodes that are waited for together in each turn, and the total minutes. The allowance is an hour.
  // prettier-ignore
  const cases = [
    ["one owner on two nodes", [step("a", 0, 40), step("b", 40, 80)], [["a"], ["b"]], 60],
    ["two owners on two nodes", [step("a", 0, 40), step("b", 40, 80, { controller: { kind: "Workflow", name: "test" } })], [["a"], ["b"]], 80],
    ["parallel waits for one owner", [step("a", 0, 40), step("b", 0, 40), step("c", 40, 55)], [["a", "b"], ["c"]], 55],
    ["a pod that arrives despite the cordon", [step("a", 0, 10), step("a", 5, 20)], [["a"]], 20],
    ["a later pod that tolerates the cordon", [step("a", 0, 10), step("a", 5, 20, { toleratesCordon: true })], [["a"]], 10],
  ] as const;
  for (const [title, pods, turns, expected] of cases)
    it(`takes ${expected} minutes for ${title}`, async () => {
      const { run, settle, minutes } = await runWith(pods);
      for (const nodes of turns)
        await settle(
          Promise.all(nodes.map((node) => awaitRunningWork(run, node, { isCordoned: true }))),
        );
      assert.equal(minutes(), expected);
    });

  it("waits only for the first pods of a node that is not cordoned", async () => {
    const { run, settle, minutes } = await runWith([step("a", 0, 10), step("a", 5, 20)]);
    await settle(awaitRunningWork(run, "a", { isCordoned: false }));
    assert.equal(minutes(), 10);
    await settle(awaitRunningWork(run, "a", { isCordoned: false }));
    assert.equal(minutes(), 10);
  });

  it("gives up at the end of the allowance if the pods can no longer be listed", async () => {
    const { run, settle, minutes } = await runWith([step("a", 0, 100)]);
    const { podsOnNode } = run.ports.kubernetes;
    const error = new PortError({ kind: "unreachable", message: "no response" });
    run.ports.kubernetes.podsOnNode = (node) =>
      minutes() < 5 ? podsOnNode(node) : Promise.reject(error);
    await settle(awaitRunningWork(run, "a", { isCordoned: true }));
    assert.equal(minutes(), 60);
  });
});

describe("readIdlePods", () => {
  it("omits a runner that has taken a job since the wait", async () => {
    const controller = {
      kind: "EphemeralRunner",
      name: "runner",
      apiVersion: "actions.github.com/v1alpha1",
    };
    const pod = step("a", 0, 100, { controller });
    const runner = { metadata: { name: "runner" }, status: {} };
    const { run, settle } = await runWith([pod], () => [runner]);
    await settle(awaitRunningWork(run, "a", { isCordoned: true }));
    assert.deepEqual([...(await settle(readIdlePods(run, "a")))], [pod.uid]);
    runner.status = { jobId: "1" };
    assert.deepEqual([...(await settle(readIdlePods(run, "a")))], []);
  });
});
