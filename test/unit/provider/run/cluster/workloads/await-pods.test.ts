import assert from "node:assert/strict";
import { PortError } from "../../../../../../provider/ports";
import { awaitPods } from "../../../../../../provider/run/cluster/workloads/await-pods";
import type { PodFacts } from "../../../../../../provider/workloads/pod";
import { simulate } from "../../../../../simulation/simulate";
import { buildPodFacts } from "../../pods";

const ready = buildPodFacts({ name: "ready", ready: true });
const unready = buildPodFacts({ name: "unready", ready: false });
const finished = buildPodFacts({ name: "finished", ready: false, phase: "Succeeded" });

/** Each poll gets the next response, and the last one repeats. */
async function wait(responses: readonly (readonly PodFacts[] | PortError)[], isCancelled = false) {
  const simulation = simulate();
  const run = await simulation.start().begin();
  let polls = 0;
  const listPods = () => {
    const response = responses[Math.min(polls++, responses.length - 1)] ?? [];
    return response instanceof PortError ? Promise.reject(response) : Promise.resolve(response);
  };
  const ports = { ...run.ports, kubernetes: { ...run.ports.kubernetes, listPods } };
  if (isCancelled) run.stopping.requestStop({ cause: "cancelled", reason: "Ctrl-C" });
  const problemOf = (pod: PodFacts) => (pod.ready ? undefined : "it is not ready");
  return simulation.settle(
    awaitPods({ ...run, ports }, { what: "the pods", deadlineMs: 60_000, problemOf }),
  );
}

describe("awaitPods", () => {
  const forbidden = new PortError({ kind: "not-permitted", message: "forbidden" });
  const unreachable = new PortError({ kind: "unreachable", message: "timeout" });

  for (const [title, responses, name] of [
    ["ignores a pod that has finished", [[ready, finished]], undefined],
    ["waits for a pod to recover", [[unready], [ready]], undefined],
    ["repeats a failed read", [unreachable, [ready]], undefined],
    ["returns the pod that has not recovered", [[ready, unready]], "unready"],
  ] as const)
    it(title, async () => {
      assert.equal((await wait(responses))?.pod.name, name);
    });

  for (const error of [forbidden, unreachable])
    it(`neither passes nor blames a pod if the reads end with "${error.kind}"`, async () => {
      await assert.rejects(wait([[unready], error]), { code: "CLUSTER_CALL_FAILED" });
    });

  it("ends when the run is cancelled", async () => {
    await assert.rejects(wait([[unready]], true), { code: "RUN_STOPPED" });
  });
});
